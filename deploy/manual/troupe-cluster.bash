# shellcheck shell=bash
# Written by manual/write.py in Troupe's source; do not edit.
_troupe_cluster() {
  local cur=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]} how
  # "--flag=value" comes as three words.
  if [[ $cur == = ]]; then
    cur=
  elif [[ $flag == = ]]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  case $flag in
    --leader-of) how=() ;;
    -n | --nodes) how=() ;;
    --server) how=(-f) ;;
    --port) how=() ;;
    --dir) how=(-d) ;;
    --lines) how=() ;;
    *)
      how=(-W 'start status logs kill revive stop')
      [[ $cur != -* ]] || how=(-W '-h --help --leader-of -n --nodes --super --jetstream --server --port --dir --lines')
      ;;
  esac
  mapfile -t COMPREPLY < <(compgen "${how[@]}" -- "$cur")
}
complete -o filenames -F _troupe_cluster troupe-cluster

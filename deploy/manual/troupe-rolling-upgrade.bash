# shellcheck shell=bash
# Written by manual/write.py in Troupe's source; do not edit.
_troupe_rolling_upgrade() {
  local cur=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]} how
  # "--flag=value" comes as three words.
  if [[ $cur == = ]]; then
    cur=
  elif [[ $flag == = ]]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  case $flag in
    --server) how=(-f) ;;
    --dir) how=(-d) ;;
    --wait) how=() ;;
    *)
      how=(-f)
      [[ $cur != -* ]] || how=(-W '-h --help --server --dir --jetstream --no-spread --repair --to-nats-server --wait --allow-downtime --allow-memory-loss')
      ;;
  esac
  mapfile -t COMPREPLY < <(compgen "${how[@]}" -- "$cur")
}
complete -o filenames -F _troupe_rolling_upgrade troupe-rolling-upgrade

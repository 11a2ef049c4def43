# shellcheck shell=bash
# Written by manual/write.py in Troupe's source; do not edit.
_troupe_faults() {
  local cur=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]} how
  # "--flag=value" comes as three words.
  if [[ $cur == = ]]; then
    cur=
  elif [[ $flag == = ]]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  case $flag in
    --server) how=(-f) ;;
    --out) how=(-f) ;;
    --html) how=(-f) ;;
    --dir) how=(-d) ;;
    --seed) how=() ;;
    --for) how=() ;;
    *)
      how=(-f -W 'actor-budgets actor-restarts cold-outage disk-errors full-disk gateways hanging-disk jepsen-bit-flips jepsen-crash jepsen-cut-files jepsen-membership jepsen-power-cut jepsen-snapshots jepsen-split-brain lazy-power-cut leaf-node objects old-store one-way-silence scaling silent-machine slow-disk slow-route wiped-disk wrong-clock')
      [[ $cur != -* ]] || how=(-W '-h --help --server --jetstream --out --html --dir --random --seed --for')
      ;;
  esac
  mapfile -t COMPREPLY < <(compgen "${how[@]}" -- "$cur")
}
complete -o filenames -F _troupe_faults troupe-faults

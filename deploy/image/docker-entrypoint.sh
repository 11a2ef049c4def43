#!/bin/sh
# The entry point of the image. It takes the commands of both official images of nats-server, and those of `troupe`.
set -eu

shipped=/usr/local/share/troupe/nats-server.conf

# Prints the official default path at which the user has mounted a file, or else the path of the image's default.
default_file() {
  of_alpine=/etc/nats/nats-server.conf of_scratch=/nats-server.conf
  # A file that is missing or out of reach must fail the start, and not give way to one without logins.
  if cmp -s "$of_scratch" "$shipped" || cmp -s "$of_scratch" "$of_alpine"; then
    echo "$of_alpine"
  elif [ ! -e "$of_alpine" ] || cmp -s "$of_alpine" "$shipped"; then
    echo "$of_scratch"
  else
    echo "error: $of_alpine and $of_scratch are both mounted: choose one with -c FILE" >&2
    return 1
  fi
}

# Succeeds if a relative path names nothing here, and seen from / lies on a volume.
is_volume_of_root() {
  case $1 in '' | /*) return 1 ;; esac
  [ ! -e "$1" ] || return 1
  folder=/${1#./}/jetstream
  while [ -n "$folder" ] && ! mountpoint -q "$folder"; do folder=${folder%/*}; done
  [ -n "$folder" ]
}

# Prints the value of the first plain `store_dir` in a configuration file.
store_of() {
  sed -nE 's,(#|(^|\s)//).*,,; s/.*\bstore(_?dir)?["'\'' :=]+([^"'\'' ,;}[:cntrl:]]+).*/\2/Ip' "$1" 2>/dev/null | head -n 1
}

# The official images work in /, and this one in /data. Succeeds if a relative path of the arguments is meant for /:
# a configuration file that is only there, or a store on a volume that is mounted there.
has_path_from_root() {
  flag=
  for word; do
    case $word in -*=*) flag=${word%%=*} word=${word#*=} ;; esac
    case $flag in
      -c | --c | -config | --config)
        if [ ! -e "$word" ] && [ -f "/$word" ]; then
          ! cmp -s "/$word" "$shipped" || echo "warning: /$word is the image's own file, which asks for no login" >&2
          return 0
        fi
        if [ -f "$word" ] && is_volume_of_root "$(store_of "$word")"; then return 0; fi
        ;;
      -sd | --sd | -store_dir | --store_dir) if is_volume_of_root "$word"; then return 0; fi ;;
    esac
    flag=$word
  done
  return 1
}

if [ $# -eq 0 ]; then
  file=$(default_file)
  set -- --config "$file"
  cd /
fi
case $1 in
  -* | top) set -- troupe "$@" ;; # an image that builds on this one may have the program top
  */*) ;;
  *) case $(command -v "$1") in /*) ;; *) set -- troupe "$@" ;; esac ;;
esac
if has_path_from_root "$@"; then cd /; fi
exec "$@"

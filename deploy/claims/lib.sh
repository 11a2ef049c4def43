# shellcheck shell=bash
# Shared by the scripts of this folder: resumable steps, Debian root folders, namespaces.
# Sourced, with `set -euo pipefail`.

caller=$PWD script=$(realpath "$0")
source "$(dirname "${BASH_SOURCE[0]}")/../lib/common.sh"
work=$root/build/claims/${script##*/}

# These hold the caches of ccache, Go and the tests.
export XDG_CACHE_HOME=${XDG_CACHE_HOME:-$root/build/claims/cache}
export GOPATH=${GOPATH:-$root/build/claims/cache/go}

# other_argument ARG: ends the script, with its help or an error.
other_argument() {
  [[ $1 == -h || $1 == --help ]] || die "unknown argument $1 (see --help)"
  sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$script"
  exit 0
}

# file_argument FLAG PATH: prints the absolute path.
file_argument() {
  (cd "$caller" && [[ -f ${2:-} ]] && realpath -- "$2") || die "$1 needs a file that exists"
}

# begin LIST...: locks the work folder and installs the host's packages.
begin() {
  ((EUID == 0)) || die "this script makes namespaces: run it as root"
  mkdir -p "$work"
  exec 9>"$work/lock"
  flock --nonblock 9 || die "another run uses $work: wait for its end"
  install_packages claims "$@"
}

digest() { sha256sum "$@" | cut -d' ' -f1 | sha256sum | cut -d' ' -f1; }

# step NAME INPUTS COMMAND...: runs the command, unless it has succeeded before with the same text of INPUTS.
step() {
  local name=$1 inputs=$2 started=$SECONDS status
  shift 2
  if [[ -f $work/$name.done && $(<"$work/$name.done") == "$inputs" ]]; then
    say "$name: done before"
    return 0
  fi
  say "$name"
  rm -f "$work/$name.done"
  # Within a condition, bash would ignore the failures inside the command.
  set +e
  (set -e; "$@") </dev/null 2>&1 9>&- | tee "$work/$name.log"
  status=$?
  set -e
  ((status == 0)) || die "$name failed: see $work/$name.log. The next run resumes here"
  printf '%s\n' "$inputs" >"$work/$name.done"
  say "$name: done in $((SECONDS - started)) s"
}

debian_mirror() {
  # shellcheck disable=SC2016  # a field of apt
  apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p | grep . ||
    die "apt knows no mirror of Debian: check its sources, and run apt-get update"
}

# bootstrap SUITE FOLDER MMDEBSTRAP-ARG...
bootstrap() {
  local suite=$1 folder=$2 mirror
  shift 2
  mirror=$(debian_mirror)
  rm -rf --one-file-system "$folder"
  (umask 077; apt-config dump --no-empty Acquire::http::Proxy Acquire::https::Proxy >"$work/apt.conf")
  unshare --mount --propagation private \
    mmdebstrap --mode=root --format=directory --aptopt="$work/apt.conf" "$@" "$suite" "$folder" "$mirror"
  printf '127.0.0.1 localhost %s\n::1 localhost\n' "$HOSTNAME" >"$folder/etc/hosts"
}

# offline COMMAND...: runs a program or an exported function with a loopback of its own and no other network.
offline() { unshare --net bash -ec 'ip link set lo up; "$@"' offline "$@"; }

# inside FOLDER COMMAND...: runs a command in a root folder. Its mounts and processes end with it.
inside() {
  # shellcheck disable=SC2016  # for the inner shell
  unshare --mount --propagation private --pid --ipc --uts --fork --kill-child bash -ec '
    mount --bind "$1" "$1"
    cd "$1"
    mount -t proc proc proc
    mount --bind -o ro proc/sys proc/sys
    mount -t sysfs -o ro sysfs sys
    mount -t tmpfs tmpfs dev/shm
    mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
    chroot . /usr/bin/env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 \
      DEBIAN_FRONTEND=noninteractive "${@:2}"
    exit # keeps this shell as process 1, which reaps orphans' inside "$@"
}
export -f inside

# wire_tests SERVER ARG...: test/wire/run, where a skipped test is a failure.
wire_tests() {
  offline test/wire/run --verbose --server "$@" 2>&1 | tee "$work/wire.out"
  if grep -q '^OK (.*skipped=' "$work/wire.out"; then die "tests were skipped, with the reasons above"; fi
}

# shellcheck shell=bash
# What deploy/run and deploy/test share: messages, packages, configuring and building a preset.
# Sourced. Every step is a no-op when it has been done before.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$root" || exit 1

say() { printf '== %s\n' "$*" >&2; }
die() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

source "$root/deploy/lib/packages.sh"

# Objects are shared between build folders and clones.
export CCACHE_BASEDIR="$root" CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1

# default_jobs MIB: one job per core, as far as the memory of the machine or container has that much for each compiler.
default_jobs() {
  local bytes limit file fitting cores
  bytes=$(($(getconf _PHYS_PAGES) * $(getconf PAGE_SIZE)))
  for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
    limit=$(cat "$file" 2>/dev/null) || continue
    if [[ $limit =~ ^[0-9]+$ ]] && ((limit < bytes)); then bytes=$limit; fi
  done
  fitting=$((bytes / ($1 << 20))) cores=$(nproc)
  echo $((fitting < 1 ? 1 : fitting < cores ? fitting : cores))
}

jobs=${TROUPE_JOBS:-$(default_jobs 2250)}

# shellcheck disable=SC2034  # for the scripts that source this file
server_cpu_minutes=20 quick_cpu_minutes=12 # with an empty compiler cache; see bench/README.md

# minutes CPU-MINUTES: how long that much work takes with this machine's jobs. The longest units and tests limit
# the gain from more than 6.
minutes() {
  local useful=$((jobs < 6 ? jobs : 6))
  echo $((($1 + useful - 1) / useful))
}

gcc_version=16 cmake_version=4.4
# deploy/toolchain installs here, and only these scripts and their children look here.
toolchain=${TROUPE_TOOLCHAIN:-/opt/troupe-toolchain}
if [[ -d $toolchain/bin ]]; then export PATH=$toolchain/bin:$PATH; fi
toolchain_source="conda-forge with deploy/toolchain (see docs/guides/install.md#build)"

# require_version COMMAND LEAST NAME VERSION-FLAG SOURCE: ends the script unless the command prints at least that version.
require_version() {
  local found needs="this script needs $3 $2 or later" advice="Install it from $5, and put it first in PATH"
  # shellcheck disable=SC2086  # CXX may have arguments
  found=$($1 "$4" 2>/dev/null | sed -nE 's/\x1b[[0-9;]*m//g; 1s/^[^0-9]*([0-9]+([.][0-9]+)*).*/\1/p') || true
  [[ -n $found ]] || die "$needs, and there is no $1. $advice"
  printf '%s\n' "$2" "$found" | sort --version-sort --check=quiet || die "$needs, and $1 is $found. $advice"
}

# check_toolchain PRESET: only the preset release follows CXX. clang takes the standard library of the g++ in PATH.
check_toolchain() {
  if [[ -f $root/build/$1/build.ninja ]]; then return 0; fi # a configured folder keeps its compiler
  local compiler=g++
  if [[ $1 == release && ${CXX:-clang} != *clang* ]]; then compiler=$CXX; fi
  require_version "$compiler" "$gcc_version" GCC -dumpversion "$toolchain_source"
  require_version cmake "$cmake_version" CMake --version "$toolchain_source"
}

# source_digest: prints git's id of the checkout's files as they are now, committed or not.
source_digest() (
  GIT_INDEX_FILE=$(mktemp) && export GIT_INDEX_FILE
  trap 'rm -f "$GIT_INDEX_FILE"' EXIT
  git read-tree HEAD && git add --all && git write-tree
)

# configure PRESET [ARG...]: runs CMake when the folder is new or was configured with other ARGs.
configure() {
  local preset=$1 dir=$root/build/$1
  shift
  if [[ -f $dir/build.ninja && $(cat "$dir/.configured" 2>/dev/null) == "$*" ]]; then return 0; fi
  check_toolchain "$preset"
  mkdir -p "$dir"
  # By itself CMake prefers c++, which may be another compiler than g++.
  CXX=${CXX:-g++} cmake --preset "$preset" "$@" >"$dir/configure.log" 2>&1 || {
    cat "$dir/configure.log" >&2
    die "configuring preset $preset failed (log above)"
  }
  echo "$*" >"$dir/.configured"
}

# Prints the library that gets the compiler huge pages; nothing where it would not help, or LD_PRELOAD cannot name it.
huge_pages_library() {
  local code=$root/deploy/lib/huge_pages.c library=$root/build/huge_pages.so
  if ! grep -qsF '[madvise]' /sys/kernel/mm/transparent_hugepage/enabled || [[ $root == *[\ :]* ]]; then return 0; fi
  if [[ $library -nt $code ]] || ${CXX:-g++} -shared -fPIC -Wl,--as-needed -o "$library" -x c "$code"; then echo "$library"; fi
}

# drop_stale_headers PRESET: clang refuses a precompiled header after a package upgrade has changed one of its files.
# Ninja does not notice that, since packages install their files with old dates.
drop_stale_headers() {
  local header
  for header in "$root/build/$1"/*/CMakeFiles/prelude*.dir/*.pch; do
    if [[ -f $header ]] && ! clang++-22 -cc1 -std=c++23 -verify-pch -x c++ "$header" 2>/dev/null; then rm "$header"; fi
  done
}

# build PRESET [TARGET...]
build() {
  local preset=$1 preload=${LD_PRELOAD:-}
  shift
  drop_stale_headers "$preset"
  # Huge pages for the compilers' heaps. A sanitizer build runs programs that refuse LD_PRELOAD.
  if [[ $preset =~ ^(release|quick)$ && -z $preload ]]; then preload=$(huge_pages_library); fi
  LD_PRELOAD=$preload GLIBC_TUNABLES=glibc.malloc.hugetlb=1 ninja -C "$root/build/$preset" -j "$jobs" "$@" |
    sed -u '/no work to do/d' >&2 ||
    die "building preset $preset failed"
}

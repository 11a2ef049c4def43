# shellcheck shell=bash
# GCC and CMake from conda-forge, for deploy/toolchain and deploy/claims. Sourced after common.sh.
# shellcheck disable=SC2154  # the versions come from common.sh

# conda_create FOLDER MICROMAMBA-ARG...
conda_create() {
  command -v micromamba >/dev/null ||
    die "there is no micromamba, which fetches from conda-forge: install it (https://mamba.readthedocs.io)"
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$@" >&2 ||
    die "micromamba could not make $1"
}

# conda_gcc FOLDER PROCESSOR [MICROMAMBA-ARG...]: installs the GCC that runs on x86_64 or aarch64. With --sysroot, it builds
# against the libraries of a Debian.
conda_gcc() {
  local folder=$1 processor=$2 platform=linux-${2/x86_64/64} own
  shift 2
  # Without dependencies, since conda-forge's C library and zlib would hide Debian's.
  conda_create "$folder" "$@" --platform "$platform" --no-deps {binutils,ld}"_impl_$platform" \
    {{gcc,gxx}_impl,{libgcc,libstdcxx}-devel}"_$platform=$gcc_version" {libgcc,libstdcxx}"=$gcc_version"
  # The compiler reads this file, which names the folders of Debian's multiarch layout.
  for own in "$folder"/lib/gcc/*/*/; do
    printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$processor" >"$own/conda.specs"
  done
}

#!/usr/bin/env bash
# install.sh [ROOT]: installs g++ 16 and CMake 4.4 from conda-forge on Debian or Ubuntu. Unlike the compiler of a conda
# environment, this g++ builds with the system's libraries. Its libstdc++ replaces the system's for all programs, so run
# the script only in a container or for a chroot. It needs root, and conda, mamba or micromamba.
set -euo pipefail
[[ $# -le 1 && -d ${1:-}/etc && $EUID = 0 ]] || { echo "usage, as root: install.sh [ROOT]" >&2; exit 2; }
source "$(dirname "$(readlink -f "$0")")/../packages.sh"
root=${1:-}

ensure_conda "$root/opt/gcc" "gxx_impl_$conda_platform=16"
ensure_conda "$root/opt/cmake" cmake=4.4
for name in cc gcc c++ g++; do
    printf '#!/bin/sh\nexec /opt/gcc/bin/%s-conda-linux-gnu-%s --sysroot=/ "$@"\n' "$(uname -m)" "$name" |
        install /dev/stdin "$root/usr/local/bin/$name"
done
ln -sf /opt/cmake/bin/{cmake,cpack,ctest} "$root/usr/local/bin"
echo /opt/gcc/lib >"$root/etc/ld.so.conf.d/00-gcc.conf"
ldconfig -r "$root/"

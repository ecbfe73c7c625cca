#!/usr/bin/env bash
# Checks what tests/build.sh installs and advises, on systems whose CMake and package managers are made up.
set -euo pipefail
tests=$(dirname "$(readlink -f "$0")")/..
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# program NAME [CODE]: the program notes each call.
program() { printf '#!/bin/sh\necho "%s $*" >>"%s/calls"\n%s\n' "$1" "$work" "${2:-}" | install /dev/stdin "$work/bin/$1"; }

# system PROGRAM...: its CMake fails until the file `installed` exists.
system() {
    local name
    rm -rf "${work:?}"/* && mkdir "$work"/{bin,tests}
    cp "$tests"/{build,packages}.sh "$work/tests"
    sed -i "s|/etc/os-release|$work/os-release|" "$work/tests/packages.sh"
    for name in dirname env grep mkdir readlink rm sed sort uname; do ln -s "$(command -v "$name")" "$work/bin"; done
    for name; do program "$name"; done
    program sudo '[ "$1" = -n ] || exec "$@"'
    program cmake 'test -e installed'
}

# debian CODE: the code answers for `apt-get --simulate`.
debian() {
    system dpkg-query
    program apt-get "case \$* in *--simulate*) $1 ;; *--yes*) : >installed ;; esac"
}

# configure STATUS [VARIABLE=VALUE...]
configure() {
    local status=0
    : >calls
    env -i PATH="$work/bin" "${@:2}" "$BASH" -euc 'source tests/build.sh; configure_build' 2>said </dev/null || status=$?
    [ "$status" = "$1" ]
}

has() { grep -q -- "$2" "$1"; }
lacks() { ! has "$@"; }
cd "$work"
set -E
trap 'echo "failed; the script said and called:"; cat said calls' ERR

echo "apt installs only while CMake misses something"
debian true
configure 0
has calls '^apt-get satisfy .*libboost-dev.* --yes'
configure 0
lacks calls apt-get

echo "apt is asked for the compiler and CMake only if those at hand are too old"
debian true
program c++ 'echo 16.2.0'
program cmake 'echo cmake version 4.10.1; test -e installed'
configure 0
lacks calls '^apt-get .*\(g++\|cmake\)'
debian true
program c++ 'echo 12'
program cmake 'echo cmake version 4.3.9; test -e installed'
configure 0
has calls '^apt-get .* g++ (>= 4:16) cmake (>= 4.4) .* --yes'

echo "apt removes nothing unasked"
debian 'echo Remv libboost1.74-dev'
configure 1
has said "apt-get satisfy .* 'cmake (>= 4.4)' "
has said 'conda create'
lacks calls --yes

echo "a release that is too old is sent to conda"
debian 'exit 100'
configure 1
has said 'apt cannot provide'
has said 'conda create'

echo "a conda environment comes before apt, unless it is only the shell's default"
debian true
mkdir conda-meta
configure 1 CMAKE_PREFIX_PATH="/nowhere:$work"
has said "conda install --prefix .* libboost-devel"
configure 0 CONDA_PREFIX="$work" CONDA_DEFAULT_ENV=base

echo "a package is never built with conda"
# package [VARIABLE=VALUE...]
package() {
    install -D "$tests/../examples/lockstep/package/build_packages.sh" examples/lockstep/package/build_packages.sh
    for name in dpkg-shlibdeps file flock; do program "$name"; done
    : >calls
    if env -i PATH="$work/bin" "$@" "$BASH" examples/lockstep/package/build_packages.sh 2>said </dev/null; then false; fi
    has said tests/toolchains/install.sh
    lacks said 'conda \(create\|install\)'
    lacks calls '--build'
}
debian 'exit 100'
package
debian true
mkdir conda-meta
touch installed
package CONDA_PREFIX="$work" CONDA_DEFAULT_ENV=lockstep
mkdir -p build/default
echo "LOCKSTEP_FIRST_PREFIX_PATH:STRING=$work" >build/default/CMakeCache.txt
package

for pair in fedora:dnf arch:pacman; do
    manager=${pair#*:}
    echo "the command of $manager is printed, and not run"
    system "$manager"
    echo "ID=${pair%:*}" >os-release
    configure 1
    has said " $manager .* boost"
    has said 'conda create'
    lacks calls "^$manager"
    touch installed
    configure 0
done

echo "another system with dnf is sent to conda"
system dnf
printf '%s\n' 'ID="rhel"' 'ID_LIKE="fedora"' >os-release
configure 1
has said 'First install Miniforge'
has said 'conda create .* && conda activate lockstep'
lacks said 'dnf install'

echo "a typing error installs nothing"
debian true
configure 2 CXX=g+++
configure 2 LOCKSTEP_JOBS=many
lacks calls apt-get

echo "only another compiler or prefix begins a new cache"
system g++ clang++
mkdir -p build/default
printf '%s\n' "CMAKE_HOME_DIRECTORY:INTERNAL=$work" LOCKSTEP_FIRST_CXX:STRING=g++ >build/default/CMakeCache.txt
touch build/default/build.ninja
program cmake ': >build/default/build.ninja; echo "CXX=$CXX prefixes=$CMAKE_PREFIX_PATH" >>calls'
for same in CXX=g++ CXX=; do configure 0 "$same"; lacks calls --fresh; done
for other in CXX=clang++ CMAKE_PREFIX_PATH=bin/; do configure 0 "$other"; has calls --fresh; done
has calls "CXX=g++ prefixes=/.*/bin$"

#!/usr/bin/env bash
# Builds a clone of HEAD with conda-forge's newest g++ and libraries, and with warnings as errors. It runs the everyday
# tests, which make the man pages too, and those of the SQL example. The benchmarks are only built.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
source tests/packages.sh
prefix=$PWD/build/newest_gcc
ensure_conda "$prefix" "${conda_dependencies[@]}" 'libboost-devel>=1.91' 'catch2>=3' 'cli11>=2.7'
ensure_commands curl git python3
export PATH=$prefix/bin:$PATH CXX=$prefix/bin/g++ CMAKE_PREFIX_PATH=$prefix
unset LOCKSTEP_NO_SKIPS LOCKSTEP_LEFT_OUT   # the other stages answer for skips
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git clone --quiet . "$work/lockstep"
cd "$work/lockstep"

cmake --preset default -DCMAKE_COMPILE_WARNING_AS_ERROR=ON
cmake --build --preset default --target everyday_tests lockstep-sqlite test_sqlite benchmarks -- -k 0
tests/run.sh
ctest --preset thorough -L long -R '^sqlite_'
tests/toolchains/check_trace.sh

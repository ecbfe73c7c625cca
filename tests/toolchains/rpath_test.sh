#!/usr/bin/env bash
# rpath_test.sh CMAKE: cpack refuses a program that would load libraries from the builder's directories.
set -euo pipefail
refusal=$(dirname "$(readlink -f "$0")")/../../examples/packaging/refuse_rpath.cmake
grep -q 'CPACK_PRE_BUILD_SCRIPTS .*/refuse_rpath.cmake' "$(dirname "$refusal")/debian.cmake"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
echo 'int main() {}' >main.cpp
cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(small CXX)
add_executable(small main.cpp)
install(TARGETS small)
set(CPACK_PRE_BUILD_SCRIPTS $refusal)
include(CPack)
END

# packs CMAKE LINKER_FLAGS
packs() {
    "$1" -G Ninja -B build -DCMAKE_EXE_LINKER_FLAGS="$2" >/dev/null
    "$1" --build build >/dev/null
    "$(dirname "$1")/cpack" -G TGZ --config build/CPackConfig.cmake >said 2>&1
}

for tags in enable disable; do
    if packs "$1" "-Wl,--$tags-new-dtags,-rpath,/home/builder/lib"; then exit 1; fi
    grep -q /home/builder/lib said
    [ -z "$(compgen -G '*.tar.gz')" ]
done
# A conda environment's compiler adds its RPATH to every program.
if packs "$1" ""; then compgen -G '*.tar.gz'; else objdump --private-headers build/small | grep -E 'R(UN)?PATH'; fi

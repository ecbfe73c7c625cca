#!/usr/bin/env bash
# Builds the programs of a release's manual, unchanged, with the current library.
#   manual.sh COMMIT BUILD_DIRECTORY [CMAKE_OPTION ...]
set -euo pipefail
source "$(dirname "$0")/releases.sh"
commit=$1 build=$2/$1

need_commit released_manual "$commit"
extract "$commit" "$build/sources" README.md docs examples tests/manual
cmake -S "$top/tests/released/manual" -B "$build/binaries" -DRELEASE="$build/sources" \
    -DFETCHCONTENT_SOURCE_DIR_LOCKSTEP="$top" "${@:3}"
cmake --build "$build/binaries" --parallel 1

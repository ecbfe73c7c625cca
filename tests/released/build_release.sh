#!/usr/bin/env bash
# Builds the program of an earlier release from the git history. The tests of upgrades find it in build/released.
#   tests/released/build_release.sh COMMIT [CMAKE_OPTION ...]
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/releases.sh"
if [[ ${1:--} == -* ]]; then
    echo "usage: tests/released/build_release.sh COMMIT [CMAKE_OPTION ...]; docs/changelog.md lists the commits" >&2
    exit 2
fi
cd "$top"
source tests/build.sh

ensure_commands git
has_commit "$1" || { echo "The git history lacks $1. This needs a whole clone; a shallow one needs: git fetch --unshallow" >&2; exit 1; }
commit=$(git rev-parse --short=8 "$1^{commit}")
sources=build/released-sources/$commit program=build/released/$commit/lockstep
configure_build   # installs missing dependencies, which are those of the releases too

echo "Building the program of $commit. This takes some minutes."
extract "$commit" "$sources"
# Releases turn warnings into errors, so -w hides those of newer compilers. Without a preset, CMake honours CXX.
cmake -S "$sources" -B "$sources/build" -G Ninja --log-level=WARNING -Wno-dev \
    -DCMAKE_BUILD_TYPE=None -DCMAKE_CXX_FLAGS="${CXXFLAGS:-} -Og -DXXH_NO_INLINE_HINTS=1 -w" \
    -DLOCKSTEP_BENCHMARKS=OFF -DLOCKSTEP_JOIN_SOURCES="$(cached LOCKSTEP_JOIN_SOURCES)" "${@:2}"
cmake --build "$sources/build" --target lockstep_main --parallel "$(build_jobs)"
install -D "$sources/build/lockstep" "$program"
rm -rf "$sources"
echo "Built $program. To test upgrades from it: ctest --preset default -R released"

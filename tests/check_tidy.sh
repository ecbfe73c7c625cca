#!/usr/bin/env bash
# Looks for mistakes with clang-tidy (.clang-tidy names the checks), and prints what it finds.
#
#   tests/check_tidy.sh [COMMIT]    the sources that changed since COMMIT (default: in the last 10 commits)
#   tests/check_tidy.sh --all       all sources
#
# Checks the library, the simulator and the programs, but not the tests. The selected headers and their implementation
# files are checked in one translation unit.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
jobs=${LOCKSTEP_JOBS:-2}
places=(include sim examples)
flags=(-std=c++20 -Iinclude -I. -DBOOST_ASIO_SEPARATE_COMPILATION -DBOOST_BEAST_SEPARATE_COMPILATION)

every_file() { find "${places[@]}" -name '*.[hi]pp' -o -name '*.cpp'; }
every_header() { every_file | grep -v '\.cpp$'; }

if [ "${1:-}" = --all ]; then
    mapfile -t files < <(every_file)
else
    since=${1:-$(git rev-list --first-parent --max-count=11 HEAD 2>/dev/null | tail -n 1 || true)}
    if [ -z "${1:-}" ] && [ "$since" = "$(git rev-parse HEAD 2>/dev/null)" ]; then
        echo "There is no earlier commit to compare with: checking all headers."
        mapfile -t files < <(every_header)
    else
        git rev-parse --quiet --verify "$since^{commit}" >/dev/null || { echo "$since is no commit" >&2; exit 2; }
        changed=$(git diff --name-only --diff-filter=d "$since" -- "${places[@]}")
        mapfile -t files < <(grep '\.[hic]pp$' <<<"$changed")
    fi
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A file in impl/ is checked through the headers in the parent directory of impl/.
headers=() programs=() reported=
for file in "${files[@]}"; do
    case $file in
        */src.hpp) ;;   # only includes the implementation files
        *.cpp) programs+=("$file") ;;
        *)
            reported+="${reported:+,}{\"name\":\"$file\"}"
            if [[ $file == */impl/* ]]; then headers+=("${file%%/impl/*}"/*.hpp); else headers+=("$file"); fi ;;
    esac
done
printf '%s\n' "${headers[@]}" | grep -v '/src\.hpp$' | sort -u | sed 's,^include/,,; s,.*,#include <&>,' >"$work/headers.cpp" || true

# tidy FILE [OPTION...]: prints the findings for FILE, and creates $work/found if there are any.
tidy() {
    local file=$1 said
    shift
    said=$(clang-tidy-19 --quiet --config-file=.clang-tidy "$@" "$file" -- "${flags[@]}" 2>&1) && return
    touch "$work/found"
    grep -v '^[0-9]* warnings.* generated\.$' <<<"$said"
}

echo "clang-tidy: ${#files[@]} files"
[ ! -s "$work/headers.cpp" ] || tidy "$work/headers.cpp" --header-filter='.*' --line-filter="[$reported]" &
for file in "${programs[@]}"; do
    while [ "$(jobs -rp | wc -l)" -ge "$jobs" ]; do wait -n || true; done
    tidy "$file" &
done
wait
[ ! -e "$work/found" ]

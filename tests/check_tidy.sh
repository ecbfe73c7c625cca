#!/usr/bin/env bash
# Looks for mistakes with clang-tidy (.clang-tidy names the checks), and prints what it finds.
#
#   tests/check_tidy.sh [COMMIT]    the sources that changed since COMMIT (changes.sh has the default)
#   tests/check_tidy.sh --all       all sources of the library, the simulator and the examples
#
# In tests and benchmarks, only the changed lines are checked. The selected headers and their implementation files are
# checked in one translation unit. With --all, so are the sources of each directory, since headers take most of the time.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
source tests/changes.sh
jobs=$(cmake -P tests/jobs.cmake)
places=(include sim examples)
flags=(-std=c++23 -Iinclude -I. -DBOOST_ASIO_SEPARATE_COMPILATION -DBOOST_BEAST_SEPARATE_COMPILATION)
flags+=(--gcc-install-dir="$(dirname "$(g++ -print-libgcc-file-name)")")   # as in toolchains/clang++
# A source file is checked without the library's implementation files. The build gives these paths to the tests.
source_flags=(-DLOCKSTEP_SEPARATE_COMPILATION -DLOCKSTEP_SEPARATE_DISK_JOBS -DCATCH_CONFIG_FAST_COMPILE)
source_flags+=(-DLOCKSTEP_{PROGRAM,BANK,CHECK_RELEASE,EMBED,FAILPOINTS,SOURCE_DIR,DEPENDENCY_DIR}='"path"')

tests=() joins=false
if [ "${1:-}" = --all ]; then
    joins=true
    mapfile -t files < <(find "${places[@]}" -name '*.[hic]pp')
else
    base=$(base_commit "${1:-}")
    mapfile -t files < <(changed_sources "$base" "${places[@]}")
    # tests/protobuf includes a header that only the build generates.
    mapfile -t tests < <(changed_sources "$base" tests bench | grep '\.cpp$' | grep -v '^tests/protobuf/')
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A file in impl/ is checked through the headers in the parent directory of impl/.
headers=() programs=() reported=
for file in "${files[@]}"; do
    case $file in
        *[/_]src.hpp) ;;   # only includes the implementation files
        *.cpp) programs+=("$file") ;;
        *)
            reported+="${reported:+,}{\"name\":\"$file\"}"
            if [[ $file == */impl/* ]]; then headers+=("${file%%/impl/*}"/*.hpp); else headers+=("$file"); fi ;;
    esac
done
printf '%s\n' "${headers[@]}" | grep -v -e '[/_]src\.hpp$' -e '^$' | sort -u |
    sed 's,^include/,,; s,.*,#include <&>,' >"$work/headers.cpp" || true

# tidy FILE [OPTION...]: starts a job that prints the findings for FILE, and creates $work/found if there are any.
tidy() {
    local file=$1 said
    shift
    while [ "$(jobs -rp | wc -l)" -ge "$jobs" ]; do wait -n || true; done
    {
        said=$(clang-tidy-22 --quiet --config-file=.clang-tidy "$@" "$file" -- "${flags[@]}" 2>&1) && exit
        touch "$work/found"
        grep -v '^[0-9]* warnings.* generated\.$' <<<"$said"
    } &
}

# added_lines FILE: prints the ranges of the lines that FILE has gained, such as [3,5],[9,9].
added_lines() {
    git diff --unified=0 "$base" -- "$1" |
        awk '/^@@/ { n = split(substr($3, 2), at, ","); count = n == 2 ? at[2] : 1
                     if (count > 0) printf "%s[%d,%d]", ranges++ ? "," : "", at[1], at[1] + count - 1 }'
}

echo "clang-tidy: $((${#files[@]} + ${#tests[@]})) files"
[ ! -s "$work/headers.cpp" ] || tidy "$work/headers.cpp" --header-filter='.*' --line-filter="[$reported]"
cmake -DTO="$work/manual" -P tests/manual/code_blocks.cmake
flags+=("${source_flags[@]}" -isystem "$work")
for file in "${programs[@]}"; do
    if $joins && ! grep -q '^int main(' "$file"; then
        directory=$(dirname "$file")
        echo "#include <$file>  // NOLINT(bugprone-suspicious-include)" >>"$work/joined-${directory//\//-}.cpp"
    else
        tidy "$file"
    fi
done
for file in $(compgen -G "$work/joined-*.cpp"); do tidy "$file" --header-filter='\.cpp$'; done
for file in "${tests[@]}"; do
    lines=$(added_lines "$file")
    # These two checks misread the expansion of Catch's macros.
    [ -z "$lines" ] || tidy "$file" --checks=-bugprone-chained-comparison,-bugprone-use-after-move \
        --line-filter="[{\"name\":\"$file\",\"lines\":[$lines]}]"
done
wait
[ ! -e "$work/found" ]

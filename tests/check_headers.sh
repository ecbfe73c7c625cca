#!/usr/bin/env bash
# Checks that headers of the library and the simulator compile alone, in their header-only form.
#
#   tests/check_headers.sh [COMMIT]    the headers that changed since COMMIT (changes.sh has the default)
#   tests/check_headers.sh --all       all headers
#
# A header that includes a changed file is checked too, if that file is an implementation file or has lost an #include.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
source tests/changes.sh

# includers FILE: prints the headers that include FILE directly.
includers() { git grep -lF "#include <${1#include/}>" -- 'include/*.hpp' 'sim/*.hpp' || true; }

affected_headers() {
    local file
    for file in $(changed_sources "$1" include sim); do
        [[ $file != *.hpp ]] || echo "$file"
        if [[ $file == *.ipp ]] || grep -q '^-#include' <(git diff "$1" -- "$file"); then includers "$file"; fi
    done
}

if [ "${1:-}" = --all ]; then
    headers=$(git ls-files 'include/*.hpp' 'sim/*.hpp')
else
    base=$(base_commit "${1:-}")
    headers=$(affected_headers "$base")
fi
# src.hpp and tls_src.hpp are for separate compilation only.
headers=$(sort -u <<<"$headers" | grep -v -e '[/_]src\.hpp$' -e '^$' || true)

echo "headers alone: $(grep -c . <<<"$headers" || true)"
xargs -r tests/compile_alone.py "$(cmake -P tests/jobs.cmake)" <<<"$headers"

#!/usr/bin/env bash
# Checks all C and C++ sources against .clang-format, and reports the files that differ. `--fix` formats them.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
mode=(--dry-run -Werror)
[ "${1:-}" != --fix ] || mode=(-i)
git ls-files -z '*.hpp' '*.ipp' '*.cpp' '*.c' | xargs -0 clang-format-22 "${mode[@]}"

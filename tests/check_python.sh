#!/usr/bin/env bash
# Checks the format, the lints and the types of the Python sources, with Debian's tools. `--fix` formats them first.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
mode=(--check --diff)
[ "${1:-}" != --fix ] || mode=()

check() {
    black --quiet --line-length 120 "${mode[@]}" "$@"
    flake8 --max-line-length 120 --extend-ignore E203 "$@"   # black puts spaces around the colon of a slice
    mypy --strict --follow-imports=silent --no-error-summary --cache-dir build/mypy "$@"
}

# mypy takes one __main__.py at a time.
check bench/compare/*.py examples/packaging/conan/*.py sim/mutants/*.py
check bench/database/*.py tests/sqlite/*.py
check docs/site/*.py tests/sim/checkers/*.py
check bench/groups/*.py tests/groups/trial/*.py
check tests/compile_alone.py tests/program/{nodes,start_notice_test,command_line_test}.py tests/program/container/*.py
MYPYPATH=tests/program:tests/program/web check tests/sim/play/*.py
MYPYPATH=tests/program check tests/manual/*.py

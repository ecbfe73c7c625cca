#!/usr/bin/env bash
# Builds the programs, the simulator and the everyday tests, and runs these tests (docs/internals/testing.md).
# Prints ctest's summary last and exits with its status.
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/build.sh"
case ${1:-} in -h | --help) echo "usage: tests/run.sh; docs/internals/contributing.md shows how to run single tests"; exit ;; esac

build_targets "the programs and the everyday tests" everyday_tests
ensure_commands patch
cd "$source_dir"
exec ctest --preset default

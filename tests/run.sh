#!/usr/bin/env bash
# Builds the programs, the simulator and the everyday tests, and runs these tests (docs/testing.md).
# Prints ctest's summary last and exits with its status.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
source tests/build.sh

build_targets "the programs and the everyday tests" everyday_tests
ensure_commands patch
exec ctest --preset default

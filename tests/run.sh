#!/usr/bin/env bash
# Builds the programs, the simulator and the everyday tests with g++, and runs these tests (docs/testing.md).
# Works on a fresh Debian 12; later runs build incrementally. Prints ctest's summary last and exits with its status.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."

# shellcheck source=tests/packages.sh
source tests/packages.sh
ensure_packages "${lockstep_packages[@]}"

cmake --preset default
cmake --build --preset default --target everyday_tests --parallel "${LOCKSTEP_JOBS:-2}"
exec ctest --preset default

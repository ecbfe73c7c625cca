#!/usr/bin/env bash
# Builds the programs and the everyday tests with g++, and runs these tests. `ctest --preset thorough` runs the others.
# Works on a fresh Debian 12; later runs build incrementally. Prints ctest's summary last and exits with its status.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."

# shellcheck source=tests/packages.sh
source tests/packages.sh
ensure_packages "${lockstep_packages[@]}"

# Some tests use conformance data from other projects, if that data is present beside the checkout.
if [ -z "${LOCKSTEP_CONFORMANCE_DIR:-}" ] && [ -d ../shared/conformance ]; then
    LOCKSTEP_CONFORMANCE_DIR=$(readlink -f ../shared/conformance)
    export LOCKSTEP_CONFORMANCE_DIR
fi

cmake --preset default
cmake --build --preset default --target everyday_tests --parallel "${LOCKSTEP_JOBS:-2}"
exec ctest --preset default

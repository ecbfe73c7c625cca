#!/usr/bin/env bash
# Builds the Debian packages for this release of Debian or Ubuntu, in build/default (docs/operating/service.md).
set -euo pipefail
[ $# = 0 ] || { echo "usage: build_packages.sh" >&2; exit 2; }
cd "$(dirname "$(readlink -f "$0")")/../../.."
source tests/build.sh

ensure_commands dpkg-shlibdeps=dpkg-dev file
build_targets "the program and the simulator" lockstep_main lockstep-sim
cd build/default
cpack -G DEB

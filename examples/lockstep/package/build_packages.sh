#!/usr/bin/env bash
# Builds the Debian packages for this release of Debian or Ubuntu, in build/default (docs/operating/service.md).
set -euo pipefail
[ $# = 0 ] || { echo "usage: build_packages.sh" >&2; exit 2; }
cd "$(dirname "$(readlink -f "$0")")/../../.."
source tests/build.sh

# A program from a conda environment loads OpenSSL from there, so conda is no way out for a package.
ask_for_container() {
    echo "$1 To get g++ 16 and CMake 4.4, build in a container or chroot of your servers' release," \
        "and run tests/toolchains/install.sh there first." >&2
    return 1
}
way_out=ask_for_container

choose_toolchain
if environment=$(conda_environment); then
    ask_for_container "A package cannot be built with the conda environment $environment: leave it, and remove build/default."
fi

ensure_commands dpkg-shlibdeps=dpkg-dev file
build_targets "the program and the simulator" lockstep_main lockstep-sim
cd build/default
cpack -G DEB

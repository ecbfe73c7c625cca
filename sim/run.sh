#!/usr/bin/env bash
# sim/run.sh [ARGUMENT...]: builds the simulator, and runs it with the arguments (docs/simulator.md). The default is `demo`.
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/../tests/build.sh"

build_targets "the simulator" lockstep-sim
[ $# -gt 0 ] || set -- demo
exec "$build_dir/lockstep-sim" "$@"

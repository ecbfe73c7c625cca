#!/usr/bin/env bash
# Checks that seed 42 has the trace hash that the README shows. Every toolchain must give the same run.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
trace=$(sim/run.sh 42 | grep -oE 'trace [0-9a-f]{16}')
grep -qF "$trace" README.md || { echo "seed 42 has the $trace, but the README shows another" >&2; exit 1; }
echo "seed 42 has the README's $trace"

#!/usr/bin/env bash
# Fails for each checker that judges something in fewer than 5 of 800 runs of `all`.
#
#   tests/sim/checkers/each_judges.sh LOCKSTEP_SIM
set -euo pipefail

"$1" all --seeds 0..799 --jobs 2 --keep-going | awk '
    { print }
    /^$/ { in_table = 0 }
    in_table { for (i = 1; i < NF; i += 2) { ++checkers; if ($i < 5) rare = rare " " $(i + 1) } }
    /^Runs in which each checker/ { in_table = 1 }
    END { if (rare != "") print "FAIL, too seldom:" rare; exit rare != "" || checkers == 0 }'

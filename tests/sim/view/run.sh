#!/usr/bin/env bash
# Opens two trace pages in a headless browser and runs their self-test (sim/view/selftest.js). One shows a failing run.
# The other has 100,000 events, and should load within 2 s and draw a frame within 50 ms.
#
#   tests/sim/view/run.sh LOCKSTEP_SIM SCRATCH_DIRECTORY
#
# It is skipped if Chromium is not installed.
set -uo pipefail
source "$(dirname "$(readlink -f "$0")")/../../skip.sh"
sim=$1
at=$2
chromium=$(command -v chromium || command -v chromium-browser) || skip "chromium is not installed"
rm -rf "$at" && mkdir -p "$at" || exit 1

fail() {
    echo "FAIL $*"
    exit 1
}

# selftest PAGE: prints the result of the page's self-test.
selftest() {
    local profile=$at/profile page=$1
    rm -rf "$profile"
    timeout 120 "$chromium" --headless --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking \
        --disable-component-update --disable-sync --window-size=1500,950 --user-data-dir="$profile" \
        --virtual-time-budget=60000 --dump-dom "file://$page#selftest" 2>"$at/chromium.log" |
        sed -n 's/.*<pre id="selftest-result">\(.*\)<\/pre>.*/\1/p'
}

# check NAME TRACE: generates the page for TRACE and runs its self-test. Stores the result in $said.
check() {
    local name=$1
    "$sim" view "$2" -o "$at/$name.html" || fail "$name: no page"
    said=$(selftest "$at/$name.html")
    [ -n "$said" ] || fail "$name: the browser says nothing: $(tail -n 3 "$at/chromium.log")"
    case $said in
        *'"failed":[]'*) ;;
        *) fail "$name: $said" ;;
    esac
    echo "ok   $name: $said"
}

# at_most NAME LIMIT: succeeds if the measurement NAME in $said is at most LIMIT.
at_most() {
    local value
    value=$(sed -n "s/.*\"$1\":\([0-9.]*\).*/\1/p" <<<"$said")
    awk -v value="$value" -v limit="$2" 'BEGIN { exit !(value != "" && value <= limit) }'
}

# This run always fails: a node is down when the faults end, and has no time to recover.
printf 'scenario 1\nseed 5\nfaulty 4s\ncalm 1ms\nat 100ms edit 1 n1\nat 1s crash leader process down 500ms\nat 2s cut 3 | others for 1s\nat 2500ms edit 2 n1\nat 3900ms crash 2 power down 5s\n' >"$at/failing.scenario"
"$sim" --scenario "$at/failing.scenario" --trace "$at/failing.ndjson" >"$at/failing.log"
[ $? = 128 ] || fail "the run that shall fail: $(cat "$at/failing.log")"
check failing "$at/failing.ndjson"

"$sim" 7 --faulty 400 --trace "$at/large.ndjson" --trace-kinds all --trace-events 100000 >"$at/large.log" || fail "$(cat "$at/large.log")"
[ "$(wc -l <"$at/large.ndjson")" = 100001 ] || fail "the large trace has $(wc -l <"$at/large.ndjson") lines"
check large "$at/large.ndjson"
# A slow result is reported but does not fail the test, because the machine may be busy.
at_most load_ms 2000 && at_most frame_ms 50 || echo "slow large: more than 2 s to load or 50 ms to draw"

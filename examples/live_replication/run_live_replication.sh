#!/usr/bin/env bash
# Starts three nodes on data/node1 … node3, and shows whether they are in sync until Ctrl-C stops them.
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/demo.sh"

mkdir -p "$data/run"
for id in "${nodes[@]}"; do
    if running_pid "$id" >/dev/null; then
        echo "Node $id is already running (pid $(running_pid "$id")). To stop it and remove its data, run" >&2
        echo "    examples/live_replication/cleanup_replication.sh" >&2
        exit 1
    fi
done
build_program

viewer=
stop_all() {
    trap - EXIT INT TERM
    [ -z "$viewer" ] || kill "$viewer" 2>/dev/null || true
    echo
    echo "Stopping the three nodes ..."
    for id in "${nodes[@]}"; do stop_node "$id"; done
}
trap stop_all EXIT
trap 'exit 0' INT TERM

for id in "${nodes[@]}"; do
    : >"$(log_file "$id")"
    start_node "$id"
done
if ! wait_until 30 all_ready >&2; then
    echo "The nodes did not become ready. The last lines of their logs:" >&2
    for id in "${nodes[@]}"; do tail -n 3 "$(log_file "$id")" | sed "s/^/  node $id: /" >&2; done
    exit 1
fi

cat <<TEXT
Three nodes keep these directories identical:
  $(node_dir 1)
  $(node_dir 2)
  $(node_dir 3)

Try it in another terminal. The barrier returns once every node has the file:
  echo hello > $(printf %q "$(node_dir 1)")/hello.txt
  $(printf %q "$lockstep") barrier --admin 127.0.0.1:$(admin_port 1)
  cat $(printf %q "$(node_dir 3)")/hello.txt

To see the nodes and their changes live, open this page in a browser within five minutes:
  $("$lockstep" page -C "$(node_dir 1)")

To see their status in a terminal:
  $(printf %q "$lockstep") status --admin 127.0.0.1:$(admin_port 1)
Their logs are in $data/run. Press Ctrl-C to stop them.

TEXT

# Prints the first line of `lockstep status`, from the first node that answers.
summary() {
    local id status
    for id in "${nodes[@]}"; do
        status=$("$lockstep" status --admin "127.0.0.1:$(admin_port "$id")" 2>/dev/null) || continue
        echo "${status%%$'\n'*}"
        return
    done
    echo "No node is running"
}

show_summary() {
    local line columns
    line=$(summary)
    if [ -t 1 ]; then
        columns=$(stty size 2>/dev/null </dev/tty | cut -d ' ' -f 2) || columns=
        [ "${columns:-0}" -gt 0 ] || columns=80
        printf '\r\033[K%s' "${line:0:columns-1}"
    elif [ "$line" != "${last:-}" ]; then
        echo "$line"
    fi
    last=$line
}

# A background process shows the summary while the main shell only waits. The reason: bash 5.2 can misread a trap's text
# if the signal arrives while a $(...) runs.
while :; do
    show_summary
    pause 1
done &
viewer=$!
wait "$viewer"

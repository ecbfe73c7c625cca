#!/bin/bash
# test.sh PROGRAM: two nodes of the example print an edit that is made on one of them.
set -eu
work=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}"; wait; rm -rf "$work"' EXIT
host=127.$((($$ >> 16) + 1)).$((($$ >> 8) & 255)).$(($$ & 255))
for id in 1 2; do
    "$1" "$work/$id" $id "$host:10001" "$host:10002" >"$work/$id.out" &
    pids+=($!)
done

expect() {
    for _ in {1..300}; do
        grep -qsxF "$1" "$work/1.out" && grep -qsxF "$1" "$work/2.out" && return
        sleep 0.1
    done
    echo "not printed by both nodes: $1" >&2
    tail "$work"/*.out >&2
    exit 1
}
expect "anything may have changed"
echo text >"$work/1/a"
expect "written a on node 1"
mv "$work/2/a" "$work/2/b"
expect "moved a to b on node 2"

# Functions that the checks share.
#
# test_live_replication.sh sources the files of this directory after demo.sh. It sets $n1, $n2 and $n3 to the nodes'
# directories, and $work to a scratch directory. A check is a function that runs under `set -e`. To add a check, list
# its name in `checks` or `large_checks` in that script.

MiB=1048576

fail() { echo "$*"; return 1; }
note() { echo "$*" | tee -a "$work/notes"; }   # notes are printed even if the check passes
expect() { [ "$@" ] || fail "expectation failed: $*"; }
barrier() { "$lockstep" barrier --admin "127.0.0.1:$(admin_port "$1")" --timeout "${2:-30s}"; }
is_ready() { [ "$(status_of "$1" state)" = ready ]; }
milliseconds() { local t=${EPOCHREALTIME/[.,]/}; echo $((t / 1000)); }

# Lists the replicated attributes of a node's files: type, mode, size, mtime, link target.
manifest() {
    cd "$(node_dir "$1")"
    find . -mindepth 1 -path ./.lockstep -prune -o \
        \( -type f -printf 'f %m %s %T@ %p\0' -o -type l -printf 'l %p -> %l\0' -o -printf '%y %m %p\0' \) | sort -z
}

identical() {
    local id first=
    [ $# -gt 0 ] || set -- 1 2 3
    : >"$work/contents"
    for id in "$@"; do
        (manifest "$id") >"$work/manifest.$id"
        first=${first:-$id}
        [ "$id" != "$first" ] || continue
        cmp -s "$work/manifest.$first" "$work/manifest.$id" &&
            diff -rq --no-dereference --exclude=.lockstep "$(node_dir "$first")" "$(node_dir "$id")" >"$work/contents" && continue
        echo "node $id differs from node $first:"
        diff <(tr '\0' '\n' <"$work/manifest.$first") <(tr '\0' '\n' <"$work/manifest.$id") | head -n 10
        head -n 10 "$work/contents"
        return 1
    done
}

# Waits until the edits of the given nodes are on all nodes, and compares the three directories.
settled() {
    local id
    for id in "$@"; do barrier "$id" "${patience:-30s}"; done
    identical
}

bytes_sent() {
    local id sum=0 sent
    for id in "${nodes[@]}"; do
        sent=$(status_of "$id" bytes_sent)
        sum=$((sum + ${sent:-0}))   # $sent is empty if the node is not running
    done
    echo "$sum"
}

no_conflicts() {
    local found
    found=$(find "$n1" "$n2" "$n3" -path '*/.lockstep' -prune -o -name '*.conflict-n*' -print)
    [ -z "$found" ] || fail "conflict copies: $found"
}

# follower [EXCLUDED]: prints the id of a node that is neither the leader nor EXCLUDED.
follower() {
    local id lead
    lead=$(leader)
    for id in "${nodes[@]}"; do [ "$id" = "$lead" ] || [ "$id" = "${1:-}" ] || { echo "$id"; return; }; done
}

# random_file PATH SIZE: writes a file elsewhere and moves it to PATH, as a download does.
random_file() {
    head -c "$2" /dev/urandom >"$work/random"
    mv "$work/random" "$1"
}

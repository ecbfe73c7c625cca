# Checks of large files: bytes sent, memory use, the latency of other edits, and interrupted transfers.

# An upper bound of the bytes sent for two edits of 64 KiB to two nodes. For each edit, a node receives the edited
# bytes, the rest of the two chunks at its ends, and a part of the chunk list. Each of these three has at most 256 KiB.
# 1 MiB is for other messages.
edit_bound=$((2 * 2 * (65536 + 3 * 262144) + MiB))

# Writes a large file on node 1, appends to it, edits it in the middle, and copies it on node 2.
large_file_sends_what_changed() {
    local size=$1 patience=$2 sent first edits copy
    sent=$(bytes_sent)
    random_file "$n1/large" "$size"
    settled 1
    expect "$(stat -c %s "$n3/large")" = "$size"
    first=$(($(bytes_sent) - sent))
    sent=$(bytes_sent)
    perl -e '
        open(my $random, "<", "/dev/urandom") or die;
        sysread($random, my $bytes, 131072) == 131072 or die;
        open(my $f, "+<", $ARGV[0]) or die;
        seek($f, $ARGV[1] / 2 + 12345, 0) or die;
        print $f substr($bytes, 0, 65536);
        seek($f, 0, 2) or die;
        print $f substr($bytes, 65536);
        close $f or die;' "$n1/large" "$size"
    settled 1
    expect "$(stat -c %s "$n3/large")" = "$((size + 65536))"
    edits=$(($(bytes_sent) - sent))
    sent=$(bytes_sent)
    cp "$n2/large" "$n2/copy of large"
    settled 2
    expect "$(stat -c %s "$n1/copy of large")" = "$((size + 65536))"
    copy=$(($(bytes_sent) - sent))
    [ "$first" -lt $((2 * size + 2 * size / 20)) ] || fail "$first bytes were sent to two nodes for a $size-byte file"
    [ "$edits" -lt "$edit_bound" ] || fail "$edits bytes were sent for two edits of 64 KiB"
    [ "$copy" -lt "$MiB" ] || fail "$copy bytes were sent for a copy"
    little_memory
    rm "$n2/large" "$n2/copy of large"
    settled 2
    note "bytes sent: $first for the new file, $edits for two edits of 64 KiB, $copy for a copy"
}
a_256_MiB_file_sends_what_changed() { large_file_sends_what_changed $((256 * MiB)) 60s; }
a_2_GiB_file_sends_what_changed() { large_file_sends_what_changed $((2048 * MiB)) 300s; }

# The largest resident set that a node may reach, including mappings.
memory_max_kb=$((256 * 1024))
little_memory() {
    local id pid peak now
    for id in "${nodes[@]}"; do
        pid=$(running_pid "$id")
        peak=$(awk '$1 == "VmHWM:" { print $2 }' "/proc/$pid/status")
        now=$(awk '$1 == "Rss:" { print $2 }' "/proc/$pid/smaps_rollup")
        [ "$peak" -lt "$memory_max_kb" ] || fail "node $id used too much memory: $peak kB at its peak"
        [ "$now" -lt "$memory_max_kb" ] || fail "node $id uses too much memory: $now kB"
        note "node $id: peak memory $((peak / 1024)) MiB, current $((now / 1024)) MiB"
    done
}

a_4_GiB_file_passes_in_little_memory() {
    local patience=600s
    random_file "$n1/larger" $((4096 * MiB))
    settled 1
    expect "$(stat -c %s "$n2/larger")" = $((4096 * MiB))
    little_memory
    rm "$n2/larger"
    settled 2
}

# small_edits NAME SECONDS [UNTIL...]: writes small files on node 1 until all UNTIL files exist (without UNTIL: 40
# files). Prints the microseconds that each file took to reach node 3, and the total to standard error.
small_edits() {
    perl -MTime::HiRes=time,usleep -e '
        my ($from, $to, $name, $give_up, @until) = @ARGV;
        my ($began, $i) = (time, 0);
        for (; @until ? grep({ !-e } @until) : $i < 40; $i++) {
            my $written = time;
            open(my $f, ">", "$from/$name $i") or die;
            print $f $i;
            close $f or die;
            until (-s "$to/$name $i") {
                if (time > $began + $give_up) { print STDERR "$name $i did not arrive\n"; exit 1 }
                usleep(200);
            }
            printf "%d\n", (time - $written) * 1e6;
            usleep(20000);
        }
        printf STDERR "%d\n", (time - $began) * 1e6;' "$n1" "$n3" "$@"
}

# Small edits must not wait for a large transfer. Each edit must arrive within a quarter of the transfer's duration, and
# half of them within a twentieth.
small_edits_flow_during_a_large_transfer() {
    local patience=60s quiet during slowest took count
    small_edits quiet 60 >"$work/quiet" 2>/dev/null || fail "a small edit did not arrive"
    random_file "$work/larger" $((512 * MiB))
    settled 1
    mv "$work/larger" "$n1/larger"
    small_edits during "${transfer_seconds:-60}" "$n2/larger" "$n3/larger" >"$work/during" 2>"$work/took" || fail "$(cat "$work/took")"
    took=$(cat "$work/took")
    count=$(wc -l <"$work/during")
    quiet=$(sort -n "$work/quiet" | sed -n 20p)
    during=$(sort -n "$work/during" | sed -n "$(((count + 1) / 2))p")
    slowest=$(sort -n "$work/during" | tail -n 1)
    note "median small edit: $quiet us when idle, $during us during the $took us transfer; slowest: $slowest us"
    [ "$slowest" -lt $((took / 4)) ] || fail "the slowest of $count edits took $slowest us; the transfer took $took us"
    [ "$during" -lt $((took / 20)) ] || fail "the median of $count edits was $during us; the transfer took $took us"
    settled 1
    rm "$n1/larger" "$n1/quiet "* "$n1/during "*
    settled 1
}

# Kills each node in turn in the middle of a transfer from node 1. After the restart the transfer must resume: no node
# receives much more than the size of the file.
kill_each_node_during_a_large_transfer() {
    local patience=120s size=$((128 * MiB)) victim id received
    for victim in 1 2 3; do
        local -A before=()
        settled 1
        for id in 2 3; do before[$id]=$(status_of "$id" bytes_received); done
        random_file "$n1/interrupted" "$size"
        id=$((victim == 1 ? 2 : victim))
        wait_until 60 is_fetching "$id" "$((size / 8))" || fail "node $id was not seen fetching the file"
        [ "$victim" = 1 ] || before[$id]=$((before[$id] - $(status_of "$id" bytes_received)))
        stop_node "$victim" KILL
        [ ! -e "$n3/interrupted" ] || fail "the transfer ended before node $victim was killed"
        start_node "$victim"
        wait_until 30 is_ready "$victim"
        settled 1
        for id in 2 3; do
            received=$(($(status_of "$id" bytes_received) - before[$id]))
            note "node $victim was killed: node $id received $received bytes"
            # The counter of the killed node was read before it was killed, so some received bytes are missing.
            [ "$id" = "$victim" ] || [ "$received" -gt $((size / 4 * 3)) ] || fail "node $id received too few bytes"
            [ "$received" -lt $((size + size / 8)) ] || fail "node $id fetched too many bytes twice"
        done
        rm "$n1/interrupted"
        settled 1
    done
}
# is_fetching NODE BYTES: succeeds if the node has fetched at least BYTES, and not everything.
is_fetching() {
    local status
    status=$("$lockstep" status --verbose --admin "127.0.0.1:$(admin_port "$1")") || return 1
    missing=$(awk '$1 == "fetching_bytes" { print $2 }' <<<"$status")
    [ "$missing" -gt 0 ] && [ "$missing" -lt $((size - $2)) ]
}

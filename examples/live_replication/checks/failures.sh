# Checks of recovery from a killed leader, stopped nodes, a lost majority and a missing root directory.

editing_while_the_leader_is_killed() {
    local lead id began writer
    lead=$(leader)
    id=$(follower)
    mkdir "$(node_dir "$id")/through"
    settled "$id"
    perl -e '
        for my $i (1 .. 300) {
            open(my $f, ">", "$ARGV[0]/$i") or die;
            print $f $i;
            close $f or die;
            select(undef, undef, undef, 0.01);
        }' "$(node_dir "$id")/through" &
    writer=$!
    wait_until 20 test -e "$(node_dir "$lead")/through/20"
    began=$(milliseconds)
    stop_node "$lead" KILL
    wait_until 20 other_leader_than "$lead"
    note "electing a new leader took $(($(milliseconds) - began)) ms"
    wait "$writer"
    echo after >"$(node_dir "$id")/after_the_kill"
    barrier "$id"
    echo "$lead" >"$work/killed"
    identical "$id" "$((6 - lead - id))"
    expect "$(find "$(node_dir "$((6 - lead - id))")/through" -type f | wc -l)" = 300
}
other_leader_than() {
    local id found
    for id in "${nodes[@]}"; do
        [ "$id" != "$1" ] || continue
        found=$(status_of "$id" role)
        [ "$found" != leader ] || return 0
    done
    return 1
}

restart_of_the_killed_node() {
    local killed
    [ -e "$work/killed" ] || editing_while_the_leader_is_killed
    killed=$(cat "$work/killed")
    running_pid "$killed" >/dev/null || start_node "$killed"   # it is already running if the previous check failed
    wait_until 20 is_ready "$killed"
    settled "$killed" 1
    expect -e "$(node_dir "$killed")/after_the_kill"
}

edits_made_while_a_node_was_down() {
    mkdir "$n1/down"
    echo old >"$n1/down/changed_there"
    echo old >"$n1/down/changed_here"
    echo old >"$n1/down/removed_there"
    echo old >"$n1/down/renamed_there"
    settled 1
    stop_node 3
    echo new >"$n3/down/changed_there"
    echo added >"$n3/down/added_there"
    rm "$n3/down/removed_there"
    mv "$n3/down/renamed_there" "$n3/down/new_name"
    echo new >"$n1/down/changed_here"
    barrier 1
    start_node 3
    wait_until 20 is_ready 3
    settled 3 1
    expect "$(cat "$n1/down/changed_there")" = new
    expect "$(cat "$n3/down/changed_here")" = new
    expect "$(cat "$n2/down/added_there")" = added
    expect ! -e "$n2/down/removed_there"
    expect -e "$n1/down/new_name"
    no_conflicts
}

edits_made_while_there_was_no_majority() {
    stop_node 2
    stop_node 3
    echo alone >"$n1/no_majority"
    if barrier 1 300ms 2>/dev/null; then fail "a barrier passed without a majority"; fi
    start_node 2
    start_node 3
    wait_until 20 all_ready
    settled 1
    expect "$(cat "$n3/no_majority")" = alone
}

a_root_that_vanishes_deletes_nothing() {
    local files
    files=$(find "$n1" -path "$n1/.lockstep" -prune -o -type f -print | wc -l)
    mv "$n2" "$n2.away"
    wait_until 20 root_is_missing 2 || { mv "$n2.away" "$n2"; fail "status does not say that the root is missing"; }
    grep -q ' error: .*is missing' "$(log_file 2)" || { mv "$n2.away" "$n2"; fail "no error in the log"; }
    echo meanwhile >"$n1/meanwhile"
    wait_until 20 test -e "$n3/meanwhile" || { mv "$n2.away" "$n2"; fail "nodes 1 and 3 stopped syncing"; }
    [ "$(find "$n3" -path "$n3/.lockstep" -prune -o -type f -print | wc -l)" = $((files + 1)) ] ||
        { mv "$n2.away" "$n2"; fail "files were deleted on node 3"; }
    mv "$n2.away" "$n2"
    wait_until 20 is_ready 2
    settled 1 2
    [ "$(cat "$n2/meanwhile")" = meanwhile ]
    echo back >"$n2/back"
    settled 2
}
root_is_missing() { [ "$(status_of "$1" state)" = root_missing ]; }

# While a node is down, the others write so much that they remove log entries which it lacks.
a_node_away_is_caught_up_by_a_snapshot() {
    local id before sent
    for id in "${nodes[@]}"; do stop_node "$id" && start_node "$id" --log-size 1M; done
    wait_until 30 all_ready
    mkdir "$n1/kept"
    head -c 40960000 /dev/urandom | split -b 40960 -a 4 - "$n1/kept/file-"
    random_file "$n1/kept/large" $((32 * MiB))
    settled 1
    stop_node 3
    before=$(status_of 1 compactions)
    mkdir "$n1/new"
    head -c 8192000 /dev/urandom | split -b 8192 -a 4 - "$n1/new/file-"
    rm "$n1/kept/file-aaaa"
    cp "$n1/kept/large" "$n1/new/copy"
    mv "$n1/kept" "$n1/moved"
    barrier 1
    identical 1 2
    wait_until 30 log_was_cut_since 1 "$before" || fail "the log was not cut: $before compactions"
    echo edited while away >"$n3/moved while away"
    sent=$(bytes_sent)
    start_node 3 --log-size 1M
    wait_until 30 is_ready 3
    settled 1 3
    expect "$(status_of 3 installs)" = 1
    expect "$(cat "$n1/moved while away")" = "edited while away"
    sent=$(($(bytes_sent) - sent))
    [ "$sent" -lt $((16 * MiB)) ] || fail "$sent bytes were sent for 8 MiB of new data"
    note "$sent bytes were sent for 8 MiB of new data; node 3 already had the other 72 MiB"
    for id in "${nodes[@]}"; do stop_node "$id" && start_node "$id"; done
    wait_until 30 all_ready
    rm -r "$n1/new" "$n1/moved" "$n1/moved while away"
    settled 1
}
log_was_cut_since() { [ "$(status_of "$1" compactions)" -gt "$2" ]; }

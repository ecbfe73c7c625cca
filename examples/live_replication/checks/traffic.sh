# Checks that renames and attribute changes send no content, and that an idle cluster commits nothing.

renames_send_no_content() {
    local before after
    mkdir -p "$n1/moving/sub"
    head -c 2000000 /dev/urandom >"$n1/moving/large"
    head -c 1000000 /dev/urandom >"$n1/moving/sub/also"
    head -c 1000000 /dev/urandom >"$n1/alone"
    settled 1
    before=$(bytes_sent)
    mv "$n1/alone" "$n1/moved_alone"
    mv "$n1/moving" "$n1/moved"
    settled 1
    mv "$n2/moved/sub" "$n2/sub_moved_out"
    settled 2
    after=$(bytes_sent)
    expect -f "$n3/moved/large"
    expect -f "$n3/sub_moved_out/also"
    expect -f "$n2/moved_alone"
    expect ! -e "$n3/moving"
    [ $((after - before)) -lt 200000 ] || fail "$((after - before)) bytes were sent for renames"
}

a_renamed_directory_of_a_thousand_files_is_one_command() {
    local commands sent
    mkdir "$n1/before"
    head -c 4096000 /dev/urandom | split -b 4096 -a 4 - "$n1/before/file-"
    settled 1
    commands=$(status_of 1 commands)
    sent=$(bytes_sent)
    mv "$n1/before" "$n1/after"
    settled 1
    expect "$(find "$n3/after" -type f -size 4096c | wc -l)" = 1000
    expect ! -e "$n3/before"
    expect $(($(status_of 1 commands) - commands)) = 1
    sent=$(($(bytes_sent) - sent))
    [ "$sent" -lt 200000 ] || fail "$sent bytes were sent for a rename"
    rm -r "$n2/after"
    settled 2
}

chmod_and_touch_send_no_content() {
    local before sent after
    head -c 3000000 /dev/urandom >"$n1/heavy"
    chmod 600 "$n1/heavy"
    settled 1
    before=$(status_of 1 commit)
    sent=$(bytes_sent)
    chmod 640 "$n1/heavy"
    settled 1
    touch -d '2002-02-02 02:02:02' "$n1/heavy"
    settled 1
    expect "$(stat -c '%a %Y' "$n3/heavy")" = "$(stat -c '%a %Y' "$n1/heavy")"
    after=$(status_of 1 commit)
    [ $((after - before)) -le 2 ] || fail "$((after - before)) log entries were committed for a chmod and a touch"
    [ $(($(bytes_sent) - sent)) -lt 200000 ] || fail "the content was sent again"
}

an_idle_cluster_stays_still() {
    local before i
    barrier 1
    before=$(status_of 1 commit)
    for i in {1..10}; do pause 1; done
    [ "$(status_of 1 commit)" = "$before" ] || fail "the commit index went from $before to $(status_of 1 commit)"
}

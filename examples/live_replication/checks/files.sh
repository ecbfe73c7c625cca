# Checks that files, directories, links and attributes replicate, also when cp, tar or git writes them.

seed_create_append_second_file() {
    echo one >"$n1/seed.txt"
    settled 1
    expect "$(cat "$n3/seed.txt")" = one
    echo two >>"$n1/seed.txt"
    settled 1
    expect "$(cat "$n2/seed.txt")" = $'one\ntwo'
    echo second >"$n1/second.txt"
    settled 1
    expect "$(cat "$n3/second.txt")" = second
}

binary_empty_and_3_MiB_files() {
    head -c 65536 /dev/urandom >"$n1/binary"
    : >"$n1/empty"
    head -c 3145728 /dev/urandom >"$n1/three_mib"
    settled 1
    expect -f "$n3/empty"
    expect "$(stat -c %s "$n3/three_mib")" = 3145728
}

odd_names() {
    local long name
    long=$(printf 'x%.0s' {1..255})
    mkdir "$n2/odd"
    for name in $'new\nline' $'not\xffutf\xfe8' "$long" -leading ' two  spaces ' '*?[a]' '"quoted"' $'tab\t' \
        '\back' .hidden ...; do
        printf '%s' "$name" >"$n2/odd/$name"
    done
    mkdir "$n2/odd/"$'directory\n\xff'
    echo inside >"$n2/odd/"$'directory\n\xff'/"$long"
    settled 2
    for name in $'new\nline' $'not\xffutf\xfe8' "$long" -leading ' two  spaces '; do
        expect "$(cat "$n3/odd/$name")" = "$name"
    done
}

a_thousand_files_of_4_KiB() {
    mkdir "$n1/many"
    head -c 4096000 /dev/urandom | split -b 4096 -a 4 - "$n1/many/file-"
    settled 1
    expect "$(find "$n3/many" -type f -size 4096c | wc -l)" = 1000
}

empty_directories_and_links() {
    mkdir -p "$n3/tree/a/b/c/d" "$n3/tree/empty/deeper"
    ln -s a/b "$n3/tree/to_directory"
    ln -s nowhere/at/all "$n3/tree/dangling"
    ln -s / "$n3/tree/to_root"
    ln -s to_itself "$n3/tree/to_itself"
    echo leaf >"$n3/tree/a/b/c/leaf"
    settled 3
    expect -d "$n1/tree/empty/deeper"
    expect "$(readlink "$n1/tree/to_root")" = /
    expect -L "$n2/tree/to_itself"
}

deletes() {
    mkdir -p "$n1/doomed/below/deeper"
    touch "$n1/doomed/x" "$n1/doomed/below/y" "$n1/doomed.txt"
    settled 1
    rm -r "$n2/doomed" "$n2/doomed.txt"
    settled 2
    expect ! -e "$n1/doomed"
    expect ! -e "$n3/doomed.txt"
}

permissions_and_times() {
    mkdir -p "$n1/modes/private" "$n1/modes/read_only/sub"
    local mode
    for mode in 400 444 600 640 644 700 755 777; do
        echo "$mode" >"$n1/modes/$mode"
        chmod "$mode" "$n1/modes/$mode"
    done
    echo inside >"$n1/modes/read_only/inside"
    touch -d '2001-02-03 04:05:06.123456789' "$n1/modes/644" "$n1/modes/400"
    touch -d '1969-12-31 23:59:58.5 UTC' "$n1/modes/600"
    chmod 700 "$n1/modes/private"
    chmod 555 "$n1/modes/read_only"
    (umask 0; mkdir "$n1/modes/open"; echo open >"$n1/modes/open/file")
    settled 1
    expect "$(stat -c %a "$n3/modes/read_only")" = 555
    expect "$(stat -c %a "$n3/modes/open/file")" = 666
    expect "$(stat -c %y "$n2/modes/644")" = "$(stat -c %y "$n1/modes/644")"
    echo set-id >"$n1/modes/set_id"
    chmod 4755 "$n1/modes/set_id"
    barrier 1
    [ "$(stat -c %a "$n2/modes/set_id")" = 755 ] || fail "a set-id bit was replicated"
    rm "$n1/modes/set_id"
    chmod 755 "$n2/modes/read_only"
    settled 1 2
}

what_is_not_replicated_is_named() {
    mkfifo "$n1/a_fifo"
    barrier 1
    expect ! -e "$n2/a_fifo"
    [ "$(status_of 1 skipped_files)" = 1 ] || fail "skipped_files is $(status_of 1 skipped_files)"
    grep -q '^skipped .*a_fifo:' <<<"$("$lockstep" status --admin "127.0.0.1:$(admin_port 1)")"
    rm "$n1/a_fifo"
    settled 1
    [ "$(status_of 1 skipped_files)" = 0 ] || fail "skipped_files stays at $(status_of 1 skipped_files)"
}

cp_and_tar_into_the_directory() {
    cp -r "$top/include" "$n1/copied"
    tar -C "$top" -cf "$work/archive.tar" docs examples tests
    mkdir "$n2/unpacked"
    tar -C "$n2/unpacked" -xf "$work/archive.tar"
    settled 1 2
    diff -r "$top/include" "$n3/copied"
    diff -r "$top/docs" "$n1/unpacked/docs"
}

git_clone_and_fsck_on_another_node() {
    local git=(git -c user.name=demo -c user.email=demo@localhost -c init.defaultBranch=main -c core.autocrlf=false) i
    rm -rf "$work/source"
    "${git[@]}" init -q "$work/source"
    for i in 1 2 3; do
        cp -r "$top/include/lockstep/base" "$work/source/base$i"
        "${git[@]}" -C "$work/source" add .
        "${git[@]}" -C "$work/source" commit -q -m "commit $i"
    done
    "${git[@]}" clone -q "$work/source" "$n1/clone"
    settled 1
    git -C "$n3/clone" fsck --strict --full 2>&1
    [ -z "$(git -C "$n3/clone" status --porcelain)" ] || fail "the clone on node 3 is not clean"
    echo more >"$n3/clone/more"
    git -C "$n3/clone" add more
    "${git[@]}" -C "$n3/clone" commit -q -m more
    settled 3
    git -C "$n2/clone" fsck --strict --full 2>&1
    expect "$(git -C "$n2/clone" rev-parse HEAD)" = "$(git -C "$n3/clone" rev-parse HEAD)"
}

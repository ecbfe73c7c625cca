# Checks of concurrent edits, rapid saves, and reads during updates.

edits_on_each_node() {
    local id
    for id in 1 2 3; do echo "from $id" >"$(node_dir "$id")/from_$id"; done
    settled 1 2 3
    for id in 1 2 3; do echo "more from $id" >>"$(node_dir "$id")/from_$((id % 3 + 1))"; done
    settled 1 2 3
    expect "$(cat "$n1/from_1")" = $'from 1\nmore from 3'
    expect "$(cat "$n1/from_2")" = $'from 2\nmore from 1'
    no_conflicts
}

# While a node is stopped it cannot receive the other edit, so both edits start from the same version.
two_edits_at_once_both_survive() {
    local held other pid
    echo base >"$n1/both.txt"
    settled 1
    held=$(follower)
    other=$(follower "$held")
    pid=$(running_pid "$held")
    kill -STOP "$pid"
    echo "written on the one" >"$(node_dir "$other")/both.txt"
    barrier "$other" || { kill -CONT "$pid"; return 1; }
    echo "written on the other" >"$(node_dir "$held")/both.txt"
    kill -CONT "$pid"
    settled "$held" "$other"
    cat "$n1"/both*.txt | sort >"$work/both"
    diff "$work/both" <(printf 'written on the one\nwritten on the other\n')
    rm "$n1"/both*.txt
    settled 1
}

saving_twice_in_a_row_makes_no_conflict() {
    local i
    for i in {1..60}; do
        echo "draft $i" >"$n2/notes.txt"
        echo "save $i" >"$n2/notes.txt"
        [ $((i % 10)) -ne 0 ] || barrier 2
    done
    for i in {1..60}; do
        echo "save $i" >"$n2/.editor.tmp" && mv "$n2/.editor.tmp" "$n2/edited.txt"
        echo "again $i" >"$n2/.editor.tmp" && mv "$n2/.editor.tmp" "$n2/edited.txt"
        [ $((i % 10)) -ne 0 ] || barrier 2
    done
    settled 2
    no_conflicts
    expect "$(cat "$n1/notes.txt")" = "save 60"
    expect "$(cat "$n3/edited.txt")" = "again 60"
}

# Version N of the file is 400 lines that each hold N. The reader stops after the last version.
a_reader_never_sees_a_file_missing_or_partial() {
    local reader
    perl -e 'print "0\n" x 400' >"$n1/replaced"
    settled 1
    perl -e '
        my ($path, $give_up, %seen, $reads) = ($ARGV[0], time + 60);
        while (time < $give_up) {
            open(my $f, "<", $path) or do { print "missing: $!\n"; exit 1 };
            my @lines = <$f>;
            close $f;
            $reads++;
            if (@lines != 400 || grep { $_ ne $lines[0] } @lines) { printf "partial: %d lines\n", scalar @lines; exit 1 }
            $seen{$lines[0]} = 1;
            if ($lines[0] == 1000) { printf "%d reads, %d versions\n", $reads, scalar keys %seen; exit 0 }
        }
        print "the last version did not arrive\n";
        exit 1' "$n3/replaced" >"$work/reader" 2>&1 &
    reader=$!
    perl -e '
        for my $i (1 .. 1000) {
            open(my $f, ">", "$ARGV[0].new") or die;
            print $f "$i\n" x 400;
            close $f or die;
            rename("$ARGV[0].new", $ARGV[0]) or die;
            select(undef, undef, undef, 0.002);
        }' "$n1/replaced"
    wait "$reader" || fail "$(cat "$work/reader")"
    settled 1
    no_conflicts
}

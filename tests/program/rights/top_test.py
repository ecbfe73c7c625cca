"""The mode of the top directory is replicated, and no node writes into a top that is more open than the cluster's."""
import json
from pathlib import Path

from nodes import until
from rights.host import ann, main, root
from rights.several_servers import Servers, mode


class Top(Servers):
    def edits(self, name: str, line: str) -> None:
        root.does(f"cd {name}; {line}; lockstep barrier --all --readers")

    def test_a_newcomer_and_a_reader_follow_the_top(self) -> None:
        root.does("install -d -m 700 a; echo secret >a/diary")
        for name in "ab":
            self.serve(name, "", root)
        invitation = root.does("mkdir r; lockstep invite a --reader").split()[-1]
        self.start(root, f"r --state r.state --reader --join {invitation}")
        root.does("lockstep barrier r")
        self.assertEqual([mode(name) for name in "abr"], [0o700] * 3)
        for author, wanted in (("b", 0o1777), ("a", 0o750), ("b", 0o705), ("a", 0o700)):
            self.edits(author, f"chmod {wanted:05o} .")
            self.assertEqual([mode(name) for name in "abr"], [wanted] * 3)
        root.does("chmod 755 r")
        until("the reader's top is closed again", lambda: mode("r") == 0o700)

    def test_a_chmod_reaches_and_leaves_a_stopped_node(self) -> None:
        for name in "abc":
            self.serve(name, "", root)
        self.running["c"].stop()
        root.does("chmod 750 a; lockstep barrier a")
        self.serve("c", "", root)
        self.assertEqual(mode("c"), 0o750)
        self.running["c"].kill()
        root.does("chmod 700 c")
        self.serve("c", "", root)
        self.assertEqual([mode(name) for name in "abc"], [0o700] * 3)

    def test_a_join_neither_opens_a_private_top_nor_closes_the_others(self) -> None:
        root.does("install -d -m 700 b; install -d -m 777 c")
        for name in "abc":
            self.serve(name, "", root)
        self.assertEqual([mode(name) for name in "abc"], [0o755, 0o700, 0o755])

    def test_a_private_top_closes_no_other_after_its_record_was_removed(self) -> None:
        root.does("install -d -m 700 b")
        for name in "ab":
            self.serve(name, "", root)
        root.does("rm -r b/.lockstep")
        until("the node has its record again", Path("b/.lockstep/top").exists)
        self.running["b"].stop()
        self.serve("b", "", root)
        self.assertEqual([mode(name) for name in "ab"], [0o755, 0o700])

    def test_the_mode_arrives_in_a_snapshot(self) -> None:
        self.serve("a", "--log-size 1M", root)
        self.edits("a", "chmod 700 .; for n in $(seq 80); do head -c 60000 /dev/urandom >f$n; done")
        until("the log is cut", Path("a.state/snapshot").exists)
        self.serve("b", "", root)
        self.assertEqual(mode("b"), 0o700)

    def test_a_teams_top_arrives_closed_and_can_be_set_up_on_each_node(self) -> None:
        root.does("install -d -g team -m 2770 a")
        for name in "ab":
            self.serve(name, "", root)
        self.assertEqual([mode(name) for name in "ab"], [0o770, 0o700])
        self.edits("b", "chmod 2770 .")
        self.edits("b", "chgrp team .")
        self.assertEqual([mode(name) for name in "ab"], [0o770, 0o770])
        self.edits("a", "chmod 2750 .")
        self.assertEqual([mode(name) for name in "ab"], [0o750, 0o750])

    def test_a_node_that_cannot_close_its_top_writes_nothing(self) -> None:
        root.does(f"install -d -m 700 a; echo secret >a/diary; install -d -m 1777 b; install -d -o {ann.id} b.state")
        self.serve("a", "", root)
        self.start(ann, f"b --state b.state {self.listen()} {self.join('a')}")

        def obstacle() -> str:
            return str(json.loads(root.tries("lockstep status --json b.state").stdout)["waiting_for"])

        until("the node tells why it waits", lambda: "`chmod g-rwx,o-rwx " in obstacle())
        self.assertEqual([path.name for path in Path("b").iterdir()], [".lockstep"])
        root.does(f"chown {ann.id} b")
        ann.does("lockstep barrier b")
        self.assertEqual((mode("a"), mode("b"), Path("b/diary").read_text()), (0o700, 0o700, "secret\n"))


main()

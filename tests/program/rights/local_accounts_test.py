"""A node without --owners narrows the mode of a path whose group or ACL a user has chosen, and keeps its own file."""
import json
from pathlib import Path

from rights.host import ann, main, root
from rights.several_servers import Servers, mode, rights

CLOSED = {"by_group": "chgrp team {0}; chmod 640 {0}", "by_acl": f"setfacl -m u:{ann.id}:- {{0}}"}


class LocalAccounts(Servers):
    def setUp(self) -> None:
        super().setUp()
        for name in "ab":
            self.serve(name, "", root)

    def edits(self, name: str, line: str) -> None:
        root.does(f"cd {name}; {line}; lockstep barrier --all")

    def index(self) -> int:
        return int(json.loads(root.does("lockstep status --json a"))["commit"])

    def test_new_paths_arrive_narrowed(self) -> None:
        root.does("mkdir -p new/d; cd new; echo 1 >menu; chmod 640 menu; chgrp team d; chmod 2775 d")
        for name, line in CLOSED.items():
            root.does(f"cd new; echo 1 >{name}; head -c 2M /dev/urandom >{name}.large; {line.format(name + '*')}")
        self.edits("a", "mv ../new .")
        arrived = {path.name: mode(path) for path in Path("b/new").iterdir()}
        closed = {name + ending: 0o600 for name in CLOSED for ending in ("", ".large")}
        self.assertEqual(arrived, {"menu": 0o640, "d": 0o755, **closed})

    def test_a_later_chgrp_or_setfacl_narrows_also_while_the_node_is_stopped(self) -> None:
        self.edits("a", "for n in 1 2; do mkdir -m 750 d$n; echo 1 >f$n; chmod 640 f$n; echo 1 >g$n; done")
        self.edits("a", f"chgrp team d1 f1; setfacl -m u:{ann.id}:- g1")
        self.running["a"].stop()
        root.does(f"cd a; chgrp team d2 f2; setfacl -m u:{ann.id}:- g2")
        self.serve("a", "", root)
        self.assertEqual([mode(path) for path in sorted(Path("b").glob("[dfg]?"))], [0o700] * 2 + [0o600] * 4)
        self.edits("a", "chgrp root d1 f1; setfacl -b g1")
        self.assertEqual([mode(f"b/{name}1") for name in "dfg"], [0o750, 0o640, 0o644])

    def test_a_chgrp_counts_together_with_a_move(self) -> None:
        self.edits("a", "mkdir -m 750 d; echo 1 >f; chmod 640 f")
        self.running["a"].stop()
        root.does("cd a; chgrp team d f; mv d e; mv f g")
        self.serve("a", "", root)
        self.assertEqual((mode("b/e"), mode("b/g")), (0o700, 0o600))

    def test_the_authors_file_outlasts_restarts_and_edits_of_other_nodes(self) -> None:
        for name, line in CLOSED.items():
            self.edits("a", f"echo 1 >{name}; {line.format(name)}")
        before = rights("a")
        for edit in ("echo 2 | tee -a by_*", "sed -i s/1/3/ by_*", "touch by_*", "chmod u+x by_*", "chmod u-x by_*"):
            self.running["a"].kill()
            self.serve("a", "", root)
            self.edits("b", edit)
        self.assertEqual(rights("a"), before)
        self.assertEqual({mode(f"b/{name}") for name in CLOSED}, {0o600})

    def test_the_authors_file_outlasts_a_move_to_another_disk(self) -> None:
        self.edits("a", "mkdir disk")
        self.mount("mount -t tmpfs -o mode=755 none", "a/disk")
        self.edits("a", "mkdir -m 770 d; echo 1 >d/f; chmod 660 d/f; chgrp -R team d")
        before = rights("a/d")
        self.edits("b", "mv d disk")
        self.assertEqual((mode("a/disk/d"), rights("a/disk/d")), (0o770, before))

    def test_a_chmod_of_another_node_reaches_the_authors_file(self) -> None:
        self.edits("a", "echo 1 >f; chgrp team f; chmod 660 f")
        for wanted in (0o640, 0o600):
            self.edits("b", f"chmod {wanted:o} f")
            self.edits("a", "echo 2 >>f")
            self.assertEqual((mode("a/f"), mode("b/f")), (wanted, wanted))

    def test_inherited_groups_and_acls_narrow_nothing(self) -> None:
        self.edits("a", "mkdir share")
        for name in "ab":
            self.edits(name, "chgrp team share; chmod 2770 share; setfacl -m d:g:team:rwx share")
        self.edits("a", "cd share; mkdir -m 770 d; touch f own bare; chmod 660 *; chmod u+x d; chgrp root own")
        self.edits("a", "setfacl -b share/bare")
        self.assertEqual([mode(f"b/share/{name}") for name in ("f", "own", "bare")], [0o660, 0o600, 0o600])
        self.assertEqual((mode("a/share"), mode("b/share")), (0o770, 0o770))

    def test_owners_that_are_turned_on_bring_the_whole_mode(self) -> None:
        self.edits("a", "mkdir -m 750 d; echo 1 >d/f; chmod 640 d/f; chgrp -R team d")
        for name in "ab":
            self.running[name].stop()
            self.serve(name, "--owners numbers", root)
        self.spreads("a")
        self.assertEqual((mode("b/d"), mode("b/d/f")), (0o750, 0o640))

    def test_a_file_that_leaves_a_directory_with_its_group_is_narrowed(self) -> None:
        self.edits("a", "mkdir board; chgrp team board; chmod 2770 board; echo secret >board/f; chmod 640 board/f")
        self.edits("a", "mv board/f moved")
        self.assertEqual((mode("a/moved"), mode("b/moved")), (0o640, 0o600))

    def test_a_restore_opens_nothing_to_an_inherited_group(self) -> None:
        self.edits("a", "mkdir share; chgrp team share; chmod g+s share; mkdir -m 770 share/d; chgrp lockstep share/d")
        self.edits("a", "echo secret >share/d/f")
        self.edits("a", "rm -r share/d; lockstep restore share/d")
        for name in "ab":
            ann.is_refused(f"cat {name}/share/d/f", "denied")

    def test_a_restore_opens_nothing_to_a_group_that_came_later(self) -> None:
        self.edits("a", "echo secret >f; chmod 640 f")
        before = self.index()
        self.edits("a", "echo public >f; chgrp team f")
        self.edits("a", f"lockstep restore f --at {before}")
        self.assertEqual(Path("b/f").read_text(), "secret\n")
        ann.is_refused("cat a/f", "denied")


main()

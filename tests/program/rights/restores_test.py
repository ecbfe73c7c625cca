"""A restore lets nobody in whom the old version shut out, and a missing account costs only that account its access."""
import json
import os
from pathlib import Path

from rights.host import SERVICE_ID, TEAM_ID, User, admin, ann, main, root
from rights.several_servers import Servers, rights

BOARD_ID, BOB_ID = 62004, 62005
director = User(admin.id, TEAM_ID, SERVICE_ID, BOARD_ID)
ACCOUNTS = {"root": 0, "lockstep": SERVICE_ID, "team": TEAM_ID, "ann": ann.id, "admin": admin.id, "board": BOARD_ID}


def set_accounts(**more: int) -> None:
    accounts = (ACCOUNTS | more).items()
    Path("passwd").write_text("".join(f"{name}:*:{n}:{n}::/:/bin/sh\n" for name, n in accounts))
    Path("group").write_text("".join(f"{name}:x:{n}:\n" for name, n in accounts))


def index() -> int:
    return int(json.loads(root.does("lockstep barrier a; lockstep status --json a"))["applied"])


class Restores(Servers):
    """The team may write in `share`, but only the board in `share/private`. Ann is not on the board."""

    def setUp(self) -> None:
        super().setUp()
        set_accounts(bob=BOB_ID)
        for name in ("passwd", "group"):
            self.mount(f"mount --bind {name}", f"/etc/{name}")
        root.does(
            """install -d a; cd a; install -d -g team -m 2770 share; install -d -g board -m 2770 share/private
            echo secret >share/private/pay; chmod 660 share/private/pay; setfacl -m d:g:team:rwx share"""
        )
        self.start_unit("a", "--owners names")
        self.fixed["a"] = ""
        self.serve("b", "--owners names")

    def keeps_from_ann(self, path: str) -> None:
        root.does("lockstep barrier a; lockstep barrier b")
        for name in "ab":
            self.assertEqual(Path(name, path).read_text(), "secret\n")
            ann.is_refused(f"cat {name}/{path}", "denied")

    def test_a_member_of_the_group_restores_group_and_acl(self) -> None:
        self.spreads("a", "setfacl -m u:bob:r share/private/pay")
        before = {path: value[1:] for path, value in rights("a").items()}
        director.does("cd a; rm -r share/private; lockstep restore share/private")
        self.keeps_from_ann("share/private/pay")
        self.assertEqual({path: value[1:] for path, value in rights("b").items()}, before)

    def test_an_outsider_of_the_group_restores_a_private_path(self) -> None:
        root.does("rm -r a/share/private")
        done = admin.tries("cd a; lockstep restore share/private")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("share/private and 1 more get narrower rights, because you cannot set", done.stderr)
        self.keeps_from_ann("share/private/pay")

    def test_an_older_version_gets_its_own_group(self) -> None:
        self.spreads("a", "echo secret >share/note; setfacl -b share/note; chgrp board share/note; chmod 640 share/note")
        closed = index()
        for user in (director, admin):
            self.spreads("a", "echo public >share/note; chgrp team share/note; chmod 660 share/note")
            user.does(f"cd a; lockstep restore share/note --at {closed}")
            self.keeps_from_ann("share/note")

    def test_an_acl_that_shuts_out_a_user_comes_back(self) -> None:
        self.spreads("a", "echo secret >share/note; setfacl -m u:ann:- share/note")
        admin.does("cd a; rm share/note; lockstep restore share/note")
        self.keeps_from_ann("share/note")

    def test_a_file_stays_closed_below_a_directory_that_was_opened(self) -> None:
        self.spreads("a", "chmod 664 share/private/pay")
        self.spreads("a", "rm share/private/pay")
        self.spreads("a", "chmod 2775 share/private")
        self.assertIn("more open than it was", root.tries("cd a; lockstep restore share/private/pay").stderr)
        self.keeps_from_ann("share/private/pay")
        director.does("cat b/share/private/pay")

    def test_a_copy_in_the_teams_directory_stays_closed(self) -> None:
        root.does("setfacl -m d:g:team:rwx shared")
        at = index()
        for number, user in enumerate((root, director, admin)):
            user.does(f"lockstep -C a restore share/private --at {at} --to $PWD/shared/{number}")
            user.does(f"grep secret shared/{number}/share/private/pay")
            ann.is_refused(f"cat shared/{number}/share/private/pay", "denied")

    def test_a_node_without_owners_opens_nothing_on_the_servers(self) -> None:
        self.serve("laptop", "")
        root.does("cd laptop; rm -r share/private; lockstep restore share/private")
        self.keeps_from_ann("share/private/pay")

    def test_a_node_without_owners_leaves_a_file_that_has_another_group(self) -> None:
        self.serve("laptop", "")
        self.spreads("a", "echo secret >share/note; setfacl -b share/note; chgrp board share/note; chmod 640 share/note")
        closed = index()
        self.spreads("a", "echo public >share/note; chgrp team share/note")
        done = root.tries(f"cd laptop; lockstep restore share/note --at {closed}")
        self.assertEqual(done.returncode, 1)
        self.assertIn("restore it on a node with --owners", done.stderr)
        self.assertEqual(Path("laptop/share/note").read_text(), "public\n")

    def test_the_files_of_a_removed_account_come_back(self) -> None:
        self.spreads("a", "mkdir bob; echo secret >bob/will; chown -R bob:bob bob; chmod 750 bob; chmod 640 bob/will")
        before = rights("a")
        set_accounts()
        self.spreads("a", "rm -r bob")
        for more, top in (("--to $PWD/saved", "saved"), ("", "a")):
            done = root.tries(f"lockstep -C a restore bob {more}")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("this machine lacks user bob, group bob", done.stderr)
            found = os.stat(f"{top}/bob/will")
            self.assertEqual(found.st_mode & 0o777, 0o600)
            self.assertNotIn(found.st_uid, (0, BOB_ID))
        self.keeps_from_ann("bob/will")

        set_accounts(bob=BOB_ID)
        root.does("lockstep barrier a; lockstep barrier b")
        self.assertEqual(rights("b"), before)


main()

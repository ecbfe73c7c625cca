"""Nodes whose directory service forgets an account or hangs, and accounts that are made on each server."""
import copy
import os
from pathlib import Path

from nodes import PATIENCE_S, until
from rights.host import main, root, service
from rights.several_servers import Servers

CAROL_ON_A, CAROL_ON_B = 63100, 63200


def user_of(path: str) -> int | None:
    return os.lstat(path).st_uid if os.path.lexists(path) else None


def set_users(node: str, **users: int) -> None:
    Path(f"{node}.passwd").write_text("".join(f"{name}:x:{number}:0::/:/bin/sh\n" for name, number in users.items()))


class Lookups(Servers):
    def serve_with_users(self, name: str, owners: str = "names") -> None:
        """The node has its own /etc/passwd, which set_users() changes."""
        Path(f"{name}.passwd").touch()
        user = copy.copy(service)
        bind = f'mount --bind {name}.passwd /etc/passwd; exec "$@"'
        user.prefix = ["unshare", "--mount", "sh", "-ec", bind, "sh", *service.prefix]
        self.serve(name, f"--owners {owners}", user)

    def serve_both(self, owners_of_a: str = "names") -> None:
        self.serve_with_users("a", owners_of_a)
        self.serve_with_users("b")

    def let_lookups_hang(self, name: str) -> None:
        root.does(f"mkfifo -m 644 silent; {self.inside(name)} mount --bind $PWD/silent /etc/passwd")

    def let_lookups_answer(self, name: str) -> None:
        root.does(f"{self.inside(name)} umount --lazy /etc/passwd")
        os.close(os.open("silent", os.O_RDWR))

    def inside(self, name: str) -> str:
        return f"nsenter --mount --target {self.running[name].pid}"

    def test_the_author_sends_a_late_name_after_a_restart(self) -> None:
        set_users("b", carol=CAROL_ON_B)
        self.serve_both()
        root.does("echo 1 >b/old; lockstep barrier b")
        root.does(f"cd a; mkdir d; echo 1 >d/f; ln -s f d/link; chown -hR {CAROL_ON_A} d old")
        root.does(f"setfacl -m u:{CAROL_ON_A}:r a/d/f; lockstep barrier a; chmod 600 b/old; lockstep barrier b")
        self.running["a"].stop()
        set_users("a", carol=CAROL_ON_A)
        self.serve_with_users("a")
        self.assertEqual({user_of(f"b/{path}") for path in ("old", "d", "d/f", "d/link")}, {CAROL_ON_B})
        self.assertIn(f"user:{CAROL_ON_B}:r", root.does("getfacl -n b/d/f"))
        self.assertEqual(os.stat("b/old").st_mode & 0o777, 0o600)

    def test_a_conflict_copy_gets_the_late_name_too(self) -> None:
        set_users("a", carol=CAROL_ON_A)
        self.serve_both()
        root.does("echo 1 >a/f; lockstep barrier a; lockstep barrier b")
        self.running["b"].stop()
        root.does(f"echo 2 >b/f; chown {CAROL_ON_B} b/f; echo 3 >a/f; lockstep barrier a")
        self.serve_with_users("b")
        (lost,) = Path("b").glob("f.conflict-*")
        set_users("b", carol=CAROL_ON_B)
        until("the copy has its owner", lambda: user_of(f"a/{lost.name}") == CAROL_ON_A)

    def test_another_node_gives_no_name_to_a_bare_number(self) -> None:
        set_users("a", eve=CAROL_ON_B)
        self.serve_both()
        root.does(f"install -o {CAROL_ON_A} /dev/null a/f; lockstep barrier a")
        set_users("b", eve=CAROL_ON_A)
        root.does("echo 1 >>b/f; lockstep barrier b; lockstep barrier b")
        self.assertEqual(user_of("a/f"), CAROL_ON_A)

    def test_only_the_paths_of_an_account_wait_for_its_lookup(self) -> None:
        set_users("a", carol=CAROL_ON_A, dave=CAROL_ON_A + 1)
        set_users("b", carol=CAROL_ON_B, dave=CAROL_ON_B + 1)
        self.serve_both()
        self.let_lookups_hang("a")
        root.does(f"install -o {CAROL_ON_A} /dev/null f; install -o {CAROL_ON_B + 1} /dev/null g; mv f a; mv g b")
        root.does("echo 1 >a/outward; echo 1 >b/inward")
        until("root's files arrive", lambda: user_of("a/inward") == user_of("b/outward") == 0)
        self.assertIn(f"f: it waits for the directory service, which has not answered for user {CAROL_ON_A}",
                      root.tries("lockstep barrier a").stderr)
        until("status names the user", lambda: "(user dave)" in root.tries("lockstep status a").stdout)
        self.assertIn(f"user {CAROL_ON_A}", root.tries("lockstep status a").stdout)
        self.assertEqual((user_of("b/f"), user_of("a/g")), (None, None))
        self.let_lookups_answer("a")
        until("the waiting files arrive", lambda: (user_of("b/f"), user_of("a/g")) == (CAROL_ON_B, CAROL_ON_A + 1))

    def test_numbers_wait_for_no_name_and_the_node_stops_during_a_hang(self) -> None:
        self.serve_both("numbers")
        self.let_lookups_hang("a")
        root.does(f"install -o {CAROL_ON_A} /dev/null a/f; lockstep barrier a")
        self.assertEqual(user_of("b/f"), CAROL_ON_A)
        self.running["a"].terminate()
        self.assertEqual(self.running["a"].wait(PATIENCE_S), 0)

    def test_a_home_that_each_server_makes_is_one_directory(self) -> None:
        set_users("a", carol=CAROL_ON_A)
        set_users("b", carol=CAROL_ON_B)
        self.serve_both()
        root.does("mkdir -m 700 a/carol b/carol; echo 1 >a/carol/.profile; echo 1 >b/carol/.profile")
        root.does(f"chown -R {CAROL_ON_A} a/carol; sleep 0.3; chown -R {CAROL_ON_B} b/carol")
        root.does("lockstep barrier a; lockstep barrier b")
        self.assertEqual(root.does("ls a; ls -A a/carol"), "carol\n.profile\n")

    def test_a_move_into_a_new_private_directory_stays_a_move(self) -> None:
        self.serve_both()
        root.does("mkdir a/d; echo 1 >a/d/f; lockstep barrier a")
        inode = os.stat("b/d/f").st_ino
        root.does("mkdir -m 700 a/private; sleep 0.1; mv a/d a/private")
        until("the move arrives", lambda: os.path.exists("b/private/d/f"))
        self.assertEqual(os.stat("b/private/d/f").st_ino, inode)


main()

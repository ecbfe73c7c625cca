"""What a member of --user-group can do, and what not: "Barriers and locks for users" in docs/operating/service.md."""
import contextlib
import os
import socket
from collections.abc import Iterator
from pathlib import Path

from nodes import PATIENCE_S, until
from rights.host import SERVICE_ID, TEAM_ID, Host, User, admin, ann, main, root

bob = User(62004, TEAM_ID)
stranger = User(62005)
OPTION = "--user-group team"
SOCKET = "shared/.lockstep/user.sock"


@contextlib.contextmanager
def acting_as(user: User, group: int) -> Iterator[None]:
    os.setegid(group)
    os.seteuid(user.id)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


class Members(Host):
    def send(self, user: User, target: str, group: int = TEAM_ID) -> socket.socket:
        connection = self.enterContext(socket.socket(socket.AF_UNIX))
        with acting_as(user, group):
            connection.connect(SOCKET)
        connection.settimeout(PATIENCE_S)
        if target:
            connection.sendall(f"POST {target} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        return connection

    def status(self, user: User, target: str, group: int = TEAM_ID) -> int:
        return int(self.send(user, target, group).recv(12).split()[1])

    def test_members_run_barrier_and_lock_and_nothing_else(self) -> None:
        root.does("setfacl -m d:g::r,d:u:62005:rwx shared; install -d -m 700 home0")
        for start in (
            lambda: self.start_unit("shared", OPTION),
            lambda: self.start(root, f"shared {OPTION}"),
            lambda: self.start(root, f"shared --id 1 {self.listen()} --admin-group lockstep {OPTION}"),
        ):
            node = start()
            ann.does("lockstep barrier shared; cd shared; lockstep lock --path mine job -- sh -c 'echo x >>mine'")
            for command in ("status", "log", "cat mine", "invite", "page", "accept-removals", "unlock job --gone 1"):
                ann.is_refused(f"lockstep -C shared {command}", "may run only `barrier` and `lock`")
            for target in ("/status", "/unlock?name=job&fence=1", "/replaced?name=x", "/file?path=mine", "/invite"):
                self.assertEqual(self.status(ann, target), 403)
            stranger.is_refused("lockstep barrier shared", "member of its --user-group")
            stranger.is_refused("lockstep lock -C shared job -- true", "member of its --user-group", 75)
            for path in root.does("find shared/.lockstep -mindepth 1 ! -type s ! -name .gitignore").split():
                self.assertNotEqual(ann.tries(f"test -r {path} -o -w {path}").returncode, 0, path)
            if "--admin-group" in " ".join(node.args):
                admin.does("lockstep status shared")
            node.stop()
            ann.is_refused("lockstep barrier shared --timeout 0", "no node is running")
            root.does("lockstep leave shared")

    def test_the_node_of_an_ordinary_user_serves_one_of_its_groups(self) -> None:
        node = self.start(ann, f"anns {OPTION}")
        bob.does("lockstep lock --path anns/report job -- lockstep barrier --path anns/report")
        bob.is_refused("lockstep status anns", "may run only `barrier` and `lock`")
        node.stop()
        node = self.start(ann, "anns --user-group lockstep")
        ann.does("lockstep barrier anns")
        self.assertIn("--user-group: cannot give that group a socket", node.said())
        admin.is_refused("lockstep barrier anns", "permission denied")

    def test_the_socket_follows_the_option_and_outlasts_careless_commands(self) -> None:
        self.start_unit("shared", OPTION).kill()
        node = self.start_unit("shared", OPTION)
        for command in ("true", "rm -r shared/.lockstep", "chown -R 0:0 shared", "chmod -R go-rwx shared/.lockstep"):
            root.does(command)
            until(f"it works after {command}", lambda: ann.tries("lockstep barrier shared --timeout 1").returncode == 0)
        root.does(f"chmod 666 {SOCKET}")
        self.assertEqual(self.status(stranger, "/barrier", stranger.id), 403)
        node.kill()
        self.start_unit("shared")
        ann.is_refused("lockstep barrier shared", "permission denied")
        self.assertFalse(os.path.exists(SOCKET))

    def test_groups_that_are_unknown_at_the_start_are_served_once_they_are_known(self) -> None:
        groups = Path("group")
        groups.write_text("root:x:0:\n")
        self.mount("mount --bind group", "/etc/group")
        node = self.start_unit("shared", OPTION)
        for option in ("--admin-group lockstep", OPTION):
            self.assertIn(f"{option}: there is no such group", node.said())
            self.assertIn(f"{option}: there is no such group", root.does("lockstep status shared"))
        self.assertNotEqual(ann.tries("lockstep barrier shared --timeout 0").returncode, 0)
        self.assertNotEqual(admin.tries("lockstep status shared").returncode, 0)
        groups.write_text(f"lockstep:x:{SERVICE_ID}:\nteam:x:{TEAM_ID}:\n")
        until("the team is served", lambda: ann.tries("lockstep barrier shared --timeout 1").returncode == 0)
        until("the admins are served", lambda: admin.tries("lockstep status shared").returncode == 0)
        self.assertNotIn("no such group", root.does("lockstep status shared"))

    def test_a_group_may_be_a_number_without_a_name(self) -> None:
        root.does("install -d -m 700 home0")
        self.start(root, f"shared --id 1 {self.listen()} --user-group 62100 --admin-group 62101")
        User(62006, 62100).does("lockstep barrier shared")
        User(62007, 62101).does("lockstep status shared")
        for wrong in ("''", "-1", "4294967295"):
            root.is_refused(f"lockstep run anns --user-group={wrong}", "--user-group", 2)

    def test_answers_name_no_path(self) -> None:
        root.does("mkdir other; install -d -m 700 shared/private")
        self.start_unit("shared", OPTION)
        self.start_unit("other", f"{OPTION} {self.join('shared')}")
        self.catch_up("other")
        root.does("mkfifo other/private/secret; lockstep barrier other")
        root.does("echo x >shared/private/secret")
        root.is_refused("lockstep barrier --all shared", "private/secret", 3)
        locks = [("-C other lock job -- true", 75), ("-C shared lock job -- true", 0)]
        for line, status in [("barrier shared", 3), *locks]:
            done = ann.tries(f"lockstep {line}")
            self.assertEqual(done.returncode, status, done)
            self.assertEqual("An admin sees more" in done.stderr, status != 0, done)
            self.assertNotIn("secret", done.stderr)
        root.does("install -d -m 777 shared/open")
        done = ann.tries("lockstep -C shared lock job -- touch shared/open/edit")
        self.assertEqual(done.returncode, 0, done)
        self.assertIn("An admin sees more", done.stderr)  # from the barrier that follows an edit
        self.assertNotIn("secret", done.stderr)
        ann.does("lockstep lock --path other/mine job -- lockstep barrier --path other/mine")

    def test_one_member_cannot_use_up_the_node(self) -> None:
        root.does("mkdir other")
        self.start_unit("shared", OPTION)
        root.does("lockstep lock -C shared first -- true")
        for number in range(64):
            holder = self.send(ann, f"/lock?name={number}&ttl_ms=600000")
            answer = holder.makefile()
            next(line for line in answer if line.startswith("granted"))
            holder.shutdown(socket.SHUT_RDWR)  # the lock stays until it expires
        ann.is_refused("lockstep lock -C shared job -- true", "this user has 64 locks", 75)
        early = self.send(bob, "")
        for _ in range(300):
            self.send(ann, "")
        bob.does("lockstep lock -C shared job -- true")
        early.sendall(b"POST /barrier HTTP/1.1\r\nHost: localhost\r\n\r\n")
        self.assertEqual(early.recv(12), b"HTTP/1.1 200")

        other = self.start_unit("other", self.join("shared"))
        root.does("lockstep barrier other")
        other.stop()
        for _ in range(64):
            self.send(ann, "/barrier?all=true&timeout_ms=600000")
        self.assertEqual(self.status(ann, "/barrier"), 503)
        self.assertEqual(self.status(bob, "/barrier?all=true&timeout_ms=0"), 504)


main()

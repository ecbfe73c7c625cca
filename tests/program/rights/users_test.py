"""Tests the promises of docs/operating/security.md and docs/operating/service.md about the users of one machine."""
import json
import os
import re
from pathlib import Path

from nodes import request, until
from rights.host import SOURCE, TEAM_ID, Host, admin, ann, main, root

FOREIGN_LINK = "link that another user could have placed"


def is_repaired() -> bool:
    return root.tries("test -O shared/.lockstep -a -O shared/.lockstep/marker").returncode == 0


class OwnFiles(Host):
    def test_root_does_not_run_a_users_state(self) -> None:
        for options in ("", f"--id 1 {self.listen()}"):
            self.start(ann, f"anns {options}").stop()
            root.is_refused(f"lockstep run anns {options}", "belongs to" if options else f"user {ann.id}", 3)
            root.does("lockstep leave anns")
            self.assertEqual(root.does(f"find anns home{ann.id} -user 0"), "")
        root.is_refused(f"env XDG_STATE_HOME=$PWD/home{ann.id} lockstep run shared", "another user", 3)
        self.start_unit("anns")

    def test_a_state_with_a_users_file_or_behind_her_link_is_refused(self) -> None:
        self.start(root, "shared --state state").stop()
        ann.does("ln -s .. anns/up")
        root.is_refused("lockstep run shared --state anns/up/state", FOREIGN_LINK, 3)
        root.does(f"chown {ann.id} state/wal/*")
        root.is_refused("lockstep run shared", "state/wal/", 3)

    def test_wide_permissions_are_narrowed(self) -> None:
        self.start(root, "shared --state state").stop()
        token = root.does("touch state/notes; chmod -R a+rwX state shared; cat state/token")
        self.assertIn("narrowed the permissions", self.start(root, "shared").said())
        self.assertEqual(root.does("find state -perm /077"), "state/notes\n")
        self.assertNotEqual(root.does("cat state/token"), token)
        root.does("chmod 777 shared/.lockstep")
        until("it is private again", lambda: os.stat("shared/.lockstep").st_mode & 0o77 == 0)

    def test_a_file_system_without_owners_gets_a_warning(self) -> None:
        self.mount(f"bindfs --force-user={ann.id} --perms=a+rwX --chmod-ignore anns", "shared")
        for options in (f"--id 1 {self.listen()}", ""):
            node = self.start(root, f"shared {options}")
            self.assertIn("cannot set its owner or permissions", node.said())
            root.does("cd shared; echo x >file; lockstep barrier; rm file; lockstep restore file")
            node.stop()
            root.does("lockstep leave shared")

    def test_a_running_node_takes_back_its_control_directory(self) -> None:
        self.start(root, "shared")
        root.does("echo x >shared/file; lockstep barrier shared")
        for number, make in enumerate(("touch", "ln -s ../anns", "mkdir -p .lockstep/staging")):
            ann.does(f"cd shared; mv .lockstep old{number}; {make} .lockstep || test -d .lockstep")
            until("it is repaired", is_repaired)
        root.does(f"chown -R {ann.id} shared")
        until("it is repaired", is_repaired)
        self.assertIn("holds 1 file\n", root.does("cd shared; lockstep barrier; lockstep status"))
        self.assertEqual(os.listdir("anns"), [])

    def test_a_node_waits_while_its_state_is_a_users(self) -> None:
        node = self.start(root, f"shared --id 1 {self.listen()}")
        root.does(f"lockstep barrier shared; chown -R {ann.id} shared; touch shared/file")
        until("it names the cause", lambda: ".lockstep belongs to another user" in node.said())
        self.assertIn("file", root.does("cd shared; chown -R 0 .lockstep; lockstep barrier; lockstep log"))

    def test_a_stopped_node_is_not_mistaken_for_a_users(self) -> None:
        self.start(ann, "anns")
        for start in (lambda: self.start(root, "shared"), lambda: self.start_unit("shared")):
            start().stop()
            ann.does("mv shared/.lockstep shared/old$$; cp -a anns/.lockstep shared")
            ann.does("cd home$(id -u)/lockstep/*; echo $OLDPWD/shared >directory")
            root.is_refused("lockstep invite shared", "no node is running")
            start().stop()
            self.assertNotEqual(os.stat("shared/.lockstep").st_uid, ann.id)
            root.does("lockstep leave shared")


class Commands(Host):
    def test_leave_touches_nothing_that_a_user_points_to(self) -> None:
        self.start(root, "shared --state state").stop()
        ann.does("ln -s ../state anns/.lockstep")
        root.is_refused("lockstep leave anns", "not the directory of a node")
        ann.does("mv shared/.lockstep shared/old; cd anns; rm .lockstep; mkdir .lockstep")
        ann.does("echo $PWD/state >anns/.lockstep/state-path")
        root.does("lockstep leave anns; test -e state/identity")

    def test_output_follows_no_link_of_a_user_or_of_the_cluster(self) -> None:
        self.start(root, "shared")
        root.does(
            "mkdir private; cd shared; mkdir sub; ln -s ../../private sub/out; touch file; lockstep barrier; rm file"
        )
        ann.does("ln -s ../private anns/out")
        for link in ("anns/out", "shared/sub/out"):
            root.is_refused(f"lockstep -C shared restore file --to {link}/new", FOREIGN_LINK)
            root.is_refused(f"lockstep -C shared watch --cursor {link}/cursor", FOREIGN_LINK)
        self.assertEqual(os.listdir("private"), [])

    def test_a_users_node_does_not_answer_inside_roots_directory(self) -> None:
        ann.does("mkdir shared/site")
        self.start(ann, "shared/site")
        root.does("lockstep barrier shared/site")
        self.start(root, "shared")
        root.is_refused("lockstep barrier shared/site", "inside the directory of another user's node")
        ann.does("lockstep barrier shared/site")

    def test_the_listener_must_own_the_state(self) -> None:
        self.start(root, "shared --state state")
        self.start(ann, "anns")
        ann.does("ln -sf $PWD/state/admin.sock $(cat anns/.lockstep/state-path)")
        for command in ("status", "log"):
            root.is_refused(f"lockstep -C anns {command}", "the user who listens")

    def test_root_restores_with_the_rights_of_the_node(self) -> None:
        self.start(ann, "anns")
        root.does(
            "cd anns; mkdir roots; touch file roots/file; lockstep barrier; rm file roots/file; lockstep restore file"
        )
        self.assertEqual(os.stat("anns/file").st_uid, ann.id)
        root.is_refused("lockstep -C anns restore roots/file", "permission denied")

    def test_root_recovers_the_service_of_a_closed_directory(self) -> None:
        root.does("chmod 2770 shared")
        node = self.start_unit("shared")
        root.does("lockstep barrier shared")
        node.stop()
        root.does("lockstep recover shared")
        self.assertEqual(root.does("find /var/lib/lockstep/shared shared/.lockstep -uid 0"), "")
        self.start_unit("shared")
        root.does("lockstep barrier shared")

    def test_the_admin_group_removes_a_thin_file_only_beside_a_copy(self) -> None:
        def status() -> dict:
            return json.loads(root.does("cd shared; lockstep history trim >/dev/null; lockstep status --json"))

        if root.tries("echo x >original; cp --reflink=always original clone").returncode == 0:
            self.skipTest("no file is thin where files can be cloned")
        root.does("mkdir -p other")
        self.start_unit("shared", "--spare-max 0")
        peer = self.start_unit("other", "--merge " + self.join("shared"))
        index = status()["applied"]
        admin.does("cd shared; for name in a b; do head -c 1M /dev/urandom >$name; done")
        until("both are thin", lambda: status()["thin_files"] == 2)
        admin.does(f"cd shared; lockstep restore a --at {index} --delete; test ! -e a")
        peer.stop()
        admin.is_refused(f"lockstep -C shared restore b --at {index} --delete", "may be the last copy")
        root.does(f"cd shared; cp b ..; lockstep restore b --at {index} --delete; lockstep restore b; cmp b ../b")


class Team(Host):
    def setUp(self) -> None:
        super().setUp()
        root.does("mkdir -p other/plans")
        self.start_unit("shared")
        self.start_unit("other", "--merge " + self.join("shared"))
        self.settle()
        recipe = re.search(
            r"## A directory for a team.*?```sh\n(.*?)```", (SOURCE / "docs/operating/service.md").read_text(), re.S
        )[1]
        for name in ("shared", "other"):
            root.does(f"dir={name}\n{recipe}")
        self.settle()

    def settle(self) -> None:
        root.does("lockstep barrier --all other; lockstep barrier --all shared")

    def test_a_members_page_restores_with_the_rights_of_the_node(self) -> None:
        indexes = []
        for text in ("old", "new"):
            ann.does(f"echo {text} >shared/plans/own; chmod 600 shared/plans/own")
            self.settle()
            indexes.append(json.loads(root.does("lockstep status --json shared"))["applied"])
        port, ticket = admin.does("lockstep -C shared page").strip().removeprefix("http://").split("/#ticket=")
        session = json.loads(request(port, "/page-session", "POST", Authorization=f"Bearer {ticket}")[1])["session"]
        target = f"/page-restore?path=plans/own&at={indexes[0]}&seen={indexes[1]}"
        self.assertEqual(request(port, target, "POST", Authorization=f"Bearer {session}"), (200, '{"remark":""}'))
        self.assertEqual(ann.does("test -O shared/plans/own; cat shared/plans/own"), "old\n")

    def test_members_edit_each_others_files_on_every_node(self) -> None:
        ann.does("cd shared/plans; mkdir new; echo ann >new/file; chmod 770 new")
        self.settle()
        admin.does("cd other/plans/new; echo admin >>file; echo admin >second")
        self.settle()
        ann.does("cd shared/plans/new; echo ann >>second; chmod 775 .; rm file")
        root.does("lockstep -C shared restore plans/new/file")
        ann.does("echo again >>shared/plans/new/file")
        self.settle()
        self.assertEqual(Path("other/plans/new/file").read_text(), "ann\nadmin\nagain\n")
        self.assertEqual(root.does(f"find */plans ! -gid {TEAM_ID} -o -type d ! -perm -2000"), "")

    def test_the_admin_group_gives_commands_and_reads_no_private_file(self) -> None:
        ann.does("cd other/plans; echo first >file; ln -s file link")
        self.settle()
        index = re.search(r'"newest":(\d+)', admin.does("lockstep -C shared history --json"))[1]
        for place in ("shared", "/var/lib/lockstep/shared"):
            for command in "status,barrier,members,invite,page,log,show,conflicts,why plans,cat plans/file".split(","):
                admin.does(f"lockstep -C {place} {command}")
            ann.is_refused(f"lockstep -C {place} log", "permission denied")
        admin.does(f"cd shared/plans; echo second >file; lockstep restore file --at {index}; grep first file")
        admin.does("cd shared; rm -r plans; lockstep restore plans")
        ann.does("grep first other/plans/link; echo more >>shared/plans/file")
        for path in ("shared/.lockstep/staging/.", "/var/lib/lockstep/shared/key", "/var/lib/lockstep/shared/token"):
            admin.is_refused(f"cat {path}", "denied")
        root.does("cp -a shared copy; rm -r shared/.lockstep")
        admin.is_refused("lockstep barrier copy", "leads to a node that replicates")
        until("the group finds the node again", lambda: admin.tries("lockstep status shared").returncode == 0)


class Merges(Host):
    def test_a_merged_file_keeps_its_owner_or_stays(self) -> None:
        self.start_unit("shared")
        ann.does("seq 9 >shared/plan; chmod 660 shared/plan")
        options = f"anns {self.listen()} {self.join('shared')}"
        away = self.start(ann, options)
        ann.does("lockstep barrier anns")
        away.stop()
        ann.does("sed -i s/1/one/ shared/plan; sed -i s/9/nine/ anns/plan")
        root.does("lockstep barrier shared")
        self.start(ann, options)
        ann.does("lockstep barrier anns")
        admin.is_refused("lockstep resolve shared/plan.conflict-* --merge", "would lose its owner")
        root.does("lockstep resolve shared/plan.conflict-* --merge")
        self.assertEqual(root.does("stat -c '%u %g %a' shared/plan"), f"{ann.id} {TEAM_ID} 660\n")
        self.assertEqual(ann.does("grep '[a-z]' anns/plan"), "one\nnine\n")


class Locks(Host):
    def test_a_holder_hears_of_its_edits_that_the_node_cannot_read(self) -> None:
        self.start(ann, "anns")
        for _ in range(2):
            root.is_refused("lockstep lock -C anns job -- sh -c 'umask 77; echo x >>anns/secret'", "secret", 76)
        self.assertEqual(root.does("lockstep lock -C anns job -- id -u"), "0\n")

    def test_no_holder_starts_on_a_disk_that_lacks_a_committed_path(self) -> None:
        self.start(root, f"shared {self.listen()}")
        root.does("mkdir -m 755 shared/plans")
        self.start(ann, f"anns {self.listen()} {self.join('shared')}")
        root.does("lockstep barrier anns; chown root anns/plans; lockstep lock -C shared job -- touch shared/plans/new")
        ann.is_refused("lockstep lock -C anns job -- true", "plans/new", 75)
        root.does(f"chown {ann.id} anns/plans; lockstep lock -C anns job -- test -e anns/plans/new")


main()

"""Owners, ACLs, attributes and sticky bits on nodes that run as the system's unit does."""
import json
import os

from nodes import request
from rights.host import SERVICE_ID, UNIT, User, ann, main, root
from rights.several_servers import Servers, rights


def last_index() -> int:
    return int(json.loads(root.does("lockstep -C a log --json").splitlines()[0])["index"])


class Owners(Servers):
    def test_rights_arrive_and_are_restored(self) -> None:
        self.make_home()
        first = rights("a")
        self.serve("a")
        self.serve("b")
        self.spreads("a")
        index = last_index()
        root.does("ln a/home/large outside")
        os.removexattr("b/home/f", "user.note")
        self.spreads("b", "chown -hR 63001:0 home; setfacl -Rb home; chmod 00700 home")
        self.assertEqual(os.stat("outside").st_uid, ann.id)
        self.assertIn("home/f (owner 63001:root)", root.does("lockstep -C a log"))
        self.spreads("b", f"lockstep restore home --at {index}")
        self.assertEqual(rights("a"), first)
        self.spreads("a", "rm -r home; lockstep restore home")
        self.assertEqual(rights("b"), first)

        self.spreads("a", "rm -r home; lockstep history purge home")
        self.assertEqual(root.tries("grep -rl 'a private note' a.state b.state").stdout, "")

    def test_the_page_restores_rights(self) -> None:
        self.make_home()
        first = rights("a")
        self.serve("a")
        index = last_index()
        root.does("cd a; rm home/large; chown -hR 0:0 home; setfacl -Rb home; lockstep barrier")
        port, ticket = root.does("lockstep -C a page").strip().removeprefix("http://").split("/#ticket=")
        session = json.loads(request(port, "/page-session", "POST", Authorization=f"Bearer {ticket}")[1])["session"]
        target = f"/page-restore?path=home&at={index}&seen={last_index()}"
        self.assertEqual(request(port, target, "POST", Authorization=f"Bearer {session}"), (200, '{"remark":""}'))
        self.assertEqual(rights("a"), first)

    def test_restore_says_that_a_former_owner_is_unknown(self) -> None:
        root.does(f"install -D -o {SERVICE_ID} -g {SERVICE_ID} /dev/null a/f")
        self.serve("a", "")
        self.running["a"].stop()
        self.serve("a")
        done = root.tries(f"cd a; chown {ann.id} f; lockstep barrier; lockstep restore f --at {last_index()}")
        self.assertIn("some paths keep their owner", done.stderr)

    def test_a_chown_reaches_all_names_of_an_inode(self) -> None:
        self.make_home()
        root.does("cd a; cp -al home twin")
        self.serve("a")
        self.serve("b")
        self.spreads("a", "chown -h 63001 twin/*")

    def test_a_change_of_rights_reads_a_large_file_once(self) -> None:
        def read_by_nodes() -> list[int]:
            root.does("lockstep barrier a; sleep 1; lockstep barrier b")
            return [int(root.does(f"head -1 /proc/{self.running[name].pid}/io").split()[1]) for name in "ab"]

        size = 40 << 20
        root.does(f"mkdir a; head -c {size} /dev/urandom >a/film")
        self.serve("a")
        self.serve("b")
        for change in (f"chown {ann.id}", "chmod 640", "setfacl -m g:team:r"):
            before = read_by_nodes()
            root.does(f"{change} a/film")
            for now, then in zip(read_by_nodes(), before):
                self.assertLess(now - then, 1.5 * size, change)
        self.assertEqual(rights("b"), rights("a"))

    def test_a_node_warns_if_it_may_take_no_leases(self) -> None:
        self.serve("a")
        self.assertNotIn("CAP_LEASE", self.running["a"].said())
        self.serve("b", user=User(SERVICE_ID, capabilities=UNIT["AmbientCapabilities"].replace("CAP_LEASE", "")))
        self.assertIn("CAP_LEASE", self.running["b"].said())

    def test_a_copied_directory_regains_its_rights(self) -> None:
        self.make_home()
        first = rights("a")
        self.serve("a")
        self.serve("b")
        self.running["b"].stop()
        root.does(f"mv b old; cp -r old b; chown -R {SERVICE_ID} b")
        self.serve("b")
        self.assertEqual((rights("a"), rights("b")), (first, first))

    def test_a_node_without_options_strips_nothing_and_a_reader_sets_back(self) -> None:
        self.make_home()
        first = rights("a")
        self.serve("a")
        self.serve("anns", "", ann)
        root.does(f"mkdir b; install -d -m 700 -o {SERVICE_ID} b.state")
        self.fixed["b"] = "b --state b.state --reader --join " + root.does("lockstep invite a --reader").split()[-1]
        self.serve("b")
        self.running["anns"].stop()
        self.spreads("a", "rm -r home")
        ann.does("sed -i s/1/2/ anns/home/f")
        self.serve("anns", "", ann)
        self.spreads("a")
        root.does("chown -R 0:0 b/home; setfacl -Rb b/home; lockstep barrier b")
        self.assertEqual(rights("b"), {name: first[name] for name in ("home", "home/f")})

    def test_the_true_owner_wins_when_the_options_are_turned_on(self) -> None:
        self.make_home()
        first = rights("a")
        self.serve("a", "")
        self.serve("b", "")
        root.does("lockstep barrier a")
        self.assertEqual(rights("b")["home"], (SERVICE_ID, SERVICE_ID, "0o41700", {}))
        self.assertIn("only with --owners", self.running["a"].said())
        for name in ("b", "a"):
            self.running[name].stop()
            self.serve(name)
        self.spreads("a")
        self.assertEqual(rights("b"), first)

    def test_an_unknown_group_or_a_refusing_disk_is_named(self) -> None:
        ann.is_refused("lockstep run anns --owners names", "CAP_CHOWN", status=3)
        root.does("mkdir b; head -c 2M /dev/urandom >f; chgrp team f; chmod 660 f; cp /etc/group groups")
        self.mount("mount -t ramfs -o mode=755 none", "b")
        self.mount("mount --bind groups", "/etc/group")
        self.serve("a")
        root.does("lockstep barrier a; mv f a; lockstep barrier a; sleep 0.2; echo root:x:0: >groups")
        self.serve("b")
        self.assertEqual(rights("b")["f"][:3], (0, SERVICE_ID, "0o100600"))
        self.assertRegex(root.tries("lockstep status b").stdout, "f: .*no match for group team")
        root.does("echo 1 >>b/f; chmod u+x b/f; mv b/f b/g; lockstep barrier b")
        root.does("cp -a b/g b/f; lockstep barrier b")  # a copy is recognised by the content that the node has read
        self.running["b"].stop()
        self.serve("b")
        root.does("echo team:x:63005: >>groups; lockstep barrier b")
        self.assertEqual([rights("b")[name][:3] for name in "fg"], [(0, 63005, "0o100760")] * 2)

        os.setxattr("a/f", "user.note", b"1")
        root.does("lockstep barrier a; echo 2 >>b/f; lockstep barrier b")
        self.assertEqual(os.getxattr("a/f", "user.note"), b"1")
        self.assertIn("refused some of its extended attributes", root.tries("lockstep status b").stdout)
        root.does("mkdir a/d; lockstep barrier a; setfacl -m u:9:- a/d; echo 1 >a/d/secret")
        self.assertIn("d: this disk refuses its owner or its ACL", root.tries("lockstep barrier a").stderr)
        self.assertEqual(os.listdir("b/d"), [])

    def test_an_unprivileged_node_sets_attributes_of_read_only_files(self) -> None:
        root.does(f"install -d -o {ann.id} -g {ann.id} a a/d b")
        ann.does("echo 1 >a/d/f; chmod -R a-w a/d")
        for name in "ab":
            os.setxattr("a/d/f", f"user.{name}", b"1")
            self.serve(name, "--xattrs", ann)
        self.spreads("a")
        os.removexattr("b/d/f", "user.a")
        os.setxattr("b/d", "user.a", b"1")
        self.spreads("b")

    def test_a_conflict_copy_keeps_the_local_owner(self) -> None:
        for name in "ab":
            root.does(f"install -D -m 600 -o {ann.id} /dev/null {name}/plan.txt")
            self.serve(name, "--hide-conflicts --merge" if name == "b" else "--hide-conflicts")
        self.running["b"].stop()
        root.does("echo a >a/plan.txt; echo b >b/plan.txt; lockstep barrier a")
        self.serve("b", "--hide-conflicts")
        self.assertEqual(ann.does("cat [ab]/.plan.conflict-*.txt"), "b\nb\n")


main()

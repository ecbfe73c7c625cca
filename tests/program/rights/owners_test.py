"""Owners, ACLs, attributes and sticky bits on nodes that run as the system's unit does."""
import json
import os

from rights.host import SERVICE_ID, ann, main, root
from rights.several_servers import Servers, rights


class Owners(Servers):
    def test_rights_arrive_and_are_restored(self) -> None:
        self.make_home()
        first = rights("a")
        self.serve("a")
        self.serve("b")
        self.spreads("a")
        index = json.loads(root.does("lockstep -C a log --json").splitlines()[0])["index"]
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
        self.assertEqual(rights("b")["home"], (SERVICE_ID, SERVICE_ID, "0o41750", {}))
        self.assertIn("only with --owners", self.running["a"].said())
        for name in ("b", "a"):
            self.running[name].stop()
            self.serve(name)
        self.spreads("a")
        self.assertEqual(rights("b"), first)

    def test_an_unknown_group_or_a_refusing_disk_is_named(self) -> None:
        ann.is_refused("lockstep run anns --owners names", "CAP_CHOWN", status=3)
        root.does("mkdir b; head -c 2M /dev/urandom >f; chgrp team f; cp /etc/group groups")
        self.mount("mount -t ramfs -o mode=755 none", "b")
        self.mount("mount --bind groups", "/etc/group")
        self.serve("a")
        root.does("lockstep barrier a; mv f a; lockstep barrier a; sleep 0.2; echo root:x:0: >groups")
        self.assertRaisesRegex(AssertionError, r"f: .*no matching account \(group team\)", self.serve, "b")
        root.does("echo team:x:63005: >>groups; lockstep barrier b")
        self.assertEqual(os.stat("b/f").st_gid, 63005)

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
            self.serve(name, "--hide-conflicts")
        self.running["b"].stop()
        root.does("echo a >a/plan.txt; echo b >b/plan.txt; lockstep barrier a")
        self.serve("b", "--hide-conflicts")
        self.assertEqual(ann.does("cat [ab]/.plan.conflict-*.txt"), "b\nb\n")


main()

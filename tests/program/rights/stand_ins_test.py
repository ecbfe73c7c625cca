"""Servers that lack some users and groups of their cluster."""
import copy
import json
import os
from pathlib import Path

from nodes import request, until
from rights.host import SERVICE_ID, main, root, service
from rights.several_servers import Servers, rights

CAROL, DAVE, STAND_IN = 63100, 63101, 65533


def set_accounts(node: str, **accounts: int) -> None:
    """Each is both a user and a group."""
    Path(f"{node}.passwd").write_text("".join(f"{name}:x:{n}:{n}::/:/bin/sh\n" for name, n in accounts.items()))
    Path(f"{node}.group").write_text("".join(f"{name}:x:{n}:\n" for name, n in accounts.items()))


class StandIns(Servers):
    def serve_with_accounts(self, name: str, as_root: bool = False, options: str = "") -> None:
        user = copy.copy(root if as_root else service)
        bind = f'mount --bind {name}.passwd /etc/passwd; mount --bind {name}.group /etc/group; exec "$@"'
        user.prefix = ["unshare", "--mount", "sh", "-ec", bind, "sh", *user.prefix]
        self.serve(name, f"--owners names {options}", user)

    def make_site(self) -> None:
        """Only `a` has the accounts. The directory is open to Carol's group, and one file is closed to Dave alone."""
        set_accounts("a", carol=CAROL, dave=DAVE)
        set_accounts("b")
        root.does(f"mkdir -p a/site; cd a/site; echo 1 >f; echo 2 >g; ln -s f link; chown -h {CAROL}:{CAROL} . f link")
        root.does(f"cd a/site; chmod 2770 .; chmod 660 f; chmod 644 g; setfacl -m u:{DAVE}:- g")
        root.does(f"setfacl -m d:u:{DAVE}:r,d:g::rwx,d:o::- a/site")
        self.serve_with_accounts("a")

    def give_b_the_accounts(self) -> None:
        set_accounts("b", carol=CAROL, dave=DAVE)
        root.does("lockstep barrier b")
        self.assertEqual(rights("b"), rights("a"))

    def test_edits_moves_and_copies_keep_the_real_rights(self) -> None:
        self.make_site()
        first = rights("a")
        self.serve_with_accounts("b", as_root=True)
        self.assertEqual(rights("b")["site/f"][:3], (STAND_IN, STAND_IN, "0o100600"))
        self.assertEqual(os.stat("b/site/g").st_mode & 0o007, 0)
        until("the node is in sync", lambda: root.tries("lockstep status b").returncode == 0)
        self.assertRegex(root.does("lockstep status b"), "skipped +site/g: .*no match for user dave")
        root.does("cd b/site; sed -i s/1/3/ f; echo 4 >>g; lockstep barrier; lockstep lock it -- true")
        self.assertEqual(rights("a"), first)

        self.running["b"].stop()
        root.does("cd b; cp -a site twin; mv site/f site/moved")
        self.serve_with_accounts("b", as_root=True)
        now = rights("a")
        self.assertEqual(now["site/moved"], first["site/f"])
        self.assertEqual([now[f"twin/{name}"] for name in ("f", "g", "link")],
                         [first[f"site/{name}"] for name in ("f", "g", "link")])
        self.give_b_the_accounts()

    def test_a_directory_is_not_given_to_another_missing_account(self) -> None:
        self.make_site()
        root.does(f"cd a; install -d -m 700 -o {CAROL} carol; install -d -m 700 -o {DAVE} dave; lockstep barrier")
        self.serve_with_accounts("b", as_root=True)
        root.does("cd b; tar cf ../dave.tar dave; rmdir dave; lockstep barrier; tar xf ../dave.tar; lockstep barrier")
        self.assertEqual(rights("a")["dave"][0], STAND_IN)

    def test_a_temporary_file_that_was_replicated_is_a_save(self) -> None:
        self.make_site()
        first = rights("a")["site/f"]
        self.serve_with_accounts("b")
        copy_rights = "setfacl -b t; chown --reference f t; chmod --reference f t"
        for make in (f"echo 2 >t; lockstep barrier; {copy_rights}", f"echo 3 >t; {copy_rights}; lockstep barrier"):
            root.does(f"cd b/site; {make}; mv t f; lockstep barrier")
            self.assertEqual(rights("a")["site/f"][:3], first[:3])
        root.does("cd b; echo secret >t; chmod 600 t; lockstep barrier; mv t site/f; lockstep barrier")
        self.assertEqual(rights("a")["site/f"][:3], (0, 0, "0o100600"))

    def test_a_restore_sends_the_real_rights(self) -> None:
        self.make_site()
        first = rights("a")
        self.serve_with_accounts("b")
        restore = f"lockstep restore b/site --at {json.loads(root.does('lockstep log a --json | head -1'))['index']}"
        for edit in ("rm -r site", "chmod 777 site site/f", "chmod 600 site/f; echo 3 >site/g"):
            root.does(f"cd a; {edit}; lockstep barrier")
            root.does(restore)
            self.assertEqual(rights("a"), first, edit)
        root.does("chmod 700 a/site; lockstep barrier a")
        self.assertIn("on a server that has them", root.tries(restore).stderr)
        self.give_b_the_accounts()

    def test_an_entry_keeps_its_name_after_userdel_on_one_server(self) -> None:
        self.make_site()
        set_accounts("b", carol=CAROL, dave=DAVE + 1000)
        self.serve_with_accounts("b")
        set_accounts("b", carol=CAROL)
        root.does("cd b/site; echo 1 >new; chmod 664 g; lockstep barrier")
        self.assertIn(f"user:{DAVE}:---", root.does("getfacl -n a/site/g"))
        self.assertIn(f"user:{DAVE}:r--", root.does("getfacl -n a/site/new"))

    def test_a_file_that_is_renamed_and_replaced_keeps_its_real_rights(self) -> None:
        self.make_site()
        root.does("cd a/site; for name in x y z; do cp -a f $name; echo $name >>$name; done; lockstep barrier")
        first = rights("a")["site/f"]
        self.serve_with_accounts("b")
        root.does("cd b/site; mv x a; echo 1 >x; mv y yy; echo 2 >y; echo 3 >>f; mv f e; echo 4 >f; ln z zz")
        root.does("lockstep barrier b")
        self.assertEqual([rights("a")[f"site/{name}"] for name in ("a", "yy", "e", "zz")], [first] * 4)

    def test_a_new_file_inherits_the_real_rights(self) -> None:
        self.make_site()
        self.serve_with_accounts("b")
        for name in "ab":
            root.does(f"cd {name}/site; echo 1 >file.{name}; mkdir directory.{name}; lockstep barrier")
        now = rights("a")
        self.assertEqual([now["site/file.b"], now["site/directory.b"]], [now["site/file.a"], now["site/directory.a"]])
        self.give_b_the_accounts()

    def test_a_chmod_or_setfacl_keeps_the_entries_that_are_left_out(self) -> None:
        self.make_site()
        self.serve_with_accounts("b")
        root.does("cd b/site; setfacl -m u:63500:r g; chmod u+x f; lockstep barrier")
        self.assertLessEqual({f"user:{DAVE}:---", "user:63500:r--"}, set(root.does("getfacl -n a/site/g").split()))
        self.assertEqual(rights("a")["site/f"][:3], (CAROL, CAROL, "0o100760"))
        root.does("chmod o+r b/site/g; lockstep barrier b")
        self.assertEqual(os.stat("b/site/g").st_mode & 0o007, 0, "Dave counts as one of the others here")
        self.give_b_the_accounts()

    def test_a_reader_serves_with_stand_ins_and_sets_back_to_them(self) -> None:
        self.make_site()
        root.does(f"mkdir b; install -d -m 700 -o {SERVICE_ID} b.state")
        self.fixed["b"] = "b --state b.state --reader --join " + root.does("lockstep invite a --reader").split()[-1]
        self.serve_with_accounts("b")
        narrowed = rights("b")
        self.assertEqual(narrowed["site/f"][:3], (SERVICE_ID, SERVICE_ID, "0o100600"))
        root.does("cd b/site; chmod 666 f g; chown 0:0 .; setfacl -k .; lockstep barrier")
        self.assertEqual(rights("b"), narrowed)
        self.give_b_the_accounts()

    def test_a_reader_is_not_ready_while_it_cannot_look_an_owner_up(self) -> None:
        self.make_site()
        port = self.ports.free_address()
        root.does("mkdir b; install -d -m 700 b.state; rm b.passwd; mkfifo b.passwd")  # each look-up hangs
        self.fixed["b"] = "b --state b.state --reader --join " + root.does("lockstep invite a --reader").split()[-1]
        self.assertRaises(AssertionError, self.serve_with_accounts, "b", as_root=True, options=f"--metrics {port}")
        until("the voter names the reason", lambda: "cannot write site" in root.tries("lockstep status a").stdout)
        self.assertEqual(request(port, "/readyz")[0], 503)


main()

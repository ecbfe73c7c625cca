"""`status` warns of differences between nodes that change who may read or write, and `invite` prints the options."""
import json

from nodes import until
from rights.host import main, root
from rights.several_servers import OPTIONS, Servers


def warnings(name: str) -> str:
    return "\n".join(json.loads(root.does(f"lockstep status --json {name}"))["warnings"])


def warns(name: str, *parts: str) -> None:
    until(f"{name} warns of {parts}", lambda: all(part in warnings(name) for part in parts))


def is_calm(name: str) -> None:
    until(f"{name} has no warning", lambda: not warnings(name))


class Differences(Servers):
    def test_owner_and_acl_of_the_top_are_compared_with_owners(self) -> None:
        self.serve("a")
        self.serve("b")
        root.does("chgrp team b; setfacl -m d:g:team:rwx b")
        warns("a", "node 2 has owner root:team, the ACL ", "d:g:team:rwx", "node 1 has owner root:root, no ACL")
        root.does("chgrp team a; setfacl -m d:g:team:rwx a")
        is_calm("a")
        is_calm("b")

    def test_a_voter_without_an_option_is_named(self) -> None:
        self.serve("a")
        self.serve("b", "--xattrs")
        for name in "ab":
            warns(name, "node 2 runs without --hide-conflicts (set on node 1), --owners names (set on node 1)")
        self.running["b"].stop()
        self.serve("b")
        is_calm("a")
        is_calm("b")

    def test_invite_prints_the_options(self) -> None:
        self.serve("a")
        self.assertIn(f" {OPTIONS} --join ", root.does("lockstep invite a"))
        self.assertIn(f" {OPTIONS} --join ", root.does("lockstep invite a --reader"))
        self.assertNotIn("--owners", root.does("lockstep invite a --witness"))

    def test_the_option_owners_needs_its_value(self) -> None:
        root.is_refused("lockstep run --owners shared", "--owners shared: expected names or numbers", 2)


main()

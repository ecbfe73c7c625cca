"""A cluster of the last release is upgraded node by node, and turns the options for servers on."""
import os

from nodes import until
from rights.host import SERVICE_ID, main, root
from rights.several_servers import OPTIONS, Servers, rights


class Upgrade(Servers):
    def setUp(self) -> None:
        super().setUp()
        root.does(f"install -D {os.environ['LOCKSTEP_RELEASED']} released/lockstep")
        self.make_home()
        self.first = rights("a")
        for name in "abc":
            self.serve(name, "", environment="PATH=released")
        until("all nodes vote", lambda: '"voter":false' not in root.does("lockstep members a --json"))

    def restart(self, name: str, options: str) -> None:
        self.running[name].stop()
        self.serve(name, options)
        for author in "abc":
            root.does(f"echo {name} >>{author}/home/f; lockstep barrier --all {author}")

    def expect_the_true_rights(self) -> None:
        self.assertEqual([rights(name) for name in "abc"], [self.first] * 3)
        self.spreads("c", "chown -hR 63001 home")

    def test_the_options_follow_the_upgrade(self) -> None:
        for options in ("", OPTIONS):
            for name in "cab":
                self.restart(name, options)
        self.expect_the_true_rights()

    def test_the_options_act_before_the_last_node_is_upgraded(self) -> None:
        for name in "ab":
            self.restart(name, OPTIONS)
        self.assertEqual(rights("b"), self.first)
        self.restart("c", OPTIONS)
        self.expect_the_true_rights()


main()

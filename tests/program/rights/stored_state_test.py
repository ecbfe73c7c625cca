"""A cluster whose state was stored without owners is upgraded at once, and turns the options for servers on."""
import os

from nodes import until
from rights.host import main, root, service
from rights.several_servers import OPTIONS, Servers, rights


class StoredState(Servers):
    def test_all_nodes_get_the_true_rights(self) -> None:
        root.does(f"install -D {os.environ['LOCKSTEP_RELEASED']} released/lockstep")
        self.make_home()
        first = rights("a")
        for name in "abc":
            self.serve(name, "", environment="PATH=released")
        until("all nodes vote", lambda: '"voter":false' not in root.does("lockstep members a --json"))

        for name in "abc":
            self.running[name].stop()
        for name in "abc":
            self.running[name] = self.start(service, f"{self.fixed[name]} {OPTIONS}")
        for author in "abc":
            root.does(f"echo 1 >>{author}/home/f; lockstep barrier --all {author}")
        self.assertEqual([rights(name) for name in "abc"], [first] * 3)
        self.spreads("c", "chown -hR 63001 home")


main()

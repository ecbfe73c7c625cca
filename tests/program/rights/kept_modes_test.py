"""An upgrade from the last release that narrowed no modes changes none. Later changes of the rights are narrowed."""
import os

from nodes import until
from rights.host import main, root
from rights.several_servers import Servers, mode, rights


class KeptModes(Servers):
    def restart(self, name: str) -> None:
        self.running[name].stop()
        self.serve(name, "", root)
        root.does("lockstep barrier --all a")

    def test_a_rolling_upgrade_changes_no_rights(self) -> None:
        root.does(f"install -D {os.environ['LOCKSTEP_RELEASED']} released/lockstep; install -d -m 700 a")
        root.does("cd a; mkdir -m 750 d e; touch f g; chmod 640 f g; chgrp team d e f g")
        for name in "abc":
            self.serve(name, "", root, environment="PATH=released")
        until("all nodes vote", lambda: '"voter":false' not in root.does("lockstep members a --json"))
        before = [(mode(name), rights(name)) for name in "abc"]
        for name in "abcabc":
            self.restart(name)
            root.does(f"echo 1 >>a/f; echo 1 >>{name}/g; lockstep barrier --all a; lockstep barrier --all {name}")
            self.assertEqual([(mode(name), rights(name)) for name in "abc"], before)

        self.serve("new", "", root)
        self.assertEqual(mode("new"), 0o700)
        self.running["a"].stop()
        root.does("chgrp lockstep a/d a/f; chmod 711 a")
        self.serve("a", "", root)
        self.assertEqual([mode(f"b/{name}") for name in ".defg"], [0o711, 0o700, 0o750, 0o600, 0o640])


main()

"""A node is killed while `restore-removals` fills the disk that has replaced a lost one."""
import os
import subprocess
from pathlib import Path

from nodes import PATIENCE_S, tool, until
from rights.host import main, root
from rights.several_servers import Servers

FILES = 600


def files_in(top: str) -> int:
    return len(list(Path(top).glob("*/f*")))


class RestoredDisk(Servers):
    def test_the_files_that_are_not_back_yet_stay_in_the_cluster(self) -> None:
        root.does(f"mkdir -p old new a/disk/d b/disk; cd a/disk/d; seq -f f%g {FILES} | xargs touch")
        self.mount("mount --bind old", os.path.abspath("b/disk"))
        self.serve("a", "", root)
        self.serve("b", "", root)
        self.running["b"].stop()
        root.does("umount b/disk; mount --bind new b/disk")

        killer = [tool("strace"), "-f", "--trace=renameat2", f"--inject=renameat2:signal=KILL:when={FILES // 2}"]
        with subprocess.Popen([*killer, "lockstep", "run", *self.fixed["b"].split()], stderr=subprocess.DEVNULL) as node:
            until("the node restores", lambda: "restoring" in root.tries("cd b; lockstep restore-removals disk").stdout)
            node.wait(PATIENCE_S)
        self.assertIn(files_in("b/disk"), range(1, FILES))

        self.serve("b", "", root)
        self.assertEqual((files_in("a/disk"), files_in("b/disk")), (FILES, FILES))


main()

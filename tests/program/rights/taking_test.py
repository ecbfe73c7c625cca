"""Servers join with --take, and have mounts or other owners in their old copies."""
import os
import subprocess
from pathlib import Path

from nodes import PATIENCE_S, tool
from rights.host import main, root
from rights.several_servers import Servers


def old_texts(top: str) -> list[str]:
    """Of the files below `top`, outside the staging directories."""
    files = (path for path in Path(top).rglob("*") if path.is_file() and "staging" not in path.parts)
    return sorted(text for text in (file.read_text(errors="replace") for file in files) if text.startswith("old "))


class Taking(Servers):
    def invite_b(self) -> None:
        root.does("install -d -m 700 b.state")
        self.fixed["b"] = f"b --state b.state {self.listen()} {self.join('a')} --take"

    def kill_b_while_it_replaces_files(self, *mounts: str) -> list[str]:
        """The files are on the last of the mounts. Returns their old texts."""
        for number, place in enumerate(mounts):
            root.does(f"mkdir -p disk{number} a/{place} b/{place}")
            self.mount(f"mount --bind disk{number}", os.path.abspath(f"b/{place}"))
        for number in range(100):
            Path("a", mounts[-1], f"f{number}").write_text("new")
            Path("b", mounts[-1], f"f{number}").write_text(f"old {number}")
        old = old_texts("b")
        self.serve("a", "", root)
        self.invite_b()
        killer = [tool("strace"), "-f", "--trace=renameat2", "--inject=renameat2:signal=KILL:when=20"]
        subprocess.run([*killer, "lockstep", "run", *self.fixed["b"].split()], capture_output=True, timeout=PATIENCE_S)
        self.assertLess(len(old_texts("b")), len(old), "the kill must leave old files in staging")
        return old

    def assert_b_keeps(self, old: list[str]) -> None:
        for _ in range(2):
            self.serve("b", "", root)
            self.running["b"].stop()
        self.assertEqual((old_texts("a"), old_texts("b")), ([], old))

    def test_old_files_on_a_mount_survive_a_kill(self) -> None:
        self.assert_b_keeps(self.kill_b_while_it_replaces_files("www"))

    def test_old_files_on_nested_mounts_survive_a_kill(self) -> None:
        self.assert_b_keeps(self.kill_b_while_it_replaces_files("srv/www", "srv/www/site/uploads"))

    def test_old_files_survive_a_start_without_their_mount(self) -> None:
        old = self.kill_b_while_it_replaces_files("www")
        root.does("umount b/www")
        node = self.start(root, self.fixed["b"])
        root.tries("lockstep barrier b --timeout 3s")
        node.stop()
        root.does("mount --bind disk0 b/www")
        self.assert_b_keeps(old)


if __name__ == "__main__":
    main()

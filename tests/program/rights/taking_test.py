"""Servers join with --take, and have mounts or other owners in their old copies."""
import os
import signal
import subprocess
from pathlib import Path

from nodes import PATIENCE_S, tool, until
from rights.host import ann, main, root
from rights.several_servers import Servers, rights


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

    def assert_ann_never_reads(self, new_rights: str, old_rights: str, name: str) -> None:
        """Ann may enter `d` under one of these rights. The file `name` exists only under the other."""
        root.does("mkdir -m 700 -p a/d b/d; head -c 20M /dev/urandom >a/d/large; echo new >a/d/new")
        root.does(f"(cd b/d; echo old >large; seq 1500 | xargs touch); cd a; {new_rights}; cd ../b; {old_rights}")
        self.serve("a", "--owners numbers")
        self.invite_b()
        node = self.start(root, f"{self.fixed['b']} --owners numbers")

        def has_ended() -> bool:
            node.send_signal(signal.SIGSTOP)
            try:
                self.assertEqual(ann.tries(f"grep -s -e ^old -e ^new b/d/{name}").stdout, "")
                return rights("b") == rights("a")
            finally:
                node.send_signal(signal.SIGCONT)

        until("the rights are the cluster's", has_ended)

    def test_an_acl_waits_for_the_old_files(self) -> None:
        self.assert_ann_never_reads(f"setfacl -m u:{ann.id}:rx d", "chmod 750 d", "large")

    def test_an_owner_waits_for_the_old_files(self) -> None:
        self.assert_ann_never_reads(f"chown {ann.id} d", ":", "large")

    def test_a_group_waits_for_the_old_files(self) -> None:
        self.assert_ann_never_reads("chgrp team d; chmod 750 d", "chmod 750 d", "large")

    def test_the_old_group_cannot_read_the_new_files(self) -> None:
        self.assert_ann_never_reads("chmod 750 d", "chgrp team d; chmod 750 d", "new")


if __name__ == "__main__":
    main()

"""A disk that stores no modes, as with NTFS, changes none on the other nodes. bindfs stands for such a disk."""
from pathlib import Path

from rights.host import main, root
from rights.several_servers import Servers, mode


class Modeless(Servers):
    def mount_disk(self, place: str, modes: str) -> None:
        root.does(f"mkdir -p disk {place}")
        self.mount(f"bindfs --chmod-ignore --perms=0000:{modes} disk", place)

    def modes(self, top: str) -> dict[str, int]:
        return {str(path.relative_to(top)): mode(path) for path in Path(top).rglob("*") if ".lockstep" not in path.parts}

    def changes_no_mode(self, place: str) -> None:
        """`place` is the path of the disk on node b."""
        root.does(f"mkdir -p a/{place}; cd a/{place}; mkdir -m 700 private; mkdir -m 555 fixed; install -m 600 /dev/null f")
        self.serve("a", "", root)
        top, expected = mode("a"), self.modes(f"a/{place}")
        self.mount_disk(f"b/{place}", "a+rwx")
        self.serve("b", "", root)
        root.does(f"cd b/{place}; echo 1 >>f; sed -i s/1/2/ f; lockstep barrier; mv private moved; mkdir d; touch g")
        root.does("lockstep barrier b")
        expected |= {"moved": expected.pop("private"), "d": 0o755, "g": 0o644}
        self.assertEqual(self.modes(f"a/{place}"), expected)
        self.assertIn("stores no modes", root.does("lockstep status b"))

        self.running["b"].kill()
        root.does(f"chmod 750 a/{place}/moved; umount b/{place}; bindfs --chmod-ignore --perms=0000:u+rwx disk b/{place}")
        self.serve("b", "", root)
        root.does("lockstep barrier a; lockstep barrier b")
        self.assertEqual((mode("a"), self.modes(f"a/{place}")), (top, expected | {"moved": 0o750}))

    def test_the_directory_is_on_such_a_disk(self) -> None:
        self.changes_no_mode(".")

    def test_such_a_disk_is_mounted_below_the_directory(self) -> None:
        self.changes_no_mode("usb")
        self.assertEqual(mode("a/usb"), 0o755)


main()

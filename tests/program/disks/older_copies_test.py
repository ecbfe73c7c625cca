"""An older copy of a directory or a disk takes the place of a node's. The node sends nothing of it."""
import os
import shutil
import subprocess
from pathlib import Path

from disks.machines import Machine, run_with_own_mounts
from nodes import Cluster, Node, tool, until

OLD = {"customers/meier": "asks to be erased", "customers/rossi": "old address", "drafts/offer": "text"}
NEW = {"customers/rossi": "new address", "sent/offer": "text"}


def below(top: str, texts: dict[str, str]) -> dict[str, str]:
    return {str(Path(top, path)): text for path, text in texts.items()}


def write_old(author: Node, top: str = "") -> None:
    for path, text in below(top, OLD).items():
        author.save(path, text)
    author.barrier()


def make_new(author: Node, top: str = "") -> None:
    place = author.directory / top
    (place / "customers/meier").unlink()
    (place / "drafts").rename(place / "sent")
    author.save(str(Path(top, "customers/rossi")), NEW["customers/rossi"])
    author.barrier()


def aside(top: Path) -> dict[str, str]:
    place = top / ".lockstep/aside"
    return {str(file.relative_to(place)).removesuffix(".~1~"): file.read_text() for file in place.rglob("*~")}


def replicated(node: Node) -> dict[str, str]:
    """Like texts(), without the `.lockstep` of a disk."""
    files = (file for file in node.directory.rglob("*") if file.is_file() and ".lockstep" not in file.parts)
    return {str(file.relative_to(node.directory)): file.read_text() for file in files}


def status(node: Node) -> str:
    return subprocess.run([os.environ["LOCKSTEP"], "status"], cwd=node.directory, capture_output=True, text=True).stdout


def copy(source: Path, target: Path) -> None:
    subprocess.check_call(["cp", "-a", "--sparse=always", source, target])


class Disk:
    """Is mounted at `media` in the directory of a node."""

    def __init__(self, nodes: Cluster, node: Node) -> None:
        self.top = node.directory / "media"
        self.top.mkdir()
        self.image, self.older = nodes.root / "media.image", nodes.root / "older.image"
        self.format(self.image)
        self.mount(self.image)
        nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", self.top])

    @staticmethod
    def format(image: Path) -> None:
        with open(image, "wb") as file:
            file.truncate(100 << 20)
        subprocess.check_output([tool("mkfs.ext4"), "-q", "-I", "256", image])

    def mount(self, image: Path) -> None:
        subprocess.check_call(["mount", "-o", "loop,noatime", image, self.top])

    def unmount(self) -> None:
        until("the disk is free", lambda: subprocess.run(["umount", self.top], capture_output=True).returncode == 0)


def with_older_disk(nodes: Cluster) -> tuple[Node, Node, Disk]:
    steady, node = nodes.add(), nodes.add()
    node.stop()
    disk = Disk(nodes, node)
    node.start()
    node.barrier()
    write_old(steady, "media")
    node.kill()
    disk.unmount()
    copy(disk.image, disk.older)
    disk.mount(disk.image)
    node.start()
    node.barrier()
    make_new(steady, "media")
    return steady, node, disk


def restore(nodes: Cluster, with_state: bool) -> tuple[Node, Node]:
    """The restored node is not started yet."""
    steady, node = nodes.add(), nodes.add()
    write_old(steady)
    node.stop()
    places = [node.directory, node.directory.with_name("state")] if with_state else [node.directory]
    for place in places:
        copy(place, place.with_suffix(".backup"))
    node.start()
    node.barrier()
    make_new(steady)
    node.stop()
    for place in places:
        shutil.rmtree(place)
        copy(place.with_suffix(".backup"), place)
    node.save("unknown", "of any age")
    return steady, node


def check_taken(steady: Node, node: Node) -> None:
    node.barrier()
    assert steady.texts() == NEW and node.texts() == NEW, (steady.texts(), node.texts())
    assert aside(node.directory)["unknown"] == "of any age"
    node.save("later")
    node.barrier()
    assert steady.texts() == NEW | {"later": "text\n"}


def a_restored_directory_takes_the_files_of_the_cluster(nodes: Cluster) -> None:
    steady, node = restore(nodes, with_state=False)
    node.start()
    check_taken(steady, node)
    assert OLD.items() <= aside(node.directory).items()
    node.stop()
    node.start()
    until("status lists them", lambda: ".lockstep/aside/customers/meier" in node.ask("status"))


def a_restored_node_goes_on_taking_after_kills(nodes: Cluster) -> None:
    steady, node = restore(nodes, with_state=True)
    for number in range(1000):
        node.save(f"many/{number}")
    steady.stop()
    node.start()
    node.kill()
    steady.start()
    node.start()
    until("the first file is aside", (node.directory / ".lockstep/aside").exists)
    node.kill()
    node.start()
    check_taken(steady, node)


def a_directory_that_is_restored_under_its_running_node_is_taken(nodes: Cluster) -> None:
    steady, node = nodes.add(), nodes.add()
    write_old(steady)
    node.stop()
    copy(node.directory, backup := nodes.root / "backup")
    node.start()
    node.barrier()
    make_new(steady)
    (backup / "unknown").write_text("of any age")
    node.directory.rename(nodes.root / "replaced")
    backup.rename(node.directory)
    until("the copy is recognised", lambda: "is an older copy" in node.log.read_text())
    check_taken(steady, node)


def an_older_image_of_the_directory_is_taken(nodes: Cluster) -> None:
    steady, machine = nodes.add(), Machine(nodes, has_state=False)
    node, older = machine.node, nodes.root / "older.image"
    write_old(steady)
    node.kill()
    with machine.unmounted() as image:
        copy(image, older)
    node.start()
    node.barrier()
    make_new(steady)
    node.kill()
    with machine.unmounted() as image:
        older.replace(image)
    node.save("unknown", "of any age")
    node.start()
    check_taken(steady, node)


def an_older_disk_is_taken_and_edits_beside_it_are_sent(nodes: Cluster) -> None:
    steady, node, disk = with_older_disk(nodes)
    node.stop()
    disk.unmount()
    disk.mount(disk.older)
    for path in ("media/unknown", "media/customers/unknown"):  # no directory has an early ctime any more
        (node.directory / path).write_text("of any age")
    node.save("beside")
    node.start()
    node.barrier()
    assert steady.texts() == replicated(node) == below("media", NEW) | {"beside": "text\n"}
    assert below("media", OLD | {"unknown": "of any age"}).items() <= aside(disk.top).items()


def an_older_disk_is_taken_while_the_node_runs(nodes: Cluster) -> None:
    steady, node, disk = with_older_disk(nodes)
    disk.unmount()
    until("the disk is missed", lambda: "held" in status(node))
    disk.mount(disk.older)
    until("the disk is recognised", lambda: "the disk at media is an older copy" in node.log.read_text())
    node.barrier()
    assert steady.texts() == replicated(node) == below("media", NEW)
    assert OLD["customers/meier"] in aside(disk.top).values()
    (disk.top / "later").write_text("sent")
    node.barrier()
    assert steady.texts()["media/later"] == "sent"


def a_new_disk_that_was_filled_from_a_backup_is_taken(nodes: Cluster) -> None:
    steady, node, disk = with_older_disk(nodes)
    node.stop()
    disk.unmount()
    disk.format(disk.image)
    disk.mount(disk.image)
    for path, text in OLD.items():
        (disk.top / path).parent.mkdir(exist_ok=True)
        (disk.top / path).write_text(text)
    node.start()
    until("the disk is missed", lambda: "held" in status(node))
    node.ask("restore-removals", "media")
    node.barrier()
    assert steady.texts() == replicated(node) == below("media", NEW)
    assert aside(disk.top) == below("media", OLD)


if __name__ == "__main__":
    run_with_own_mounts(a_restored_directory_takes_the_files_of_the_cluster, a_restored_node_goes_on_taking_after_kills,
                        a_directory_that_is_restored_under_its_running_node_is_taken,
                        an_older_image_of_the_directory_is_taken, an_older_disk_is_taken_and_edits_beside_it_are_sent,
                        an_older_disk_is_taken_while_the_node_runs, a_new_disk_that_was_filled_from_a_backup_is_taken)

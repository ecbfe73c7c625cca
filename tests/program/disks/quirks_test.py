"""Where file systems differ: mapped writes on tmpfs, flushes on XFS, checksums on Btrfs, and times on bindfs."""
import json
import mmap
import os
import signal
import subprocess
import time
from pathlib import Path

from disks.machines import Machine, mount_for_next_node, run_with_own_mounts
from nodes import Cluster, Node, tool, until


def settle(node: Node) -> None:
    """Afterwards the node trusts the timestamps of its files."""
    node.barrier()
    time.sleep(0.3)
    node.barrier()


def mapping_of(path: Path) -> mmap.mmap:
    with open(path, "r+b") as file:
        return mmap.mmap(file.fileno(), 0)


def count_up(path: Path) -> None:
    with mapping_of(path) as mapped:
        mapped[0] += 1  # tmpfs stamps no write to a page that was read first


def counters_on(node: Node) -> dict[str, str]:
    return {path.name: path.read_text()[0] for path in node.directory.iterdir() if path.is_file()}


def mapped_writes_on_tmpfs_are_edits(nodes: Cluster) -> None:
    other = nodes.add()
    mount_for_next_node(nodes, "-t", "tmpfs", "tmpfs")
    author = nodes.add()
    author.save("small", "0")
    author.save("large", "0" * (2 << 20))
    os.link(author.directory / "small", author.directory / "link")
    for count, circumstance in enumerate(("watched", "stopped", "polled"), 1):
        settle(author)
        if circumstance == "stopped":
            author.kill()
        count_up(author.directory / "small")
        count_up(author.directory / "large")
        if circumstance == "stopped":
            author.options += ["--watcher", "polling"]
            author.start()
        author.barrier()
        assert counters_on(other) == dict.fromkeys(("small", "large", "link"), str(count)), circumstance

    settle(author)
    with mapping_of(author.directory / "large") as mapped:
        (other.directory / "large").unlink()
        other.barrier()
        mapped[0] += 1
    author.barrier()
    assert counters_on(other).get("large") == "4", "an edit wins against a removal"


def verify_on_tmpfs_reports_no_damage(nodes: Cluster) -> None:
    mount_for_next_node(nodes, "-t", "tmpfs", "tmpfs")
    node = nodes.add("--watcher", "polling")
    node.save("counter", "0")
    settle(node)
    count_up(node.directory / "counter")
    node.ask("verify")
    assert node.ask("cat", "counter") == "1"
    assert json.loads(node.ask("status", "--json"))["counters"]["damages_found"] == 0


def overwrites_on_xfs_reach_the_drive(nodes: Cluster) -> None:
    machine = Machine(nodes, "xfs", has_state=False)
    node = machine.node
    # The first committed edit gets a batch and an fsync of its own, so it is made on another volume.
    (node.directory / "memory").mkdir()
    subprocess.check_call(["mount", "-t", "tmpfs", "tmpfs", node.directory / "memory"])
    paths = [node.directory / str(name) for name in ("memory/first", *range(100))]
    for path in paths:
        path.write_bytes(bytes(4096))
    assert node.process
    for letter in (b"a", b"b", b"c"):
        settle(node)
        # A node syncs the whole volume only while the page cache has little to write.
        subprocess.check_call(["sync", "--file-system", machine.top, nodes.root])
        node.process.send_signal(signal.SIGSTOP)
        for path in paths:
            with open(path, "r+b") as file:
                file.write(letter * 4096)
        (machine.top / "other").write_bytes(letter)
        subprocess.check_call(["sync", machine.top / "other"])  # leaves the log of XFS clean
        time.sleep(0.1)
        before = machine.flushes()
        node.process.send_signal(signal.SIGCONT)
        # A barrier would create a file, and so cause a flush of the log. The node's periodic work does so later.
        deadline = time.monotonic() + 5
        while machine.flushes() == before:
            assert time.monotonic() < deadline, "the edits are still in the cache of the drive"
            time.sleep(0.05)


def unreadable_file_stays_damaged_until_it_is_replaced(nodes: Cluster) -> None:
    other, machine = nodes.add(), Machine(nodes, "btrfs", has_state=False)
    node = machine.node
    text = os.urandom(8192).hex()
    other.save("note", text)
    other.barrier()
    settle(node)
    with open(machine.image, "r+b") as image, mmap.mmap(image.fileno(), 0) as disk:
        disk[disk.find(text[:64].encode())] ^= 1
    verified = subprocess.run([os.environ["LOCKSTEP"], "verify"], cwd=node.directory, capture_output=True, text=True)
    assert "`lockstep cat`" in verified.stderr, verified

    def status() -> dict[str, object]:
        asked = subprocess.run([os.environ["LOCKSTEP"], "status", "--json"], cwd=node.directory, capture_output=True)
        return dict(json.loads(asked.stdout))

    other.save("note", "newer")
    until("the edit is committed", lambda: node.ask("cat", "note") == "newer")
    time.sleep(1)
    assert status()["damaged"]
    node.save("note", node.ask("cat", "note"))
    until("the damage has ended", lambda: not status()["damaged"])


def small_step_of_an_mtime_reaches_bindfs(nodes: Cluster) -> None:
    author = nodes.add()
    below = nodes.root / "below"
    below.mkdir()
    tool("bindfs")
    mount_for_next_node(nodes, "-t", "fuse.bindfs", below)
    nodes.add("--state", str(nodes.root / "state"))
    author.save("note")
    for mtime_ns in (1_000_100_000_000, 1_000_600_000_000):
        os.utime(author.directory / "note", ns=(0, mtime_ns))
        author.barrier()
        assert (below / "shared/note").stat().st_mtime_ns == mtime_ns


run_with_own_mounts(
    mapped_writes_on_tmpfs_are_edits,
    verify_on_tmpfs_reports_no_damage,
    overwrites_on_xfs_reach_the_drive,
    unreadable_file_stays_damaged_until_it_is_replaced,
    small_step_of_an_mtime_reaches_bindfs,
)

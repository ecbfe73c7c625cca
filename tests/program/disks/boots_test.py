"""A node starts after a clean stop. It reads its unchanged files in the background, and trusts no clock."""
import json
import mmap
import os
import signal
import subprocess
import time
from pathlib import Path

from disks.machines import Machine, run_with_own_mounts
from nodes import Cluster, Node, tool, until


def stop_at_rest(node: Node) -> None:
    node.barrier()
    time.sleep(0.3)  # a node reads a new file once more
    node.barrier()
    node.stop()


def unverified_bytes(node: Node) -> int:
    return int(json.loads(node.ask("status", "--json"))["counters"]["unverified_bytes"])


def bytes_read_by(node: Node) -> int:
    assert node.process
    return int(Path(f"/proc/{node.process.pid}/io").read_text().split()[1])


def barrier_passes_before_the_files_are_read(nodes: Cluster) -> None:
    machine = Machine(nodes)
    node = machine.node
    # Each name is read by itself, so hard links give much to read on a small disk.
    size, names = 8 << 20, 64
    original = machine.top / "original"
    original.write_bytes(os.urandom(size))
    for name in range(names):
        os.link(original, node.directory / str(name))
    stop_at_rest(node)
    machine.reboot()

    node.start()
    node.barrier()
    assert bytes_read_by(node) < size * names, "the barrier has waited for all files"
    assert unverified_bytes(node) > 0
    until("all files are verified", lambda: unverified_bytes(node) == 0)
    assert bytes_read_by(node) >= size * names


def other_bytes_under_equal_timestamps_become_a_conflict_copy(nodes: Cluster) -> None:
    steady, machine = nodes.add(), Machine(nodes, has_state=False)
    node = machine.node
    old, new = os.urandom(32).hex(), os.urandom(32).hex()
    steady.save("note", old)
    steady.barrier()
    stop_at_rest(node)
    with machine.unmounted() as path, open(path, "r+b") as image, mmap.mmap(image.fileno(), 0) as disk:
        disk.seek(disk.find(old.encode()))
        disk.write(new.encode())
    machine.reboot()

    node.start()
    until("the copy has arrived", lambda: len(steady.texts()) == 2)
    node.barrier()
    assert steady.texts() == node.texts()
    assert {".conflict-" in path: text for path, text in steady.texts().items()} == {False: old, True: new}
    until("all files are verified", lambda: unverified_bytes(node) == 0)


def work_under_a_slow_clock_is_no_rollback(nodes: Cluster) -> None:
    debugfs = tool("debugfs")
    steady, machine = nodes.add(), Machine(nodes)
    node = machine.node
    for path in ("edited", "queue/removed", "queue/kept"):
        steady.save(path, "old")
    steady.barrier()
    stop_at_rest(node)

    (node.directory / "edited").write_text("new")
    (node.directory / "queue/removed").unlink()
    # No call sets a ctime, and a test must not set the machine's clock.
    yesterday = int(time.time()) - 24 * 3600
    script = "".join(f"sif /shared/{path} {t}time @{yesterday}\n" for path in ("edited", "queue") for t in "cm")
    with machine.unmounted() as image:
        subprocess.run([debugfs, "-w", "-f", "-", image], input=script.encode(), capture_output=True, check=True)
    assert int((node.directory / "edited").stat().st_ctime) == yesterday

    node.start()
    node.barrier()
    assert steady.texts() == {"edited": "new", "queue/kept": "old"}, steady.texts()


def a_lost_note_of_the_boot_undoes_no_edit(nodes: Cluster) -> None:
    node, *others = (nodes.add("--election-timeout", "30s") for _ in range(3))
    until("all vote", lambda: "nodes 1, 2 and 3 vote" in node.process.said())
    state = node.directory.with_name("state")
    note = state / "boot"
    for lose in (lambda: note.write_bytes(note.read_bytes()[:-1] + b"x"), note.unlink):
        node.ask("transfer", "1")
        # The node ends before it learns that its save is committed.
        for other in others:
            other.process.send_signal(signal.SIGSTOP)
        text = os.urandom(32).hex()
        node.save("draft", text)
        until("the save is in the log", lambda: any(text.encode() in log.read_bytes() for log in state.glob("wal/*")))
        node.kill()
        for other in others:
            other.process.send_signal(signal.SIGCONT)
        until("the save is committed", lambda: "draft" in others[0].texts())

        (node.directory / "draft").unlink()
        lose()
        node.start()
        node.ask("barrier", "--all")
        assert others[0].texts() == {}, others[0].texts()


run_with_own_mounts(
    barrier_passes_before_the_files_are_read,
    other_bytes_under_equal_timestamps_become_a_conflict_copy,
    work_under_a_slow_clock_is_no_rollback,
    a_lost_note_of_the_boot_undoes_no_edit,
)

"""New bytes are an edit only if something shows a write. Otherwise they become a conflict copy."""
import fcntl
import json
import mmap
import os
import signal
import struct
import subprocess
from collections.abc import Callable
from pathlib import Path

from disks.decay import decay, has, mount_disk
from disks.machines import FS_IOC_SHUTDOWN, KEEP_LOG_UNWRITTEN, Machine, mount_for_next_node, run_with_own_mounts
from nodes import Cluster, Node, tool, until

SIZES = {"small": 1000, "large": 300_000, "thin": 2 << 20}
THIN = ("--spare-max", "0")


def pair(nodes: Cluster, *kinds: str) -> tuple[Node, Node, dict[str, bytes]]:
    """The disk of the second node can decay. There is a folder for each kind, with a file of each size."""
    sound = nodes.add(*THIN)
    mount_disk(nodes)
    failing = nodes.add(*THIN)
    files = {f"{kind}/{name}": os.urandom(size) for kind in kinds for name, size in SIZES.items()}
    for path, content in files.items():
        (sound.directory / path).parent.mkdir(exist_ok=True)
        (sound.directory / path).write_bytes(content)
    settle(sound, failing)
    return sound, failing, files


def settle(*members: Node) -> None:
    for node in 2 * members:
        node.ask("barrier", "--all", "--timeout", "60s")


def copies(node: Node) -> set[bytes]:
    return {path.read_bytes() for path in node.directory.rglob("*.conflict-*")}


def tag(path: Path) -> bytes:
    """Edits the file in place, and keeps its size and mtime."""
    before = path.stat()
    with open(path, "r+b") as file:
        file.write(os.urandom(16))
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    return path.read_bytes()


def tidy(top: Path, files: dict[str, bytes]) -> dict[str, bytes]:
    """Changes each file as its folder says, and writes to none. Returns the good bytes by their new paths."""
    after = {}
    for path, content in files.items():
        kind = path.split("/")[0]
        if kind in ("mv", "over"):
            new_path = f"{path}.jpg" if kind == "mv" else path.replace("over/", "replaced/")
            (top / path).rename(top / new_path)
            after[new_path] = content
        elif kind == "ln":
            os.link(top / path, top / f"{path}.link")
            after |= {path: content, f"{path}.link": content}
        elif kind == "chmod":
            (top / path).chmod(0o600)
            after[path] = content
        elif kind == "chown":
            os.chown(top / path, 0, 0)
            after[path] = content
        elif kind == "parent":
            after[path.replace("parent/", "moved/")] = content
    (top / "parent").rename(top / "moved")
    return after


def check_tidying(nodes: Cluster, act: Callable[[Node, Node, dict[str, bytes]], dict[str, bytes]]) -> None:
    sound, failing, files = pair(nodes, "mv", "over", "replaced", "ln", "chmod", "chown", "parent")
    decay(failing, *(path for path in files if not path.startswith("replaced/")))
    after = act(sound, failing, files)
    settle(sound, failing)
    failing.ask("verify")
    settle(sound, failing)
    for node in (sound, failing):
        assert not [path for path, content in after.items() if not has(node, {path: content})]
        assert all((node.directory / "chmod" / name).stat().st_mode & 0o777 == 0o600 for name in SIZES)


def tidying_spreads_no_damage(nodes: Cluster) -> None:
    check_tidying(nodes, lambda _, failing, files: tidy(failing.directory, files))


def tidying_on_a_stopped_node_spreads_no_damage(nodes: Cluster) -> None:
    def act(_: Node, failing: Node, files: dict[str, bytes]) -> dict[str, bytes]:
        failing.stop()
        after = tidy(failing.directory, files)
        failing.start()
        return after

    check_tidying(nodes, act)


def rotation_on_a_stopped_node_spreads_no_damage(nodes: Cluster) -> None:
    sound, failing, files = pair(nodes, "logs")
    decay(failing, *files)
    failing.stop()
    for path in files:
        (failing.directory / path).rename(failing.directory / f"{path}.1")
        (failing.directory / path).write_text("new")
    failing.start()
    settle(sound, failing)
    for path, content in files.items():
        rotated = sound.directory / f"{path}.1"
        assert (sound.directory / path).read_text() == "new"
        assert not rotated.exists() or rotated.read_bytes() == content, path


def tidying_on_another_node_spreads_no_damage(nodes: Cluster) -> None:
    check_tidying(nodes, lambda sound, _, files: tidy(sound.directory, files))


def watched_edit_that_keeps_size_and_mtime_is_replicated(nodes: Cluster) -> None:
    sound, editor, files = pair(nodes, "plain", "before", "after", "between", "parent", "mapped")
    decay(editor)  # only waits until the node has finished with the files
    top, wanted = editor.directory, {}
    assert editor.process
    editor.process.send_signal(signal.SIGSTOP)  # so that the node sees no state in between
    (top / "parent").rename(top / "moved")
    for name in SIZES:
        wanted[f"plain/{name}"] = tag(top / "plain" / name)
        wanted[f"moved/{name}"] = tag(top / "moved" / name)
        wanted[f"before/{name}.2"] = tag(top / "before" / name)
        (top / "before" / name).rename(top / "before" / f"{name}.2")
        wanted[f"after/{name}.2"] = tag((top / "after" / name).rename(top / "after" / f"{name}.2"))
        between = (top / "between" / name).rename(top / "between" / f"{name}.2")
        wanted[f"between/{name}.3"] = tag(between)
        between.rename(between.with_suffix(".3"))
        mapped = top / "mapped" / name
        before = mapped.stat()
        with open(mapped, "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
            memory[:6] = b"mapped"
        os.utime(mapped, ns=(before.st_atime_ns, before.st_mtime_ns))
        wanted[f"mapped/{name}"] = b"mapped" + files[f"mapped/{name}"][6:]
    editor.process.send_signal(signal.SIGCONT)
    settle(editor, sound)
    assert not [path for path, content in wanted.items() if not has(sound, {path: content})]
    assert not copies(sound)
    assert json.loads(editor.ask("status", "--json"))["counters"]["damages_found"] == 0


def unwatched_edit_that_keeps_size_and_mtime_is_a_conflict_copy(nodes: Cluster) -> None:
    sound, editor, files = pair(nodes, "kept", "removed")
    third = nodes.add(*THIN)
    until("all vote", lambda: '"voter":false' not in sound.ask("status", "--json"))
    decay(editor)
    editor.stop()
    edits = {tag(editor.directory / path) for path in files}
    for name in SIZES:
        (sound.directory / "removed" / name).unlink()
        del files[f"removed/{name}"]
    sound.barrier()
    editor.start()
    settle(editor, sound, third)
    assert has(sound, files) and has(editor, files) and copies(sound) == edits
    assert not [name for name in SIZES if (sound.directory / "removed" / name).exists()]


def write_through_a_mapping_in_memory_is_an_edit(nodes: Cluster) -> None:
    other = nodes.add()
    mount_for_next_node(nodes, "-t", "tmpfs", "tmpfs")
    node = nodes.add()
    node.save("note", "first text")
    settle(node, other)
    decay(node)
    with open(node.directory / "note", "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        (node.directory / "note").chmod(0o600)
        node.barrier()
        memory[:5] = memory[:5].upper()
    settle(node, other)
    assert other.texts() == {"note": "FIRST text"}


def tear_and_pull(top: Path, file: Path) -> None:
    """The new inode of the file reaches the disk, and its bytes do not."""
    file.unlink()
    file.write_bytes(b"never written")
    directory = os.open(file.parent, os.O_RDONLY)
    os.fsync(directory)
    fcntl.ioctl(directory, FS_IOC_SHUTDOWN, struct.pack("I", KEEP_LOG_UNWRITTEN))
    os.close(directory)
    subprocess.check_call(["umount", "--lazy", top])


def file_that_a_pulled_disk_has_torn_replaces_nothing(nodes: Cluster) -> None:
    steady, machine = nodes.add(), Machine(nodes)
    steady.save("note", "good")
    settle(steady, machine.node)
    machine.node.kill()
    machine.write_back()
    tear_and_pull(machine.top, machine.node.directory / "note")
    subprocess.check_call(["mount", "-o", "loop", machine.image, machine.top])
    assert (machine.node.directory / "note").read_bytes() == b""
    machine.node.start()
    settle(machine.node, steady)
    assert has(steady, {"note": b"good"}) and has(machine.node, {"note": b"good"})


def disk_that_returns_to_a_running_node_is_doubted(nodes: Cluster) -> None:
    steady, node = nodes.add(), nodes.add()
    image, top = nodes.root / "usb.image", node.directory / "usb"
    subprocess.check_output([tool("mkfs.ext4"), "-q", image, "64M"])
    top.mkdir()
    subprocess.check_call(["mount", "-o", "loop", image, top])
    nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", top])
    settle(node, steady)
    steady.save("usb/note", "good")
    settle(steady, node)
    assert node.process
    node.process.send_signal(signal.SIGSTOP)
    subprocess.check_call(["sync", "--file-system", top])
    tear_and_pull(top, top / "note")
    node.process.send_signal(signal.SIGCONT)
    until("the disk is missed", lambda: json.loads(node.ask("status", "--json"))["held"])
    subprocess.check_call(["mount", "-o", "loop", image, top])
    until("the torn file is a conflict copy", lambda: copies(steady) == {b""})
    settle(node, steady)
    assert has(steady, {"usb/note": b"good"}) and has(node, {"usb/note": b"good"})


run_with_own_mounts(
    tidying_spreads_no_damage,
    tidying_on_a_stopped_node_spreads_no_damage,
    rotation_on_a_stopped_node_spreads_no_damage,
    tidying_on_another_node_spreads_no_damage,
    watched_edit_that_keeps_size_and_mtime_is_replicated,
    unwatched_edit_that_keeps_size_and_mtime_is_a_conflict_copy,
    write_through_a_mapping_in_memory_is_an_edit,
    file_that_a_pulled_disk_has_torn_replaces_nothing,
    disk_that_returns_to_a_running_node_is_doubted,
)

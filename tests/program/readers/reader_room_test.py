"""Files that a reader has set aside give way to the cluster's files, on real nodes with a small tmpfs."""
import contextlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

from nodes import Cluster, Node, cluster, skip, until

MIB = 1 << 20


def mount(nodes: Cluster, disk: Path, limit: str) -> None:
    disk.mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"mode=755,{limit}", "none", disk], check=True)
    nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", disk])


def start_reader(nodes: Cluster, small: str, limit: str) -> Node:
    """`small` is the mount point, relative to the parent of the reader's directory and state."""
    reader = Node(nodes.root, 2, "--reader", "--join", nodes.nodes[0].ask("invite", "--reader").split()[-1])
    mount(nodes, reader.directory.parent / small, limit)
    reader.directory.mkdir(exist_ok=True)
    reader.log = nodes.root / "reader.log"
    nodes.cleanup.callback(reader.kill)
    reader.start()
    reader.barrier()
    return reader


def aside(top: Path) -> list[str]:
    """The oldest comes first."""
    return sorted((file.name for file in (top / ".lockstep/aside").rglob("*~") if file.is_file()), reverse=True)


def fill_with_cache(reader: Node, top: Path, mib: int) -> list[str]:
    """Later files have smaller names and older modification times."""
    number = 99
    while (room := shutil.disk_usage(top).free - MIB // 2) > 0:
        (top / str(number)).write_bytes(b"c" * min(room, mib * MIB))
        with contextlib.suppress(FileNotFoundError):
            os.utime(top / str(number), (number, number))
        reader.barrier()
        number -= 1
    assert len(aside(top)) == 99 - number
    return aside(top)


def release(author: Node, reader: Node, paths: list[str], size: int) -> None:
    for path in paths:
        author.save(path, os.urandom(size // 2).hex())
    until("the release has arrived", lambda: all((reader.directory / path).exists() for path in paths))


def oldest_go_and_only_as_many_as_needed(nodes: Cluster) -> None:
    author, reader = nodes.add(), start_reader(nodes, ".", "size=80M")
    before = fill_with_cache(reader, reader.directory, 6)
    reader.kill()
    reader.start()
    release(author, reader, ["release"], 5 * MIB)
    left = aside(reader.directory)
    assert len(before) // 2 <= len(left) < len(before) and left == before[-len(left):], left
    assert any("lack room" in line and before[0] in line for line in reader.log.read_text().splitlines())


def log_gets_room_for_small_files(nodes: Cluster) -> None:
    author, reader = nodes.add(), start_reader(nodes, ".", "size=120M")
    fill_with_cache(reader, reader.directory, 6)
    release(author, reader, [f"page{number}" for number in range(300)], 60_000)
    assert aside(reader.directory)


def only_the_full_disk_gives_way_and_only_if_that_helps(nodes: Cluster) -> None:
    author = nodes.add()
    author.save("media/logo")
    author.barrier()
    reader = start_reader(nodes, "shared/media", "size=12M")
    reader.save("notes")
    before = fill_with_cache(reader, media := reader.directory / "media", 2)
    author.save("media/film", os.urandom(7 * MIB).hex())
    until("the film is refused", lambda: "unwritable" in reader.ask("status"))
    release(author, reader, ["media/clip"], MIB)
    assert before[-1] in aside(media) and aside(reader.directory) == ["notes.~1~"]


def lack_of_inodes_counts(nodes: Cluster) -> None:
    author, reader = nodes.add(), start_reader(nodes, "shared", "size=80M,nr_inodes=100")
    for number in range(os.statvfs(reader.directory).f_ffree - 10):
        (reader.directory / f"session{number}").touch()
    reader.barrier()
    release(author, reader, [f"page{number}" for number in range(20)], 100)


if sys.argv[1:] != ["unshared"]:
    unshare = ["unshare", "--mount"] + (["--map-root-user"] if os.getuid() != 0 else [])
    if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
        skip("this user may not mount a tmpfs")
    os.execvp("unshare", [*unshare, sys.executable, "-B", "-u", __file__, "unshared"])

for case in (
    oldest_go_and_only_as_many_as_needed,
    log_gets_room_for_small_files,
    only_the_full_disk_gives_way_and_only_if_that_helps,
    lack_of_inodes_counts,
):
    print(case.__name__)
    with cluster() as members:
        case(members)

"""A purge on real nodes: it waits for each node that can destroy a secret, and names the places that it cannot reach."""
import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from nodes import PATIENCE_S, Cluster, Node, cluster, skip, until

MARK = b"the secret of this test"


def secret(size: int) -> bytes:
    """Each chunk of it has the mark."""
    return b"".join(MARK + os.urandom(4096) for _ in range(size // 4096))


def holders(top: Path) -> list[Path]:
    found = []
    for path in top.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file() and MARK in path.read_bytes():
                found.append(path)
    return found


def settle(node: Node) -> None:
    node.ask("barrier", "--all", "--readers", "--timeout", f"{PATIENCE_S}s")


def begin_purge(node: Node, path: str) -> subprocess.Popen[str]:
    command = [os.environ["LOCKSTEP"], "history", "purge", path]
    return subprocess.Popen(command, cwd=node.directory, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)


def remarks_of(purge: subprocess.Popen[str]) -> str:
    remarks = purge.communicate(timeout=3 * PATIENCE_S)[1]
    assert purge.returncode == 0, remarks
    return remarks


@contextlib.contextmanager
def paused(node: Node) -> Iterator[None]:
    node.process.send_signal(signal.SIGSTOP)
    yield
    node.process.send_signal(signal.SIGCONT)


def three_voters(nodes: Cluster, *options: str) -> list[Node]:
    voters = [nodes.add(*options) for _ in range(3)]
    until("all three vote", lambda: "learner" not in voters[0].ask("members"))
    return voters


def late_transfers_keep_no_secret(nodes: Cluster) -> None:
    """The paused node learns of the contents from their author and from the leader, in any order."""
    _, author, late = three_voters(nodes, "--spare-max", "0")
    (keys := author.directory / "keys").mkdir()
    with paused(late):
        for size in (300_000, 600_000, 2_000_000, 9_000_000):
            (keys / str(size)).write_bytes(secret(size))
        author.barrier()
    settle(author)
    for key in list(keys.iterdir()):
        key.unlink()
    assert remarks_of(begin_purge(author, "keys")) == ""
    assert not holders(nodes.root), holders(nodes.root)


def busy_node_is_awaited(nodes: Cluster) -> None:
    author, _, busy = three_voters(nodes)
    (author.directory / "key").write_bytes(secret(2_000_000))
    settle(author)
    (author.directory / "key").unlink()
    with paused(busy):
        began = time.monotonic()
        purge = begin_purge(author, "key")
        with contextlib.suppress(subprocess.TimeoutExpired):
            purge.wait(3)
        assert purge.poll() is None or time.monotonic() - began > 4, purge.stderr.read()
    assert "node 3 is unreachable" in remarks_of(purge) or not holders(nodes.root)


def other_holders_are_named(nodes: Cluster) -> None:
    first, author, absent = three_voters(nodes)
    reader = Node(nodes.root, 4, "--reader", "--join", first.ask("invite", "--reader").split()[-1])
    nodes.cleanup.callback(reader.kill)
    reader.start()
    reader.barrier()
    author.save("key", "secret")
    settle(author)
    reader.save("key", "secret, edited")
    reader.barrier()
    absent.kill()
    with open(first.directory / "key", "a"):
        (author.directory / "key").unlink()
        remarks = remarks_of(begin_purge(author, "key"))
    assert "node 3 is unreachable" in remarks, remarks
    assert "node 4 may still have such a content: it has files in .lockstep/aside" in remarks, remarks
    assert "node 1 may still have such a content: a program" in remarks, remarks


def absent_disk_is_named(nodes: Cluster) -> None:
    author, other = nodes.add("--spare-max", "0"), nodes.add("--spare-max", "0")
    disk, place = nodes.root / "disk", other.directory / "media"
    for path in (disk, place):
        path.mkdir()
        nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", "--quiet", path])
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", disk], check=True)
    subprocess.run(["mount", "--bind", disk, place], check=True)
    settle(other)
    (author.directory / "media/key").write_bytes(secret(2_000_000))
    settle(author)
    other.ask("history", "trim")
    (author.directory / "media/key").unlink()
    settle(author)
    assert holders(disk)
    subprocess.run(["umount", "--lazy", place], check=True)
    remarks = remarks_of(begin_purge(author, "media/key"))
    assert "node 2 may still have such a content: the disk of media is absent" in remarks, remarks
    subprocess.run(["mount", "--bind", disk, place], check=True)
    until("the disk is purged", lambda: not holders(disk))


if sys.argv[1:2] != ["unshared"]:
    unshare = ["unshare", "--mount"] + (["--map-root-user"] if os.getuid() != 0 else [])
    if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
        skip("this user may not mount a tmpfs")
    os.execvp("unshare", [*unshare, sys.executable, "-B", "-u", __file__, "unshared", *sys.argv[1:]])

for case in (late_transfers_keep_no_secret, busy_node_is_awaited, other_holders_are_named, absent_disk_is_named):
    if case.__name__ in sys.argv or not sys.argv[2:]:
        with cluster() as members:
            case(members)
        print(case.__name__)

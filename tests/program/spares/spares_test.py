"""Files that are stored once, on real nodes: the option, the status, and the undo that needs other nodes."""
import json
import os
import subprocess
import time
from typing import Any

from nodes import PATIENCE_S, Cluster, Node, cluster, skip, until

MIB = 1 << 20


def run(node: Node, *words: str) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([os.environ["LOCKSTEP"], *words], cwd=node.directory, capture_output=True, timeout=PATIENCE_S)


def status(node: Node) -> Any:
    return json.loads(node.ask("status", "--json"))


def settle(*nodes: Node) -> None:
    for node in nodes:
        node.ask("barrier", "--all", "--timeout", f"{PATIENCE_S}s")


def thin_file(author: Node, name: str, size: int = 2 * MIB) -> tuple[bytes, str]:
    """Returns its content and its index, once the author has no spare of it."""
    (author.directory / name).write_bytes(content := os.urandom(size))
    settle(author)
    until("the spare is dropped", lambda: author.ask("history", "trim") and status(author)["chunk_bytes"] < MIB)
    return content, str(status(author)["applied"])


def refusal(node: Node, command: str, name: str, index: str) -> str:
    done = run(node, command, name, "--at", index)
    assert done.returncode == 3 and name.encode() in done.stderr, (done.returncode, done.stderr)
    assert command != "cat" or not done.stdout
    return done.stderr.decode()


def wrong_budgets_are_refused(one: Node, _: Node) -> None:
    for text in ("", "none", "-1", "8", "10%", "99999999999T"):
        done = run(one, "run", ".", "--spare-max", text)
        assert done.returncode == 2 and done.stderr.count(b"\n") == 1 and b"--spare-max" in done.stderr, done


def undo_needs_a_peer(one: Node, two: Node) -> None:
    content, index = thin_file(one, "film", 8 * MIB)
    assert "1 file (8.0 MiB) is stored once on this node" in one.ask("status")
    two.kill()
    os.truncate(one.directory / "film", 6 * MIB)
    for command in ("cat", "restore"):
        assert "node 2 did not answer" in refusal(one, command, "film", index)
    two.start()
    settle(one)
    assert run(one, "cat", "film", "--at", index).stdout == content
    one.ask("restore", "film", "--at", index)
    assert (two.directory / "film").read_bytes() == content


def change_on_all_nodes_is_final(one: Node, two: Node) -> None:
    _, index = thin_file(one, "clip")
    for node in (one, two):
        node.kill()
    for node in (one, two):
        os.truncate(node.directory / "clip", 0)
        node.start()
    settle(one, two)
    assert "did not answer" not in refusal(two, "cat", "clip", index)


def purge_spares_only_the_present_version(one: Node, two: Node) -> None:
    _, purged = thin_file(one, "secret")
    content, present = thin_file(one, "secret")
    two.kill()
    run(one, "history", "purge", "secret")
    assert "did not answer" not in refusal(one, "cat", "secret", purged)
    two.start()
    (one.directory / "secret").unlink()
    settle(one)
    assert run(one, "cat", "secret", "--at", present).stdout == content


def last_member_makes_all_spares(one: Node, _: Node) -> None:
    content, index = thin_file(one, "photo")
    one.ask("member", "remove", "2")
    (one.directory / "photo").unlink()
    one.barrier()
    assert status(one)["spare_max"] is None
    assert run(one, "cat", "photo", "--at", index).stdout == content


def can_clone(nodes: Cluster) -> bool:
    (nodes.root / "original").write_bytes(os.urandom(8192))
    command = ["cp", "--reflink=always", "original", "clone"]
    return subprocess.run(command, cwd=nodes.root, capture_output=True).returncode == 0


for case in (
    wrong_budgets_are_refused,
    undo_needs_a_peer,
    change_on_all_nodes_is_final,
    purge_spares_only_the_present_version,
    last_member_makes_all_spares,
):
    began = time.monotonic()
    with cluster() as pair:
        if can_clone(pair):
            skip("no file is thin where files can be cloned: set TMPDIR to ext4 or a tmpfs")
        first, second = pair.add("--spare-max", "0"), pair.add("--spare-max", "0")
        until("the budget applies", lambda: status(second)["spare_max"] == 0)
        case(first, second)
    print(f"{case.__name__}: {time.monotonic() - began:.1f} s")

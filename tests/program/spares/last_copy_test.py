"""`restore` and `resolve` destroy no thin file, on a real node whose only peer is lost."""
import json
import os
import subprocess
import sys

from nodes import PATIENCE_S, Cluster, Node, cluster, skip, until

MIB = 1 << 20


def run(node: Node, *words: str) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([os.environ["LOCKSTEP"], *words], cwd=node.directory, capture_output=True, timeout=PATIENCE_S)


def number(node: Node, key: str) -> int:
    return json.loads(node.ask("status", "--json"))[key]


def pair(nodes: Cluster, *options: str) -> tuple[Node, Node]:
    (nodes.root / "original").write_bytes(os.urandom(8192))
    clone = subprocess.run(["cp", "--reflink=always", "original", "clone"], cwd=nodes.root, capture_output=True)
    if clone.returncode == 0:
        skip("no file is thin where files can be cloned: set TMPDIR to ext4 or a tmpfs")
    both = nodes.add("--spare-max", "0", *options), nodes.add("--spare-max", "0")
    until("the budget applies", lambda: number(both[1], "spare_max") == 0)
    return both


def store_once(node: Node, contents: dict[str, bytes]) -> str:
    """Returns an index that has these files."""
    for name, content in contents.items():
        (node.directory / name).write_bytes(content)
    node.ask("barrier", "--all", "--timeout", f"{PATIENCE_S}s")
    until("the spares are dropped", lambda: node.ask("history", "trim") and number(node, "chunk_bytes") < MIB)
    return str(number(node, "applied"))


def large(*names: str) -> dict[str, bytes]:
    return {name: os.urandom(MIB) for name in names}


def files(node: Node) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in node.directory.iterdir() if path.is_file()}


def exchanged_names_need_no_history(nodes: Cluster) -> None:
    node, lost = pair(nodes, "--history-age", "0")
    index = store_once(node, photos := large("1", "2", "3"))
    lost.kill()
    for old, new in ("10", "21", "32", "03"):
        (node.directory / old).rename(node.directory / new)
        node.barrier()
    node.ask("restore", ".", "--at", index)
    assert files(node) == photos


def restore_has_an_undo(nodes: Cluster) -> None:
    node, lost = pair(nodes)
    (node.directory / "was_directory").mkdir()
    before = store_once(node, {"replaced": b"small"})
    (node.directory / "was_directory").rmdir()
    newer = large("replaced", "removed", "was_directory")
    newer["twin"] = newer["removed"]
    after = store_once(node, newer)
    lost.kill()
    node.ask("restore", ".", "--at", before, "--delete")
    assert files(node) == {"replaced": b"small"}
    node.kill()
    node.start()
    node.barrier()
    node.ask("history", "trim")
    node.ask("restore", ".", "--at", after, "--delete")
    assert files(node) == newer


def resolve_keeps_the_other_version(nodes: Cluster) -> None:
    node, lost = pair(nodes)
    index = store_once(node, versions := large("a", "a.conflict-n2-5", "b", "b.conflict-n2-6"))
    lost.kill()
    node.ask("resolve", "a.conflict-n2-5", "--keep", "copy")
    node.ask("resolve", "b.conflict-n2-6", "--keep", "original")
    assert files(node) == {"a": versions["a.conflict-n2-5"], "b": versions["b"]}
    for name, content in versions.items():
        assert run(node, "cat", name, "--at", index).stdout == content, name


def newer_files_stay_after_a_miss(nodes: Cluster) -> None:
    node, lost = pair(nodes)
    index = store_once(node, large("dump"))
    lost.kill()
    (node.directory / "dump").unlink()
    node.save("dump.gz")
    node.barrier()
    for options in (["--dry-run"], []):
        done = run(node, "restore", ".", "--at", index, "--delete", *options)
        assert done.returncode == 3 and b"node 2 did not answer" in done.stderr, done
        assert b"1 newer path stays" in done.stderr and list(files(node)) == ["dump.gz"], done


for case in (
    exchanged_names_need_no_history,
    restore_has_an_undo,
    resolve_keeps_the_other_version,
    newer_files_stay_after_a_miss,
):
    if case.__name__ in sys.argv or not sys.argv[1:]:
        with cluster() as members:
            case(members)
        print(case.__name__)

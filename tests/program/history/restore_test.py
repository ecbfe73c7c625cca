"""`lockstep restore` beside other people's edits: what it says of them, and how --removals leaves them alone."""
import json
import os
import shutil
import subprocess
import sys

from nodes import Cluster, Node, run_cases


def index_after_barrier(node: Node) -> int:
    node.barrier()
    return json.loads(node.ask("log", "--json", "-n", "1"))["index"]


def a_restore_names_the_newer_files_that_it_replaces(nodes: Cluster) -> None:
    node = nodes.add()
    for path in ("report", "same", "lost"):
        node.save(path, "old")
    at = ("restore", ".", "--at", str(index_after_barrier(node)), "--delete")
    (node.directory / "lost").unlink()
    for path in ("report", "later"):
        node.save(path, "new")
    assert node.ask(*at, "--dry-run").splitlines()[:3] == [
        "would restore lost",
        "would replace the newer version of report",
        "would remove later",
    ]
    lines = [json.loads(line) for line in node.ask(*at, "--dry-run", "--json").splitlines()]
    assert [line["path"] for line in lines if line.get("replaces")] == ["report"]
    assert node.ask(*at).splitlines()[:3] == [
        "replaced the newer version of report",
        "removed later",
        "restored 2 paths, and removed 1",
    ]


def chosen_removals_are_undone_and_nothing_else(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    for path in ("earlier", "later", "theirs", "work/project/a", "work/project/b", "work/project/edited"):
        one.save(path, "old")
    one.barrier()
    (one.directory / "earlier").unlink()
    first = index_after_barrier(one) + 1
    (one.directory / "work/project/a").unlink()
    one.barrier()
    (two.directory / "theirs").unlink()
    two.save("work/project/edited", "new")
    two.barrier()
    shutil.rmtree(one.directory / "work/project")
    last = index_after_barrier(one)
    (one.directory / "later").unlink()
    one.save("work/project/b", "written since")
    one.barrier()

    two.ask("restore", ".", "--removals", f"{first}-{last}")
    assert one.texts() == {"work/project/a": "old", "work/project/b": "written since", "work/project/edited": "new"}


def a_restore_opens_a_directory_after_its_secrets_are_gone(nodes: Cluster) -> None:
    node = nodes.add()
    node.save("d/changed", "public")
    (node.directory / "d").chmod(0o755)
    before = index_after_barrier(node)
    (node.directory / "d").chmod(0o700)
    for path in ("d/changed", "d/new"):
        node.save(path, "secret")
    node.barrier()

    steps = node.ask("restore", "d", "--at", str(before), "--delete", "--json").splitlines()[:-1]
    assert [json.loads(step)["path"] for step in steps] == ["d/changed", "d/new", "d"], steps
    assert (node.directory / "d").stat().st_mode & 0o777 == 0o755 and node.texts() == {"d/changed": "public"}


def wrong_indexes_are_refused(nodes: Cluster) -> None:
    node = nodes.add()
    node.save("file")
    index = index_after_barrier(node)
    (node.directory / "file").unlink()
    wrong = [(2, [text]) for text in ("", "x", "5-", "9-5", "1-2-3")] + [(2, ["1-2", "--at", "1"]), (1, [f"1-{index}"])]
    for status, words in wrong:
        command = [os.environ["LOCKSTEP"], "restore", ".", "--removals", *words]
        done = subprocess.run(command, cwd=node.directory, capture_output=True, text=True)
        assert done.returncode == status and done.stderr.count("\n") == 1 and node.texts() == {}, done


run_cases(
    [
        a_restore_names_the_newer_files_that_it_replaces,
        chosen_removals_are_undone_and_nothing_else,
        a_restore_opens_a_directory_after_its_secrets_are_gone,
        wrong_indexes_are_refused,
    ],
    sys.argv[1:],
)

"""`lockstep conflicts PATH`, `resolve` with several copies, and the originals of hidden copies, on real nodes."""
import json
import os
import subprocess
import sys

from nodes import Cluster, Node, run_cases


def make_conflicts(winner: Node, loser: Node, *paths: str, text: str = "copy\n") -> None:
    loser.stop()
    for path in paths:
        winner.save(path, "original of " + text)
        loser.save(path, text)
    winner.barrier()
    loser.start()
    loser.barrier()


def listed(node: Node, *path: str) -> list[dict[str, str]]:
    return [json.loads(line) for line in node.ask("conflicts", "--json", *path).splitlines()]


def refusal(node: Node, *words: str) -> str:
    before = node.texts()
    done = subprocess.run([os.environ["LOCKSTEP"], *words], cwd=node.directory, capture_output=True, text=True)
    assert done.returncode == 1 and done.stderr.count("\n") == 1 and node.texts() == before, done
    return done.stderr


def a_path_selects_its_copies(nodes: Cluster) -> None:
    one, two, _ = nodes.add(), nodes.add(), nodes.add()
    one.save("calm")
    make_conflicts(one, two, "wiki/a.txt", "wiki/old/b.txt", "wiki2", "c")

    def originals(*path: str) -> list[str]:
        return sorted(line["original"] for line in listed(one, *path))

    assert originals() == originals(str(one.directory)) == originals(str(one.directory.with_name("state")))
    assert originals() == ["c", "wiki/a.txt", "wiki/old/b.txt", "wiki2"]
    assert originals("wiki") == ["wiki/a.txt", "wiki/old/b.txt"]
    assert originals("wiki/a.txt") == originals(listed(one, "wiki/a.txt")[0]["path"]) == ["wiki/a.txt"]
    assert originals("calm") == []
    assert "does not exist" in refusal(one, "conflicts", "wiky")


def several_copies_are_resolved_at_once(nodes: Cluster) -> None:
    one, two, _ = nodes.add(), nodes.add(), nodes.add()
    make_conflicts(one, two, "a", "b", "c")
    make_conflicts(one, two, "c", text="later\n")
    a, b, c = ([line["path"] for line in listed(one, name)] for name in "abc")
    assert "is no conflict copy" in refusal(one, "resolve", *a, "b", "--keep", "copy")
    assert "copies of the same file" in refusal(one, "resolve", *a, *c, "--keep", "copy")
    one.ask("resolve", *a, *b, *a, "--keep", "copy")
    one.ask("resolve", "--keep", "original", *c)
    assert two.texts() == {"a": "copy\n", "b": "copy\n", "c": "original of later\n"}


def a_hidden_copy_takes_the_name_of_its_removed_original(nodes: Cluster) -> None:
    one, two, _ = (nodes.add("--hide-conflicts") for _ in range(3))
    make_conflicts(one, two, "a.php", ".env")
    for name in ("a.php", ".env"):
        (one.directory / name).unlink()
    one.save(".a.php", "unrelated\n")
    one.barrier()
    copies = listed(one)
    assert sorted(line["original"] for line in copies) == [".env", "a.php"], copies
    one.ask("resolve", *(line["path"] for line in copies), "--keep", "copy")
    assert two.texts() == {"a.php": "copy\n", ".env": "copy\n", ".a.php": "unrelated\n"}


def without_a_record_no_name_is_guessed(nodes: Cluster) -> None:
    one, copy = nodes.add("--hide-conflicts"), ".a.conflict-n3-700.php"
    one.save(copy)
    one.barrier()
    assert "(an edit of .a.php or a.php on node 3" in one.ask("conflicts")
    assert "rename it with `mv`" in refusal(one, "resolve", copy, "--keep", "copy")


run_cases(
    [
        a_path_selects_its_copies,
        several_copies_are_resolved_at_once,
        a_hidden_copy_takes_the_name_of_its_removed_original,
        without_a_record_no_name_is_guessed,
    ],
    sys.argv[1:],
)

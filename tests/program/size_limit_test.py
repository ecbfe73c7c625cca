"""Files beyond the limit of 320 GiB, on real nodes. They are sparse, and must never be read."""
import json
import os
import subprocess
import sys
from pathlib import Path

from nodes import PATIENCE_S, Cluster, Node, run_cases, skip, until

LIMIT = 320 << 30
REASON = "larger than the limit of 320 GiB"


def resize(path: Path, size: int) -> None:
    try:
        os.truncate(path, size)
    except OSError:
        skip("this file system has no files of that size")


def run(node: Node, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([os.environ["LOCKSTEP"], *words], cwd=node.directory, capture_output=True, text=True)


def barrier_names(node: Node, path: str) -> None:
    done = run(node, "barrier", "--timeout", f"{PATIENCE_S}s")
    assert done.returncode == 3 and path in done.stderr and REASON in done.stderr, done


def a_new_file_is_refused_and_delays_no_other(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    (image := nodes.root / "image").touch()
    resize(image, LIMIT + 1)
    image.rename(one.directory / "image")
    one.save("note")
    barrier_names(one, "image")
    assert REASON in run(one, "why", "image").stdout
    assert two.texts() == {"note": "text\n"}
    one.ask("barrier", "--path", "note")
    (one.directory / "image").unlink()
    one.barrier()


def a_file_of_exactly_the_limit_is_read_until_it_grows(nodes: Cluster) -> None:
    one = nodes.add()
    (image := nodes.root / "image").touch()
    resize(image, LIMIT)
    image = image.rename(one.directory / "image")
    until("it is read", lambda: json.loads(run(one, "status", "--json").stdout)["queue_depths"]["large_edits"])
    resize(image, LIMIT + 1)
    barrier_names(one, "image")


def a_replicated_file_keeps_its_last_version_until_it_shrinks(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    one.save("image", "boot sector")
    one.barrier()
    resize(one.directory / "image", 8 << 40)
    barrier_names(one, "image")
    one.stop()
    one.start()
    barrier_names(one, "image")
    assert two.texts() == {"image": "boot sector"}
    resize(one.directory / "image", 4)
    one.barrier()
    assert two.texts() == {"image": "boot"}


def an_edit_from_elsewhere_does_not_replace_the_grown_file(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    one.save("image", "boot sector")
    one.barrier()
    resize(one.directory / "image", LIMIT + 1)
    barrier_names(one, "image")
    two.save("image", "another")
    barrier_names(two, "image")
    assert (one.directory / "image").stat().st_size == LIMIT + 1
    resize(one.directory / "image", 4)
    one.barrier()
    assert sorted(two.texts().values()) == ["another", "boot"]


run_cases(
    [
        a_new_file_is_refused_and_delays_no_other,
        a_file_of_exactly_the_limit_is_read_until_it_grows,
        a_replicated_file_keeps_its_last_version_until_it_shrinks,
        an_edit_from_elsewhere_does_not_replace_the_grown_file,
    ],
    sys.argv[1:],
)

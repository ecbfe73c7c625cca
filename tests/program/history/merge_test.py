"""`lockstep resolve --merge` on real nodes: it finds the true base, and changes nothing if it cannot merge."""
import json
import os
import signal
import subprocess
import sys
from pathlib import Path

from nodes import Cluster, Node, run_cases, tool, until

DIFF3 = tool("diff3")


def text(count: int = 9, **changed: str) -> str:
    """Numbered lines, with other words for some: text(l2="new")."""
    return "".join(changed.get(f"l{number}", f"line {number}") + "\n" for number in range(1, count + 1))


def commit(node: Node, files: dict[str, str]) -> None:
    for path, content in files.items():
        node.save(path, content)
    node.barrier()


def conflict(winner: Node, loser: Node, ours: list[dict[str, str]], theirs: dict[str, str]) -> None:
    """`winner` commits each of `ours` while `loser` is down and saves `theirs`."""
    loser.stop()
    for files in ours:
        commit(winner, files)
    for path, content in theirs.items():
        loser.save(path, content)
    loser.start()
    loser.barrier()


def copy_of(node: Node, stem: str) -> str:
    [copy] = node.directory.glob(f"{stem}.conflict-*")
    return str(copy.relative_to(node.directory))


def merge(node: Node, copy: str, programs: Path | None = None) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PATH": str(programs)} if programs else None
    command = [os.environ["LOCKSTEP"], "resolve", copy, "--merge"]
    return subprocess.run(command, cwd=node.directory, capture_output=True, text=True, env=environment)


def refusal(node: Node, stem: str, status: int = 1, programs: Path | None = None) -> str:
    before = node.texts()
    done = merge(node, copy_of(node, stem), programs)
    assert done.returncode == status and done.stderr.count("\n") == 1 and node.texts() == before, done
    return done.stderr


def the_base_is_what_the_author_of_the_copy_had(nodes: Cluster) -> None:
    one, two, three = nodes.add(), nodes.add(), nodes.add()
    commit(one, {"d/plan.txt": text(l1="older")})
    commit(one, {"d/plan.txt": text()})
    conflict(one, three, [{"d/plan.txt": text(l1="a")}, {"d/plan.txt": text(l1="a", l3="b")}], {"d/plan.txt": text(l9="z")})
    commit(two, {"d/plan.txt": text(l1="a", l3="b", l5="c"), copy_of(two, "d/plan"): text(l7="y", l9="z")})
    (two.directory / "d").rename(two.directory / "e")
    plan = two.directory / "e/plan.txt"
    plan.chmod(0o750)
    if os.geteuid() == 0:
        os.chown(plan, 1234, 4321)
    two.barrier()
    two.kill()
    two.start()
    two.barrier()
    before = plan.stat()
    assert "try `resolve --merge`" in two.ask("conflicts")
    assert two.ask("resolve", copy_of(two, "e/plan"), "--merge").startswith("merged the copy into e/plan.txt\n")
    for node in nodes.nodes:
        assert node.texts() == {"e/plan.txt": text(l1="a", l3="b", l5="c", l7="y", l9="z")}
    after = plan.stat()
    assert (after.st_mode, after.st_uid, after.st_gid) == (before.st_mode, before.st_uid, before.st_gid)


def the_copy_of_several_offline_saves_is_merged(nodes: Cluster) -> None:
    one, two, three = nodes.add(), nodes.add(), nodes.add()
    until("all three vote", lambda: json.loads(one.ask("status", "--json"))["may_fail"] == 1)
    commit(one, {"plan": text()})
    one.stop()
    two.stop()
    until("the node has no leader", lambda: json.loads(three.ask("status", "--json"))["leader"] == 0)
    three.save("plan", text(l9="first"))
    until("the save is proposed", lambda: json.loads(three.ask("status", "--json"))["queue_depths"]["proposals"])
    three.save("plan", text(l7="y", l9="z"))
    assert three.process
    three.process.send_signal(signal.SIGSTOP)
    one.start()
    two.start()
    commit(one, {"plan": text(l1="a")})
    three.process.send_signal(signal.SIGCONT)
    three.barrier()
    three.ask("resolve", copy_of(three, "plan"), "--merge")
    assert one.texts() == {"plan": text(l1="a", l7="y", l9="z")}


def texts_of_every_shape_are_merged(nodes: Cluster) -> None:
    one, _, three = nodes.add(), nodes.add(), nodes.add()
    shapes = {
        "moved": text,
        "unended": lambda **changed: text(**changed)[:-1],
        "dos": lambda **changed: text(**changed).replace("\n", "\r\n"),
        "large": lambda **changed: text(150_000, **changed),
        "-same change": lambda **changed: text(l5="both" if changed else "line 5", **changed),
    }
    commit(one, {name: shape() for name, shape in shapes.items()})
    ours = {name: shape(l1="a") for name, shape in shapes.items()}
    conflict(one, three, [ours], {name: shape(l9="z") for name, shape in shapes.items()})
    (one.directory / "moved").rename(one.directory / "renamed")
    for name, shape in shapes.items():
        one.ask("resolve", "./" + copy_of(one, name), "--merge")
        merged = three.directory / ("renamed" if name == "moved" else name)
        assert merged.read_bytes() == shape(l1="a", l9="z").encode(), name
    assert one.ask("conflicts") == "" and len(three.texts()) == len(shapes)


def what_cannot_be_merged_stays(nodes: Cluster) -> None:
    one, _, three = nodes.add(), nodes.add(), nodes.add()
    commit(one, {name: text() for name in ("overlap", "binary", "purged", "removed", "open")})
    ours = {name: text(l1="a") for name in ("overlap", "binary", "new", "purged", "removed", "open")}
    conflict(one, three, [ours], {**dict.fromkeys(ours, text(l9="z")), "overlap": text(l1="b"), "binary": text(l9="\0")})
    (one.directory / "removed").unlink()
    commit(one, {"made.conflict-n2-99999": "by hand"})
    assert "overlap: edit the one that you keep" in refusal(one, "overlap")
    assert "the copy is no text file" in refusal(one, "binary")
    assert "created independently" in refusal(one, "new")
    assert "removed was removed" in refusal(one, "removed")
    assert "no conflict of this cluster" in refusal(one, "made")
    assert "install the package diffutils" in refusal(one, "open", programs=nodes.root)
    with open(one.directory / "open", "a"):
        assert "open for writing" in refusal(one, "open")
    assert [line for line in one.ask("conflicts").splitlines() if "--merge" not in line][0].startswith("binary.")
    one.ask("history", "purge", "purged")
    assert "the common base is gone" in refusal(one, "purged", status=3)


def a_save_during_the_merge_stays(nodes: Cluster) -> None:
    one, _, three = nodes.add(), nodes.add(), nodes.add()
    commit(one, {"plan": text()})
    conflict(one, three, [{"plan": text(l1="a")}], {"plan": text(l9="z")})
    copy, slow = copy_of(one, "plan"), nodes.root / "diff3"
    for saved, content in (("plan", text(l1="b")), (copy, text(l9="y"))):
        slow.write_text(f'#!/bin/sh\nprintf %s "{content}" >{saved}\nPATH={os.environ["PATH"]} exec {DIFF3} "$@"\n')
        slow.chmod(0o755)
        expected = {**one.texts(), saved: content}
        done = merge(one, copy, programs=nodes.root)
        assert done.returncode == 1 and "stays" in done.stderr and one.texts() == expected, done
    one.ask("resolve", copy, "--merge")
    assert three.texts() == {"plan": text(l1="b", l9="y")}


def a_file_that_is_older_than_the_history_is_merged(nodes: Cluster) -> None:
    one, _ = nodes.add("--log-size", "1M"), nodes.add("--log-size", "1M")
    commit(one, {"plan": text()})
    commit(one, {f"filler{number}": f"{number:04}" * 15_000 for number in range(40)})
    until("the log is cut", lambda: json.loads(one.ask("status", "--json"))["counters"]["compactions"])
    late = nodes.add()
    assert int(late.ask("history").split()[2].rstrip(",")) > int(one.ask("log", "plan").split()[0])
    conflict(one, nodes.nodes[1], [{"plan": text(l1="a")}], {"plan": text(l9="z")})
    late.ask("resolve", copy_of(late, "plan"), "--merge")
    assert one.texts()["plan"] == text(l1="a", l9="z")


run_cases(
    [
        the_base_is_what_the_author_of_the_copy_had,
        the_copy_of_several_offline_saves_is_merged,
        texts_of_every_shape_are_merged,
        what_cannot_be_merged_stays,
        a_save_during_the_merge_stays,
        a_file_that_is_older_than_the_history_is_merged,
    ],
    sys.argv[1:],
)

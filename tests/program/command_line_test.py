"""The habits of the command line: paths that name a node, typing errors, host names, and the examples of the help."""
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from nodes import PATIENCE_S, Cluster, Node, NodeProcess, run_cases, skip, until

PROGRAM = os.environ["LOCKSTEP"]


def attempt(*words: str | Path, cwd: str | Path = "/") -> subprocess.CompletedProcess[str]:
    return subprocess.run([PROGRAM, *words], cwd=cwd, capture_output=True, text=True, timeout=PATIENCE_S)


def output(*words: str | Path, cwd: str | Path = "/") -> str:
    done = attempt(*words, cwd=cwd)
    assert done.returncode == 0, f"{words}: {done.stderr}"
    return done.stdout


def refusal(*words: str | Path, cwd: str | Path = "/", status: int = 2) -> str:
    done = attempt(*words, cwd=cwd)
    assert done.returncode == status and done.stderr.count("\n") == 1, done
    return done.stderr


def helps(*command: str) -> Iterator[str]:
    """The help of a command, and of all commands below it."""
    text = output(*command, "--help")
    yield text
    for section in re.findall(r"commands:\n((?: .*\n)+)", text):
        for name in re.findall(r"^  (\S+)", section, re.MULTILINE):
            yield from helps(*command, name)


def make_conflict(winner: Node, loser: Node, won: str = "of the winner\n", lost: str = "of the loser\n") -> Path:
    """Returns the conflict copy on `winner`, which must have a majority without `loser`."""
    loser.stop()
    winner.save("both.txt", won)
    winner.barrier()
    loser.save("both.txt", lost)
    loser.start()
    loser.barrier()
    [copy] = winner.directory.glob("both.conflict-*")
    return copy


def each_example_of_the_help_works(nodes: Cluster) -> None:
    examples = [line for text in helps() for line in re.findall(r"^  lockstep (.+?)  ", text, re.MULTILINE)]
    assert len(examples) >= 5
    node, _, third = nodes.add(), nodes.add(), nodes.add()
    for path, content in (("report.txt", ""), ("node_modules/a.js", ""), ("both.txt", "one\n\ntwo\n")):
        node.save(path, content)
    node.barrier()
    node.save(".lockstepignore", "node_modules/\n*.log\n")
    node.save("notes.log")
    for member in (node, third):
        member.barrier()
    third.save(".lockstepignore", "node_modules/\n")
    for member in (third, node):
        member.barrier()
    copy = make_conflict(node, third, "ONE\n\ntwo\n", "one\n\nTWO\n")
    for number, example in enumerate(examples):
        if example.startswith("run "):
            home = nodes.root / f"home{number}"
            (home / "shared").mkdir(parents=True)
            words = shlex.split(example.replace("~", str(home)).replace("10.0.0.1:8001", nodes.free_address()))
            process = NodeProcess(["env", "-u", "XDG_STATE_HOME", f"HOME={home}", PROGRAM, *words], home / "log")
            nodes.cleanup.callback(process.kill)
            process.wait_until_serving()
            process.stop()
            continue
        node.save("notes.txt")
        node.barrier()
        (node.directory / "notes.txt").unlink()
        node.barrier()
        output(
            *shlex.split(example.replace("~", str(node.directory.parent)).replace("plan.conflict-n2-15.txt", copy.name))
        )
        assert (node.directory / "notes.txt").exists() == (example == "restore ~/shared/notes.txt"), example


def the_help_is_wrapped_and_names_its_values(_: Cluster) -> None:
    for text in helps():
        assert max(map(len, text.splitlines())) <= 100 and "TEXT" not in text and "\n  -C DIR " in text, text
    assert "\nStorage options:\n  --history-age TIME " in output("help", "run")
    for usage in ("restore [OPTIONS] PATH", "cat [OPTIONS] PATH", "log [OPTIONS] [PATH]", "leave [OPTIONS] DIR"):
        assert f"Usage: lockstep {usage}\n" in output("help", usage.split()[0])


def a_typing_error_gets_the_nearest_word(nodes: Cluster) -> None:
    for typed, meant in {
        "statsu": "status",
        "help restor": "restore",
        "verison": "version",
        "conf": "conflicts",
        "member remvoe 3": "remove",
        "history prge x": "purge",
        "run x --lisen=:1": "--listen",
        "status -json": "--json",
        "restore x --dry": "--dry-run",
    }.items():
        assert refusal(*typed.split(), cwd=nodes.root).endswith(f": did you mean {meant}?\n"), typed
    assert refusal("frobnicate") == "lockstep: unknown argument frobnicate (see lockstep --help)\n"
    assert refusal("status", "-x") == "lockstep: unknown argument -x (see lockstep status --help)\n"
    assert "unknown argument purge" in refusal("history", nodes.root, "purge")
    assert output("version") == output("--version")


def a_path_names_its_node(nodes: Cluster) -> None:
    node = nodes.add()
    top, file = node.directory, node.directory / "a/b/notes.txt"
    node.save("a/b/notes.txt", "first\n")
    node.barrier()
    (nodes.root / "shortcut").symlink_to(top / "a")
    for path in (file, file.relative_to(nodes.root), Path("shortcut/b/notes.txt")):
        assert output("cat", path, cwd=nodes.root) == "first\n"
    for command in ("log", "show", "why"):
        assert "a/b/notes.txt" in output(command, file)
    assert "1 intact" in output("verify", file)
    for command in ("conflicts", "history", "history trim"):
        output(*command.split(), top)
    for command in ("accept-removals", "restore-removals"):
        assert "are held at a/b " in refusal(command, top / "a/b", status=1)
        assert "are held at a/b " in refusal(command, "shared/a/b/", cwd=top.parent, status=1)

    shutil.rmtree(top / "a")
    node.barrier()
    undo = output("restore", file).split("to undo: lockstep ")[1]
    assert file.read_text() == "first\n"
    output(*shlex.split(undo))
    assert not file.exists()
    output("history", "purge", file)

    assert "/nowhere/x is not in a replicated directory" in refusal("log", "/nowhere/x", status=1)
    assert "outside the replicated directory" in refusal("log", "../x", cwd=top)
    node.stop()
    assert "belongs to no cluster" in output("leave", "-C", top)


def a_path_decides_between_two_nodes(nodes: Cluster) -> None:
    one, other = nodes.add(), Node(nodes.root, 2)
    nodes.cleanup.callback(other.kill)
    other.start()
    (one.directory / "link").symlink_to(other.directory)
    for node in (one, other):
        node.save("name", f"{node.number}")
        node.barrier()
    assert output("cat", other.directory / "name", cwd=one.directory) == "2"
    assert output("-C", one.directory, "cat", "name", cwd=other.directory) == "1"
    assert "outside the replicated directory" in refusal("-C", one.directory, "cat", other.directory / "name")
    assert output("show", one.directory / "link").startswith("lrwx"), "a replicated link is not followed"
    assert attempt("cat", one.directory / "link/name").returncode == 1


def a_removed_replicated_directory_still_names_its_node(nodes: Cluster) -> None:
    top = nodes.root / "shared"
    top.mkdir()
    (top / "notes.txt").write_text("first\n")
    with mock.patch.dict(os.environ, XDG_STATE_HOME=str(nodes.root / "states")):
        process = NodeProcess([PROGRAM, "run", top], nodes.root / "log")
        nodes.cleanup.callback(process.stop)
        process.wait_until_serving()
        output("barrier", top)
        top.rename(nodes.root / "elsewhere")
        assert output("cat", top / "notes.txt") == "first\n"
        assert f"{top} is gone" in refusal("restore", top / "notes.txt", status=1)
        output("restore", top, "--at", "0s", "--to", nodes.root / "copy")
    assert (nodes.root / "copy/notes.txt").read_text() == "first\n"


def nodes_on_one_host_have_only_ids(nodes: Cluster) -> None:
    one, _, three = nodes.add(), nodes.add(), nodes.add()
    copy = make_conflict(one, three)
    assert re.search(r"made on node 3, kept .*\n +To keep one version, run `lockstep resolve ", one.ask("status"))
    assert one.ask("members").split()[:2] == ["id", "role"]
    assert "  node 1  " in one.ask("log")
    output("resolve", copy, "--keep", "copy")
    assert one.texts() == {"both.txt": "of the loser\n"}
    assert "resolve" not in one.ask("status")


def nodes_on_several_hosts_have_names(nodes: Cluster) -> None:
    unshare = ["unshare", "--uts", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*unshare, "true"]).returncode != 0:
        skip("cannot give a node a host name of its own")
    one, _, three = nodes.add(), nodes.add(), nodes.add()
    for node, host in zip(nodes.nodes, ("oslo", "rome", "lisbon")):
        node.stop()
        node.launcher = [*unshare, "sh", "-c", f'hostname {host} && exec "$@"', "sh"]
        node.start()
    make_conflict(one, three)
    lines = r"\nnode 1 \(oslo(, leader)?\): .*\nnode 2 \(rome(, leader)?\): .*\nnode 3 \(lisbon(, leader)?\): "
    until("status names the hosts", lambda: re.search(lines, one.ask("status")))
    assert "made on node 3 (lisbon), kept" in one.ask("status")
    assert re.match(r"id  host    role .*\n1   oslo    .*\n2   rome    .*\n3   lisbon  ", one.ask("members"))
    assert "  node 1 (oslo)    " in one.ask("log") and "  node 3 (lisbon)  " in one.ask("log")
    assert "(an edit of both.txt on node 3 (lisbon), index " in one.ask("conflicts")


run_cases(
    [
        each_example_of_the_help_works,
        the_help_is_wrapped_and_names_its_values,
        a_typing_error_gets_the_nearest_word,
        a_path_names_its_node,
        a_path_decides_between_two_nodes,
        a_removed_replicated_directory_still_names_its_node,
        nodes_on_one_host_have_only_ids,
        nodes_on_several_hosts_have_names,
    ],
    sys.argv[1:],
)

"""`lockstep untrack` on real nodes: this node keeps its files, whatever happens meanwhile, and the others lose theirs."""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys

from nodes import PATIENCE_S, Cluster, Node, run_cases, until


def attempt(node: Node, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([os.environ["LOCKSTEP"], *words], cwd=node.directory, capture_output=True, text=True)


def refusal(node: Node, *words: str) -> str:
    done = attempt(node, "untrack", *words)
    assert done.returncode == 1 and done.stderr.count("\n") == 1, done
    return done.stderr


def three_voters(nodes: Cluster) -> tuple[Node, Node, Node]:
    one, two, three = nodes.add(), nodes.add(), nodes.add()
    until("all three vote", lambda: json.loads(one.ask("status", "--json"))["may_fail"] == 1)
    return one, two, three


def replicate(node: Node, paths: list[str], rules: str) -> dict[str, str]:
    """Adds the rules once the paths are replicated. Returns all files."""
    for path in paths:
        node.save(path, path)
    node.barrier()
    node.save(".lockstepignore", rules)
    node.barrier()
    return node.texts()


def replicated(node: Node) -> set[str]:
    entries = map(json.loads, node.ask("show", "--json").splitlines())
    return {entry["path"] for entry in entries} - {"", ".lockstepignore"}


def begin_untrack(node: Node, path: str) -> None:
    """Has the node begin, without the command's barriers."""
    request = f"POST /untrack?path={path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n"
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(PATIENCE_S)
        connection.connect(str(node.directory.with_name("state") / "admin.sock"))
        connection.sendall(request.encode())
        assert connection.recv(4096).startswith(b"HTTP/1.1 200")


def an_untracked_directory_stays_untouched_here(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    files = replicate(one, ["web/app.js", "web/modules/a/index.js", "web/modules/log"], "modules/\n")
    log = one.directory / "web/modules/log"
    with open(log, "a") as open_log:
        before = log.stat()
        assert one.ask("untrack", "web/modules").startswith("untracked 4 paths")
        assert (log.stat().st_ino, log.stat().st_ctime_ns) == (before.st_ino, before.st_ctime_ns)
        assert one.texts() == files and not (two.directory / "web/modules").exists()
        open_log.write(" and more")
    one.barrier()
    one.kill()
    one.start()
    one.barrier()
    assert replicated(two) == {"web", "web/app.js"} and log.read_text() == "web/modules/log and more"
    assert one.ask("untrack", "web/modules").startswith("nothing to untrack")
    two.save("web/modules/log", "of node 2")
    two.barrier()
    assert log.read_text() == "web/modules/log and more"


def a_path_without_a_rule_is_refused(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    one.save("notes")
    assert "no rule in .lockstepignore matches notes: add one" in refusal(one, "notes")
    files = replicate(one, ["a.o", "src/b.o", "src/b.c", "src/keep.o"], "*.o\n!keep.o\n")
    assert "add one first" in refusal(one, "src/keep.o")
    assert "the 2 paths with a rule below it, add --all" in refusal(one, ".")
    assert "is not replicated" in refusal(one, "missing")
    listed = one.ask("untrack", ".", "--all", "--dry-run").splitlines()
    assert sorted(listed[:-1]) == ["would untrack a.o", "would untrack src/b.o"] and two.texts() == files
    assert json.loads(one.ask("untrack", "src", "--all", "--json")) == {"untracked": 1}
    one.ask("untrack", "a.o")
    assert one.texts() == files and replicated(two) == {"notes", "src", "src/b.c", "src/keep.o"}


def a_node_that_is_killed_halfway_keeps_its_files(nodes: Cluster) -> None:
    one, two, _ = three_voters(nodes)
    files = replicate(one, [f"build/{number // 50}/{number}" for number in range(1500)], "build/\n")
    for _ in range(2):
        count = len(replicated(two))
        if count == 0:
            break
        begin_untrack(one, "build")
        until("the first removals are committed", lambda: len(replicated(two)) < count)
        one.kill()
        one.start()
        one.barrier()
        assert one.texts() == files
    one.ask("untrack", "build")
    assert one.texts() == files and not (two.directory / "build").exists()


def a_removal_that_is_committed_while_the_node_is_down_spares_its_file(nodes: Cluster) -> None:
    one, two, three = three_voters(nodes)
    files = replicate(one, ["cache/a"], "cache/\n")
    one.ask("transfer", "1")
    for node in (two, three):
        assert node.process
        node.process.send_signal(signal.SIGSTOP)
    begin_untrack(one, "cache")
    until("the node has sent the removals in vain", lambda: json.loads(one.ask("status", "--json"))["leader"] == 0)
    one.kill()
    for node in (two, three):
        assert node.process
        node.process.send_signal(signal.SIGCONT)
    until("the others have removed the file", lambda: not (two.directory / "cache/a").exists())
    one.start()
    one.barrier()
    assert one.texts() == files and "cache/a" not in replicated(one)


def the_edit_of_an_absent_node_overwrites_nothing(nodes: Cluster) -> None:
    one, two, away = three_voters(nodes)
    files = replicate(one, ["build/a", "build/b"], "build/\n")
    away.stop()
    (away.directory / "build/a").write_text("edited")
    one.ask("untrack", "build")
    away.start()
    until("the edit arrives", lambda: two.texts().get("build/a") == "edited")
    until("status names the file", lambda: "build/a" in one.ask("status"))
    assert one.texts() == files
    one.ask("untrack", "build")
    one.barrier()
    assert one.texts() == files and replicated(one) == set() and not (away.directory / "build").exists()


def without_a_majority_nothing_is_untracked(nodes: Cluster) -> None:
    one, two, three = three_voters(nodes)
    replicate(one, ["a.o"], "*.o\n")
    two.kill()
    three.kill()
    assert "Nothing was untracked" in refusal(one, "a.o")
    two.start()
    one.barrier()
    assert replicated(two) == {"a.o"}


def a_file_that_this_disk_has_lost_stays_on_the_others(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    replicate(one, ["build/lost", "build/kept"], "build/\n")
    one.stop()
    for entry in one.directory.iterdir():
        shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
    one.start()
    until("the removal is held", lambda: json.loads(one.ask("status", "--json"))["held"])
    assert attempt(one, "untrack", "build").returncode == 1
    assert set(two.texts()) == {".lockstepignore", "build/lost", "build/kept"}


run_cases(
    [
        an_untracked_directory_stays_untouched_here,
        a_path_without_a_rule_is_refused,
        a_node_that_is_killed_halfway_keeps_its_files,
        a_removal_that_is_committed_while_the_node_is_down_spares_its_file,
        the_edit_of_an_absent_node_overwrites_nothing,
        without_a_majority_nothing_is_untracked,
        a_file_that_this_disk_has_lost_stays_on_the_others,
    ],
    sys.argv[1:],
)

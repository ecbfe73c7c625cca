"""Servers with old copies join with --take, on real nodes."""
import json
import os
import signal
import subprocess
import sys
from pathlib import Path

from nodes import Cluster, Node, run_cases, until

FILES = int(os.environ.get("LOCKSTEP_TAKE_FILES", "600"))


def site(outdated_every: int = 0) -> dict[str, str]:
    """An outdated copy has other texts, lacks some files, and has some that the cluster lacks."""
    texts = {f"dir{number % 20}/page{number}": f"page {number}\n" for number in range(FILES)}
    for number in range(0, FILES, outdated_every) if outdated_every else ():
        texts[f"dir{number % 20}/page{number}"] = f"outdated {outdated_every}\n"
        texts.pop(f"dir{(number + 1) % 20}/page{number + 1}", None)
        texts[f"old{number % 3}/install{number}.php"] = f"extra {number}\n"
    return texts


def write(directory: Path, texts: dict[str, str]) -> None:
    for path, text in texts.items():
        (directory / path).parent.mkdir(parents=True, exist_ok=True)
        (directory / path).write_text(text)


def first_server(nodes: Cluster, texts: dict[str, str]) -> Node:
    node = nodes.add()
    write(node.directory, texts)
    node.barrier()
    return node


def newcomer(nodes: Cluster, texts: dict[str, str], *role: str) -> Node:
    """It is not started yet. Its last option is --take."""
    invitation = nodes.nodes[0].ask("invite", *role).split()[-1]
    address = [] if role else ["--listen", nodes.free_address()]
    node = Node(nodes.root, len(nodes.nodes) + 1, *address, "--join", invitation, "--take")
    nodes.cleanup.callback(node.kill)
    nodes.nodes.append(node)
    write(node.directory, texts)
    return node


def status(node: Node) -> dict:
    command = [os.environ["LOCKSTEP"], "status", "--json"]
    return json.loads(subprocess.run(command, cwd=node.directory, capture_output=True, check=False).stdout)


def aside(node: Node, place: str = "aside") -> dict[str, str]:
    top = node.directory / ".lockstep" / place
    return {str(file.relative_to(top)).removesuffix(".~1~"): file.read_text() for file in top.rglob("*~")}


def differing(old: dict[str, str], new: dict[str, str]) -> dict[str, str]:
    return {path: text for path, text in old.items() if new.get(path) != text}


def hold_up_taking(node: Node, nodes: Cluster) -> Node:
    """Starts another node below the directory. The taking cannot end while that one runs."""
    inner = Node(nodes.root, 90, "--state", str(nodes.root / "inner-state"))
    inner.directory = node.directory / "inner"
    inner.directory.mkdir()
    nodes.cleanup.callback(inner.kill)
    inner.start()
    return inner


def three_trees_become_one(nodes: Cluster) -> None:
    wanted = site() | {"video": os.urandom(4 << 20).hex()}
    first = first_server(nodes, wanted)
    for every in (7, 11):
        old = site(every) | {"video": wanted["video"]}
        node = newcomer(nodes, old)
        inodes = {path: (node.directory / path).stat().st_ino for path in old if old[path] == wanted.get(path)}
        node.start()
        node.barrier()
        assert node.texts() == wanted and first.texts() == wanted
        assert aside(node) == differing(old, wanted)
        assert inodes == {path: (node.directory / path).stat().st_ino for path in inodes}
        assert status(node)["counters"]["bytes_received"] < len(wanted["video"]) // 2
        assert (node.directory / ".lockstep/aside").stat().st_mode & 0o077 == 0
    until("all three vote", lambda: "learner" not in first.ask("members"))

    node.stop()
    node.save("offline")
    node.start()
    node.barrier()
    assert first.texts() == wanted | {"offline": "text\n"}
    until("status names the place", lambda: ".lockstep/aside/" in node.ask("status"))


def a_start_without_the_option_goes_on_taking(nodes: Cluster) -> None:
    first = first_server(nodes, site())
    node = newcomer(nodes, site(3), "--learner")
    node.start()
    node.kill()
    node.options = []
    node.start()
    until("the first file is aside", (node.directory / ".lockstep/aside").exists)
    node.kill()
    node.start()
    node.barrier()
    assert node.texts() == site() and first.texts() == site()
    assert aside(node) == differing(site(3), site())


def edits_go_aside_until_a_barrier_can_pass(nodes: Cluster) -> None:
    first = first_server(nodes, {"page": "page\n"})
    node = newcomer(nodes, {})
    inner = hold_up_taking(node, nodes)
    node.start()
    for number in range(1, 8):
        node.save("page", f"edit {number}\n")
        until("the edit is aside", (node.directory / f".lockstep/aside/page.~{number}~").exists)
    assert len(aside(node)) == 7 and status(node)["taking"]
    command = [os.environ["LOCKSTEP"], "barrier", "--timeout", "1s"]
    late = subprocess.run(command, cwd=node.directory, capture_output=True, text=True, check=False)
    assert late.returncode != 0 and "still taking" in late.stderr and "inner" in late.stderr, late.stderr

    inner.stop()
    inner.directory.rename(nodes.root / "elsewhere")
    node.barrier()
    node.save("page", "sent\n")
    node.barrier()
    assert first.texts() == {"page": "sent\n"} and not status(node)["taking"]


def ignored_files_stay_and_their_directory_is_not_sent(nodes: Cluster) -> None:
    wanted = {".lockstepignore": "*.cache\n"}
    first = first_server(nodes, wanted)
    node = newcomer(nodes, {".lockstepignore": "*.php\n", "old/deep/a.cache": "stays\n", "old/b.php": "goes\n"})
    node.start()
    node.barrier()
    node.save("new")
    node.barrier()
    node.kill()
    node.start()
    node.barrier()
    assert node.texts() == wanted | {"old/deep/a.cache": "stays\n", "new": "text\n"}
    assert not (first.directory / "old").exists()
    node.save("old/deep/later")
    node.barrier()
    assert first.texts() == wanted | {"new": "text\n", "old/deep/later": "text\n"}


def a_closed_directory_opens_only_after_its_old_files_have_left(nodes: Cluster) -> None:
    first_server(nodes, site())
    node = newcomer(nodes, site() | {f"dir0/secret{number}": "secret\n" for number in range(3000)})
    closed = node.directory / "dir0"
    closed.chmod(0o700)
    node.start()
    assert node.process

    def is_open() -> bool:
        node.process.send_signal(signal.SIGSTOP)
        mode, secrets = closed.stat().st_mode, list(closed.glob("secret*"))
        node.process.send_signal(signal.SIGCONT)
        assert mode & 0o077 == 0 or not secrets
        return mode & 0o077 != 0

    until("the directory has the cluster's mode", is_open)


def a_reader_keeps_its_old_files_beyond_its_limits(nodes: Cluster) -> None:
    first_server(nodes, {"page": "page\n"})
    node = newcomer(nodes, {"page": "old\n"}, "--reader")
    node.start()
    node.barrier()
    for number in range(6):
        node.save("page", f"edit {number}\n")
        node.barrier()
    assert aside(node, "taken") == {"page": "old\n"} and len(aside(node)) == 5
    assert status(node)["counters"]["aside_files"] == 6


def a_first_start_needs_an_invitation(nodes: Cluster) -> None:
    node = Node(nodes.root, 1)
    state = node.directory.with_name("state")
    command = [os.environ["LOCKSTEP"], "run", node.directory, "--state", state, "--take"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode != 0 and "--take needs --join" in done.stderr, done.stderr
    assert not list(node.directory.iterdir()) and not state.exists()


def a_later_start_ignores_the_option(nodes: Cluster) -> None:
    first = first_server(nodes, {})
    node = newcomer(nodes, {"old": "old\n"})
    node.options[-1] = "--merge"
    node.start()
    assert "are merged" in node.log.read_text().splitlines()[0]
    node.stop()
    node.options[-1] = "--take"
    node.start()
    node.barrier()
    assert first.texts() == {"old": "old\n"}


if __name__ == "__main__":
    run_cases([three_trees_become_one, a_start_without_the_option_goes_on_taking,
               edits_go_aside_until_a_barrier_can_pass, ignored_files_stay_and_their_directory_is_not_sent,
               a_closed_directory_opens_only_after_its_old_files_have_left,
               a_reader_keeps_its_old_files_beyond_its_limits, a_first_start_needs_an_invitation,
               a_later_start_ignores_the_option], sys.argv[1:])

"""Whatever lets more people in comes last, and whatever shuts people out comes first.

In each story, the author's disk never lets others read a secret. So no other node's disk may, not even for a moment.
"""
import contextlib
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from nodes import Cluster, Node, run_cases, until

SECRET = b"the witness is called"
SIZES = {"small": 100, "large": 3 << 20}


def write(path: Path, size: int, start: bytes = b"") -> None:
    path.write_bytes(start + os.urandom(size))


def redact_and_move(top: Path, size: int) -> None:
    write(top / "private/case/report", size)
    (top / "private/case/report").rename(top / "public/report")


def redact_and_move_directory(top: Path, size: int) -> None:
    write(top / "private/case/report", size)
    (top / "private/case").rename(top / "public/case")


def redact_and_open_directory(top: Path, size: int) -> None:
    write(top / "private/case/report", size)
    (top / "private").chmod(0o755)


def redact_and_open_file(top: Path, size: int) -> None:
    (top / "private/case/report").unlink()
    write(top / "public/locked", size)
    (top / "public/locked").chmod(0o644)


def remove_and_open_directory(top: Path, _: int) -> None:
    (top / "private/case/report").unlink()
    (top / "private").chmod(0o755)


def make_directory_anew(top: Path, _: int) -> None:
    (top / "private/case/report").unlink()
    (top / "private/case").rmdir()
    (top / "private").rmdir()
    (top / "private").mkdir()


def take_out_and_move_directory(top: Path, _: int) -> None:
    (top / "private/case").rename(top / "private/old")
    (top / "private/case").mkdir()
    (top / "private/old/report").rename(top / "private/case/report")
    (top / "private/old").rename(top / "public/case")


def close_inner_and_open_outer(top: Path, _: int) -> None:
    (top / "private/case").chmod(0o700)
    (top / "private").chmod(0o755)


def close_and_write(top: Path, size: int) -> None:
    (top / "public").chmod(0o700)
    write(top / "public/notes/draft", size, SECRET)


def keep_for_the_group_and_write(top: Path, size: int) -> None:
    (top / "public").chmod(0o770)
    write(top / "public/notes/draft", size, SECRET)


def withdraw_and_write(top: Path, size: int) -> None:
    (top / "public/notes/draft").rename(top / "private/draft")
    write(top / "private/draft", size, SECRET)


def withdraw_directory_and_write(top: Path, size: int) -> None:
    write(top / "public/notes/earlier", size)
    (top / "public/notes").rename(top / "private/notes")
    write(top / "private/notes/draft", size, SECRET)
    write(top / "private/notes/later", 100, SECRET)


def rename_close_and_write(top: Path, size: int) -> None:
    (top / "public/notes").rename(top / "public/diary")
    (top / "public/diary").chmod(0o700)
    write(top / "public/diary/draft", size, SECRET)


def save_again(top: Path, size: int) -> None:
    write(top / "private/case/report", size, SECRET + b" Ann")


def save_twice(top: Path, size: int) -> None:
    save_again(top, size)
    time.sleep(0.1)
    save_again(top, size)


def save_and_chmod(top: Path, size: int) -> None:
    save_again(top, size)
    time.sleep(0.1)
    (top / "private/case/report").chmod(0o755)


def add_file(top: Path, size: int) -> None:
    write(top / "private/case/more", size, SECRET + b" Ann")


# What one user publishes, and what another does meanwhile in the closed place.
CROSSINGS = [(opening, save)
             for opening in (redact_and_move, redact_and_move_directory, redact_and_open_directory,
                             remove_and_open_directory)
             for save in (save_again, save_twice, save_and_chmod, add_file)]

STORIES = (redact_and_move, redact_and_move_directory, redact_and_open_directory, redact_and_open_file,
           remove_and_open_directory, make_directory_anew, take_out_and_move_directory, close_inner_and_open_outer,
           close_and_write, keep_for_the_group_and_write, withdraw_and_write, withdraw_directory_and_write,
           rename_close_and_write)


def lay_out(top: Path, size: int) -> None:
    (top / "public/notes").mkdir(parents=True)
    (top / "private").mkdir(0o700)
    (top / "private/case").mkdir()
    write(top / "private/case/report", size, SECRET)
    write(top / "public/notes/draft", size)
    (top / "public/locked").touch(0o600)
    write(top / "public/locked", size, SECRET)


def public_secrets(directory: int, path: str) -> Iterator[str]:
    """Goes by descriptors, and checks modes before and after a read, so that a change meanwhile is no false alarm."""
    for name in os.listdir(directory):
        with contextlib.suppress(FileNotFoundError), contextlib.ExitStack() as cleanup:
            opened = os.open(name, os.O_RDONLY, dir_fd=directory)
            cleanup.callback(os.close, opened)
            before = os.fstat(opened)
            if name == ".lockstep" or before.st_mode & 0o004 == 0:
                continue
            if before.st_mode & 0o040000:
                found = list(public_secrets(opened, f"{path}/{name}"))
            else:
                found = [f"{path}/{name}"] if os.read(opened, len(SECRET)) == SECRET else []
            after = os.stat(name, dir_fd=directory)
            if (after.st_ino, after.st_mode) == (before.st_ino, before.st_mode):
                yield from found


def watch(nodes: list[Node], done: threading.Event) -> set[str]:
    seen: set[str] = set()
    while not done.wait(0.001):
        for node in nodes:
            top = os.open(node.directory, os.O_RDONLY)
            seen.update(public_secrets(top, f"node {node.number}: "))
            os.close(top)
    return seen


def state_of(node: Node) -> dict[Path, tuple[int, bytes]]:
    paths = (path for path in node.directory.rglob("*") if ".lockstep" not in path.parts)
    return {path.relative_to(node.directory): (path.stat().st_mode, path.read_bytes() if path.is_file() else b"")
            for path in paths}


def tell_all(nodes: Cluster, during: Callable[[Node, Node], contextlib.AbstractContextManager[None]]) -> None:
    author, present, third = nodes.add(), nodes.add(), nodes.add()
    reader = nodes.add(role="--reader")
    places = [(story, author.directory / f"{story.__name__}-{name}", size)
              for story in STORIES for name, size in SIZES.items()]
    for _, top, size in places:
        lay_out(top, size)
    for node in nodes.nodes:
        node.barrier()

    done = threading.Event()
    with ThreadPoolExecutor() as pool, contextlib.ExitStack() as cleanup:
        cleanup.callback(done.set)
        leaks = pool.submit(watch, [present, third, reader], done)
        with during(author, third):
            for story, top, size in places:
                story(top, size)
        for node in nodes.nodes:
            node.barrier()
    assert not leaks.result(), "\n".join(sorted(leaks.result()))
    assert all(state_of(node) == state_of(author) for node in nodes.nodes)


def all_nodes_run(nodes: Cluster) -> None:
    tell_all(nodes, lambda *_: contextlib.nullcontext())


def author_is_slow_and_receiver_away(nodes: Cluster) -> None:
    @contextlib.contextmanager
    def during(author: Node, receiver: Node) -> Iterator[None]:
        assert author.process
        receiver.kill()
        author.process.send_signal(signal.SIGSTOP)
        yield
        author.process.send_signal(signal.SIGCONT)
        author.barrier()
        receiver.start()

    tell_all(nodes, during)


def author_is_stopped(nodes: Cluster) -> None:
    @contextlib.contextmanager
    def during(author: Node, _: Node) -> Iterator[None]:
        author.stop()
        yield
        author.start()

    tell_all(nodes, during)


def redaction_loses_a_conflict(nodes: Cluster) -> None:
    author, other, third = nodes.add(), nodes.add(), nodes.add()
    until("all vote", lambda: "learner" not in author.ask("members"))
    lay_out(author.directory, 100)
    author.ask("barrier", "--all")
    author.stop()
    write(other.directory / "private/case/report", 200, SECRET)
    other.barrier()
    redact_and_move(author.directory, 300)
    redacted = (author.directory / "public/report").read_bytes()
    author.start()
    for node in (author, other, third, author):
        node.barrier()
    for node in nodes.nodes:
        assert (node.directory / "public/report").read_bytes() == redacted
        assert (node.directory / "private/case/report").read_bytes().startswith(SECRET)


def cross(nodes: Cluster, is_opener_away: bool, freezes: bool) -> None:
    """Neither user sees the other's edits before their own. Every secret must survive, and none may be public."""
    present, third, absent = nodes.add(), nodes.add(), nodes.add()
    until("all vote", lambda: "learner" not in present.ask("members"))
    opener, saver = (absent, present) if is_opener_away else (present, absent)
    # Whoever opens a directory publishes the files that the cluster has there by then.
    places = [(opening, save, f"{opening.__name__}-{save.__name__}-{name}", size)
              for opening, save in CROSSINGS for name, size in SIZES.items()
              if not (is_opener_away and save is add_file)]
    for _, _, top, size in places:
        lay_out(present.directory / top, size)
    present.ask("barrier", "--all")

    assert absent.process
    absent.process.send_signal(signal.SIGSTOP) if freezes else absent.stop()
    for opening, save, top, size in places:
        save(saver.directory / top, size)
        opening(opener.directory / top, size)
    present.barrier()
    done = threading.Event()
    with ThreadPoolExecutor() as pool, contextlib.ExitStack() as cleanup:
        cleanup.callback(done.set)
        leaks = pool.submit(watch, nodes.nodes, done)
        absent.process.send_signal(signal.SIGCONT) if freezes else absent.start()
        for node in (absent, present, third, absent):
            node.barrier()
    assert not leaks.result(), "\n".join(sorted(leaks.result()))
    state = state_of(present)
    assert all(state_of(node) == state for node in nodes.nodes)
    kept = {path.parts[0] for path, (_, content) in state.items() if content.startswith(SECRET + b" Ann")}
    assert kept == {top for _, _, top, _ in places}


def stopped_node_saves_late(nodes: Cluster) -> None:
    cross(nodes, is_opener_away=False, freezes=False)


def frozen_node_saves_late(nodes: Cluster) -> None:
    cross(nodes, is_opener_away=False, freezes=True)


def stopped_node_opens_late(nodes: Cluster) -> None:
    cross(nodes, is_opener_away=True, freezes=False)


def busy_file_keeps_no_directory_closed(nodes: Cluster) -> None:
    author, other = nodes.add(), nodes.add()
    (author.directory / "private").mkdir(0o700)
    author.save("private/log")
    author.ask("barrier", "--all")

    def append_and_look() -> bool:
        with open(author.directory / "private/log", "a") as log:
            log.write("a line\n")
        return (other.directory / "private").stat().st_mode & 0o777 == 0o755

    append_and_look()
    (author.directory / "private").chmod(0o755)
    until("the directory is opened", append_and_look)


os.umask(0o022)
run_cases([all_nodes_run, author_is_slow_and_receiver_away, author_is_stopped, redaction_loses_a_conflict,
           stopped_node_saves_late, frozen_node_saves_late, stopped_node_opens_late,
           busy_file_keeps_no_directory_closed], sys.argv[1:])

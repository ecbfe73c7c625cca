"""No node shows an entry in a public directory with the mode that it had, or got, in a private one."""
import contextlib
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from nodes import cluster

NAMES = [f"{kind}{number}" for kind in ("file", "directory") for number in range(10)]


def seen_open(paths: list[Path], done: threading.Event) -> set[Path]:
    seen = set()
    while not done.wait(0.0001):
        for path in paths:
            with contextlib.suppress(FileNotFoundError):
                if path.stat().st_mode & 0o077:
                    seen.add(path)
    return seen


def close_and_publish(top: Path, name: str) -> None:
    (top / "private" / name).chmod(0o700)
    (top / "private" / name).rename(top / name)


def withdraw_and_open(top: Path, name: str) -> None:
    (top / name).rename(top / "private" / name).chmod(0o755)


with cluster() as nodes, ThreadPoolExecutor() as pool, contextlib.ExitStack() as cleanup:
    author, present, absent = nodes.add(), nodes.add(), nodes.add()
    assert author.process
    (author.directory / "private").mkdir(0o700)
    for name in NAMES:
        author.save(f"private/{name}" if name.startswith("file") else f"private/{name}/inside", name)
        (author.directory / "private" / name).chmod(0o755)
    author.ask("barrier", "--all")

    done = threading.Event()
    cleanup.callback(done.set)
    leaks = pool.submit(seen_open, [node.directory / name for node in (present, absent) for name in NAMES], done)
    for edit, place, mode in ((close_and_publish, "", 0o700), (withdraw_and_open, "private", 0o755)):
        absent.kill()
        author.process.send_signal(signal.SIGSTOP)  # so that no scan comes between the two calls
        for name in NAMES:
            edit(author.directory, name)
        author.process.send_signal(signal.SIGCONT)
        author.barrier()
        absent.start()
        for node in nodes.nodes:
            node.barrier()
            assert {(node.directory / place / name).stat().st_mode & 0o777 for name in NAMES} == {mode}
    done.set()
    assert not leaks.result(), leaks.result()

"""Nodes of the real program, for all tests in Python. To run one by hand:

    LOCKSTEP=$PWD/build/default/lockstep PYTHONPATH=tests/program python3 tests/program/locks/locks_test.py
"""
import contextlib
import http.client
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NoReturn

PATIENCE_S = 60


def skip(reason: str) -> NoReturn:
    """Ends the test as tests/skip.sh does."""
    print(f"skipped: {reason}")
    sys.exit("LOCKSTEP_NO_SKIPS=1 forbids that" if os.environ.get("LOCKSTEP_NO_SKIPS") == "1" else 77)


def tool(name: str) -> str:
    """The path of a program. Without it the test is skipped."""
    return shutil.which(name) or skip(f"{name} is not installed")


def until(what: str, condition: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + PATIENCE_S
    while not (value := condition()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.1)
    return value


def request(address: str, target: str, method: str = "GET", **headers: str) -> tuple[int, str]:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE_S)) as connection:
        connection.request(method, target, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


class NodeProcess(subprocess.Popen[bytes]):
    """One run of a node. `command` is `lockstep run`, or leads to it."""

    def __init__(self, command: Sequence[str | Path], log: Path) -> None:
        self.log = log
        with open(log, "wb") as output:
            super().__init__(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def said(self) -> str:
        return self.log.read_text(errors="replace")

    def wait_until_serving(self) -> None:
        until("the node serves", lambda: "serving " in self.said() or self.poll() is not None)
        assert self.poll() is None, self.said()

    def stop(self) -> None:
        self.terminate()
        self.wait()

    def kill(self) -> None:
        """Returns when the process has released its state and its ports."""
        super().kill()
        self.wait()


class Node:
    def __init__(self, root: Path, number: int, *options: str) -> None:
        self.number = number
        self.directory = root / f"node{number}" / "shared"
        self.directory.mkdir(parents=True)
        self.log = self.directory.with_name("log")
        self.options = list(options)
        self.launcher: list[str] = []
        self.process: NodeProcess | None = None

    def start(self) -> None:
        state = [] if "--state" in self.options else ["--state", str(self.directory.with_name("state"))]
        command = [*self.launcher, os.environ["LOCKSTEP"], "run", str(self.directory), *state, *self.options]
        self.process = NodeProcess(command, self.log)
        self.process.wait_until_serving()

    def kill(self) -> None:
        if self.process:
            self.process.kill()

    def stop(self) -> None:
        assert self.process
        self.process.stop()

    def ask(self, *words: str) -> str:
        done = subprocess.run([os.environ["LOCKSTEP"], *words], cwd=self.directory, capture_output=True, text=True)
        assert done.returncode == 0, f"{words}: {done.stderr}"
        return done.stdout

    def save(self, path: str, content: str = "text\n") -> None:
        """In one step, so that it is exactly one edit."""
        draft = self.directory.with_name("draft")
        draft.write_text(content)
        (self.directory / path).parent.mkdir(parents=True, exist_ok=True)
        draft.rename(self.directory / path)

    def texts(self) -> dict[str, str]:
        """The contents of all files, by path."""
        paths = (path.relative_to(self.directory) for path in self.directory.rglob("*") if path.is_file())
        return {str(path): (self.directory / path).read_text() for path in paths if path.parts[0] != ".lockstep"}

    def barrier(self) -> None:
        self.ask("barrier", "--timeout", f"{PATIENCE_S}s")


class Cluster:
    def __init__(self, root: Path, cleanup: contextlib.ExitStack) -> None:
        self.root = root
        self.cleanup = cleanup
        self.nodes: list[Node] = []

    def free_address(self) -> str:
        """The port stays bound and unused, so that no other test gets it while its node is down."""
        holder = self.cleanup.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def add(self, *options: str, listen: str = "", role: str = "") -> Node:
        """Starts a node with keys, and waits until it votes or learns."""
        node = Node(self.root, len(self.nodes) + 1, "--listen", listen or self.free_address(), *options)
        self.cleanup.callback(node.kill)
        if self.nodes:
            node.options += ["--join", self.nodes[0].ask("invite", *role.split()).split()[-1]]
        node.start()
        if role != "--witness":
            node.barrier()
        self.nodes.append(node)
        until("the node has joined", lambda: '"joining":true' not in self.nodes[0].ask("status", "--json"))
        return node


@contextlib.contextmanager
def cluster() -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(prefix="lockstep-web-") as root, contextlib.ExitStack() as cleanup:
        try:
            yield Cluster(Path(root), cleanup)
        except Exception:
            for log in sorted(Path(root).glob("node*/log")):
                print(*log.read_text(errors="replace").splitlines()[-20:], sep="\n")
            raise


def run_cases(cases: Sequence[Callable[[Cluster], None]], names: Sequence[str]) -> None:
    """Runs the cases with these names, or else all of them. Each gets a cluster of its own."""
    by_name = {case.__name__: case for case in cases}
    for name in names or by_name:
        began = time.monotonic()
        with cluster() as nodes:
            by_name[name](nodes)
        print(f"{name}: {time.monotonic() - began:.1f} s")

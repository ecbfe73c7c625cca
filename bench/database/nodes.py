"""The processes of examples/sqlite, and a client for them."""

import ctypes
import http.client
import json
import os
import random
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

LIBC = ctypes.CDLL(None, use_errno=True)
PR_SET_PDEATHSIG = 1
FOUNDERS = 3
PATIENCE_SECONDS = 120.0
NO_REPLY = 0  # in place of an HTTP status

Json = dict[str, Any]


class Failure(Exception):
    """The nodes did not do what they must."""


def wait_until(what: str, holds: Callable[[], bool], step_seconds: float = 0.02) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        if time.monotonic() > deadline:
            raise Failure(f"waited {PATIENCE_SECONDS:.0f} s in vain until {what}")
        time.sleep(step_seconds)


def loopback_host() -> str:
    """Its ports stay free while a node is down: outgoing connections take theirs on 127.0.0.1."""
    return "127." + ".".join(str(random.randint(2, 254)) for _ in range(3))


class Node:
    def __init__(self, command: Sequence[str], number: int, directory: Path, host: str, port: int, link: str) -> None:
        self.number, self.directory, self.host, self.port, self.link = number, directory, host, port, link
        self._command = [*command, f"--id={number}", f"--dir={directory}", f"--listen={link}"]
        self._command += [f"--host={host}", f"--port={port}"]
        self._log = directory.with_suffix(".log")
        self._errors = directory.with_suffix(".errors")
        self._process: subprocess.Popen[bytes] | None = None
        self._peak_bytes = 0

    def start(self) -> None:
        """Call it on the main thread: the node ends with the thread that has started it."""
        with open(self._log, "ab") as log, open(self._errors, "wb") as errors:
            self._process = subprocess.Popen(
                self._command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=errors,
                preexec_fn=lambda: LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL),
            )

    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def stop(self) -> None:
        self._signal(signal.SIGTERM)
        status, errors = self.wait_for_exit()
        if status != 0:
            raise Failure(f"node {self.number} stopped with status {status}: {errors}")

    def kill(self) -> None:
        if self.is_running():
            self._signal(signal.SIGKILL)
            self.wait_for_exit()

    def wait_for_exit(self) -> tuple[int, str]:
        """Returns the exit status and the standard error."""
        assert self._process is not None
        wait_until(f"node {self.number} ends", lambda: not self.is_running(), 0.005)
        return self._process.returncode, self._errors.read_text()

    def wait_until_ready(self) -> None:
        """Returns once the node has answered a linearizable query."""
        wait_until(f"node {self.number} answers", self._answers, 0.002)

    def peak_bytes(self) -> int:
        """The highest resident memory of all runs, each until it was sent a signal."""
        if self._process is not None and self.is_running():
            for line in Path(f"/proc/{self._process.pid}/status").read_text().splitlines():
                if line.startswith("VmHWM:"):
                    self._peak_bytes = max(self._peak_bytes, int(line.split()[1]) * 1024)
        return self._peak_bytes

    def database(self) -> Path:
        (file,) = self.directory.glob("store/*/data.db")
        return file

    def send(self, method: str, target: str, body: bytes, headers: dict[str, str]) -> tuple[int, Json]:
        seconds = None if target == "/members" else PATIENCE_SECONDS
        with closing(http.client.HTTPConnection(self.host, self.port, timeout=seconds)) as connection:
            try:
                connection.request(method, target, body, headers)
                response = connection.getresponse()
                return response.status, json.loads(response.read())
            except (OSError, http.client.HTTPException) as error:
                return NO_REPLY, {"error": str(error)}

    def post(self, target: str, body: Json) -> tuple[int, Json]:
        return self.send("POST", target, json.dumps(body).encode(), {"Content-Type": "application/json"})

    def call(self, target: str, body: Json) -> Json:
        return self._expect_success(target, *self.post(target, body))

    def execute(self, *statements: str | Json) -> list[Json]:
        return list(self.call("/execute", {"statements": statements})["results"])

    def query(self, sql: str, *parameters: object) -> list[list[Any]]:
        return list(self.call("/query", {"sql": sql, "parameters": parameters})["rows"])

    def status(self) -> Json:
        return self._expect_success("/status", *self.send("GET", "/status", b"", {}))

    def _expect_success(self, target: str, status: int, body: Json) -> Json:
        if status != 200:
            raise Failure(f"node {self.number} answers {target} with {status} {body} {self._errors.read_text()}")
        return body

    def _answers(self) -> bool:
        if not self.is_running():
            raise Failure(f"node {self.number} has ended: {self._errors.read_text()}")
        return self.post("/query", {"sql": "SELECT count(*) FROM sqlite_schema"})[0] == 200

    def _signal(self, number: int) -> None:
        assert self._process is not None
        self.peak_bytes()
        self._process.send_signal(number)


class Cluster:
    """Three founders and a newcomer, on a loopback host of their own. Leaving the `with` block kills them."""

    def __init__(self, program: Path, directory: Path, *options: str) -> None:
        host = loopback_host()
        count = FOUNDERS + 1
        with ExitStack() as stack:
            ports = [stack.enter_context(socket.create_server((host, 0))).getsockname()[1] for _ in range(2 * count)]
        links = [f"{host}:{port}" for port in ports[count:]]
        command = [os.fspath(program), "--founders=" + ",".join(links[:FOUNDERS]), *options]
        directory.mkdir(exist_ok=True)
        self.nodes = [Node(command, n + 1, directory / f"node{n + 1}", host, ports[n], links[n]) for n in range(count)]
        self.founders, self.newcomer = self.nodes[:FOUNDERS], self.nodes[FOUNDERS]

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        for node in self.nodes:
            node.kill()

    def start(self) -> None:
        for node in self.founders:
            node.start()
        for node in self.founders:
            node.wait_until_ready()

    def leader(self) -> Node:
        """Precondition: all founders run."""
        number = 0
        while number == 0:
            self.founders[0].wait_until_ready()
            number = int(self.founders[0].status()["leader"])
        return self.nodes[number - 1]

    def follower(self) -> Node:
        leader = self.leader()
        return next(node for node in self.founders if node is not leader)

    def add_newcomer(self) -> None:
        self.newcomer.start()
        self.follower().call("/members", {"id": self.newcomer.number, "address": self.newcomer.link})
        self.newcomer.wait_until_ready()

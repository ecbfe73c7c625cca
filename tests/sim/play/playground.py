"""Starts the simulator that LOCKSTEP_SIM names, for the tests of `lockstep-sim play`."""
import contextlib
import http.client
import json
import os
import subprocess
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

from nodes import PATIENCE_S

SIM = os.environ["LOCKSTEP_SIM"]


def simulate(*arguments: str) -> str:
    return subprocess.run(
        [SIM, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S
    ).stdout


def play_arguments(failure: str) -> list[str]:
    """The arguments of the `play` command in the report of a failure."""
    return failure.split("  lockstep-sim play ")[1].split("#")[0].split()


class Playground:
    def __init__(self, address: str, pid: int) -> None:
        self.address = address
        self.pid = pid
        self.port = urlsplit(address).port or 0

    def send(self, target: str, body: str | None = None, **headers: str) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_S)
        token = {"Authorization": f"Bearer {urlsplit(self.address).fragment}"}
        connection.request("GET" if body is None else "POST", target, body, token | headers)
        return connection

    def ask(self, target: str, body: str | None = None, **headers: str) -> tuple[int, str]:
        with self.send(target, body, **headers).getresponse() as answer:
            return answer.status, answer.read().decode()

    def trace(self, scenario: str) -> list[Any]:
        status, text = self.ask("/run", scenario)
        assert status == 200, text
        return [json.loads(line) for line in text.splitlines()]


@contextlib.contextmanager
def playground(*arguments: str) -> Iterator[Playground]:
    with subprocess.Popen([SIM, "play", *arguments], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout and "Open this address" in process.stdout.readline()
            yield Playground(process.stdout.readline().strip(), process.pid)
        finally:
            process.terminate()
    assert process.returncode == 0

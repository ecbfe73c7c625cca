"""Three processes of host.cpp, which describes their orders."""

import os
import select
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from processes import PATIENCE_SECONDS, Failure, Process, loopback_network


class Status(NamedTuple):
    group: int
    leader: int
    voters: int
    snapshot: int
    installs: int


class Host(Process):
    def __init__(self, program: Path, kind: str, number: int, top: Path, network: str, log_bytes: int) -> None:
        self.number = number
        self.directory = top / str(number)
        self.directory.mkdir(exist_ok=True)
        super().__init__([program, kind, number, self.directory, network, log_bytes], top / f"{number}.log")

    def tell(self, *order: object) -> None:
        assert self.child.stdin is not None
        with suppress(BrokenPipeError):  # answer() reports the end of the process
            os.write(self.child.stdin.fileno(), " ".join(map(str, order)).encode() + b"\n")

    def answer(self) -> list[str]:
        assert self.child.stdout is not None
        if not select.select([self.child.stdout], [], [], PATIENCE_SECONDS)[0]:
            raise Failure(f"host {self.number} does not answer")
        line = self.child.stdout.readline().decode().strip()
        if not line:
            raise Failure(f"host {self.number} ended with status {self.child.wait()}: {self.last_words()}")
        if not line.startswith("ok"):
            raise Failure(f"host {self.number} {line}")
        return line.split()[1:]

    def ask(self, *order: object) -> list[str]:
        self.tell(*order)
        return self.answer()

    def table(self, order: str) -> list[list[int]]:
        """Returns one row of numbers for each group."""
        return sorted([int(number) for number in word.split(",")] for word in self.ask(order))

    def status(self) -> list[Status]:
        return [Status(*row) for row in self.table("status")]

    def load(
        self, groups: int, clients: int, payload_bytes: int, sleep_ms: int = 0, pause_ms_max: int = 0, journal: str = ""
    ) -> None:
        """Starts clients, which run until the order "finish". load.hpp describes the arguments."""
        self.ask("load", groups, clients, payload_bytes, sleep_ms, pause_ms_max, journal)


def ask_all(hosts: Sequence[Host], *order: object) -> list[list[str]]:
    for host in hosts:
        host.tell(*order)
    return [host.answer() for host in hosts]


def found(hosts: Sequence[Host], groups: int) -> None:
    """Returns once each host has committed a command in each group."""
    for host in hosts:
        host.tell("found", groups, host.number)
    for host in hosts:
        host.answer()
    ask_all(hosts, "commit", groups)


@contextmanager
def three_hosts(program: Path, top: Path, kind: str = "groups", log_bytes: int = 0) -> Iterator[list[Host]]:
    network = loopback_network()
    with ExitStack() as stack:
        hosts = []
        for number in (1, 2, 3):
            hosts.append(Host(program, kind, number, top, network, log_bytes))
            stack.callback(hosts[-1].end)
        yield hosts

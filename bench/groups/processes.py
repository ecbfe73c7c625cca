"""A server process on the loopback: its start, its use of the machine, and its end."""

import ctypes
import os
import random
import resource
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path

LIBC = ctypes.CDLL(None)
PR_SET_PDEATHSIG = 1
PATIENCE_SECONDS = 180


class Failure(Exception):
    """A process could not do its work."""


def loopback_network() -> str:
    """Returns a random prefix such as "127.200.6.", to which each server appends its number."""
    return f"127.{random.randint(128, 254)}.{random.randint(0, 255)}."


def wait_until(what: str, holds: Callable[[], bool], step_seconds: float = 0.1) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting for {what}")
        time.sleep(step_seconds)


def _prepare_child() -> None:
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


class Process:
    def __init__(self, command: Sequence[object], log: Path) -> None:
        self.command = [str(word) for word in command]
        self.log = log
        self.start()

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.child = subprocess.Popen(
                self.command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                cwd=self.log.parent,
                preexec_fn=_prepare_child,
            )

    def end(self, how: signal.Signals = signal.SIGKILL) -> int:
        """Returns the exit status."""
        self.child.send_signal(how)
        self.child.wait(PATIENCE_SECONDS)
        with self.child:  # closes the pipes
            return self.child.returncode

    def last_words(self) -> str:
        return self.log.read_text(errors="replace").strip().rpartition("\n")[2]

    def cpu_seconds(self) -> float:
        clock = ctypes.c_int()
        if self.child.poll() is not None or LIBC.clock_getcpuclockid(self.child.pid, ctypes.byref(clock)):
            raise Failure(f"a process has ended: {self.last_words()}")
        return time.clock_gettime(clock.value)

    def resident_mib(self) -> float:
        pages = int(Path(f"/proc/{self.child.pid}/statm").read_text().split()[1])
        return pages * resource.getpagesize() / (1 << 20)

    def descriptors(self) -> int:
        return len(os.listdir(f"/proc/{self.child.pid}/fd"))

"""The processes of one side: their loopback addresses, their processor time, and their end."""

import ctypes
import os
import random
import select
import signal
import socket
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

LIBC = ctypes.CDLL(None, use_errno=True)
PR_SET_PDEATHSIG = 1
NODES = 3


class Failure(Exception):
    """A side could not do its work. The run goes on with the other sides."""


def free_addresses(count: int) -> list[str]:
    """Returns HOST:PORT pairs on a random loopback host. Outgoing connections take their ports on 127.0.0.1."""
    host = "127." + ".".join(str(random.randint(2, 254)) for _ in range(3))
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server((host, 0))) for _ in range(count)]
        ports = [each.getsockname()[1] for each in sockets]
    return [f"{host}:{port}" for port in ports]


class Processes:
    """Each process leads a session, which includes the processes that it starts. `stop` kills all of them."""

    def __init__(self, directory: Path, patience_seconds: float) -> None:
        self.directory = directory
        self.patience_seconds = patience_seconds
        self._started: list[subprocess.Popen[bytes]] = []
        self._failed: set[int] = set()

    def start(self, command: Sequence[str | Path], takes_orders: bool = False) -> int:
        """Returns the id of the process."""
        with open(self._log(len(self._started)), "wb") as log:
            process = subprocess.Popen(
                command,
                bufsize=0,
                stdin=subprocess.PIPE if takes_orders else subprocess.DEVNULL,
                stdout=subprocess.PIPE if takes_orders else log,
                stderr=log,
                cwd=self.directory,
                env=self.environment(),
                start_new_session=True,
                preexec_fn=lambda: LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGTERM),
            )
        self._started.append(process)
        return process.pid

    def environment(self) -> dict[str, str]:
        """The user's variables could configure a peer, or point it at the user's own files."""
        return {"PATH": os.environ.get("PATH", os.defpath), "HOME": str(self.directory)}

    def stop(self) -> None:
        for process in self._started:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        for process in self._started:
            with process:
                process.wait()
        self._started.clear()
        self._failed.clear()

    def fail(self, number: int, fault: signal.Signals) -> None:
        """Kills or freezes a process on purpose, so `check` no longer looks at it."""
        self._failed.add(number)
        self._started[number].send_signal(fault)

    def check(self) -> None:
        """Raises Failure if a process has ended."""
        for number, process in enumerate(self._started):
            if number not in self._failed and process.poll() is not None:
                lines = self._log(number).read_text(errors="replace").strip().splitlines()
                raise Failure(f"a process ended with status {process.returncode}: {lines[-1] if lines else ''}")

    def tell(self, number: int, order: str) -> None:
        pipe = self._started[number].stdin
        assert pipe is not None
        with suppress(BrokenPipeError):  # read_line reports the end of the process
            pipe.write(order.encode() + b"\n")

    def read_line(self, number: int, seconds: float) -> str:
        process = self._started[number]
        assert process.stdout is not None
        if not select.select([process.stdout], [], [], seconds + self.patience_seconds)[0]:
            raise Failure(f"node {number + 1} does not answer")
        line = process.stdout.readline()
        if not line:
            process.wait()
            self.check()
        return line.decode().strip()

    def cpu_seconds(self) -> float:
        """Returns the user and system time so far, including that of finished children."""
        sessions = {process.pid for process in self._started}
        total = 0.0
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with suppress(OSError):  # the process has just ended
                if os.getsid(pid) in sessions:
                    total += cpu_seconds_of(pid)
        return total

    def written_bytes(self, number: int) -> int:
        """Returns how much one process has written to disks so far."""
        counts = Path(f"/proc/{self._started[number].pid}/io").read_text()
        return int(counts.partition("write_bytes:")[2].split()[0])

    def settle(self) -> None:
        """Waits until the processes are idle and the disks are clean, so that earlier work is not measured."""
        step_seconds, idle_share = 0.1, 0.1
        deadline = time.monotonic() + self.patience_seconds
        while time.monotonic() < deadline:
            os.sync()
            before = self.cpu_seconds()
            time.sleep(step_seconds)
            if self.cpu_seconds() - before < idle_share * step_seconds:
                return

    def _log(self, number: int) -> Path:
        return self.directory / f"process{number + 1}.log"


def cpu_seconds_of(pid: int) -> float:
    clock = ctypes.c_int()
    if error := LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    ticks_of_children = int(fields[13]) + int(fields[14])  # cutime and cstime
    return time.clock_gettime(clock.value) + ticks_of_children / os.sysconf("SC_CLK_TCK")

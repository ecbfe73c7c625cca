"""Measures what readers cost their leader, and how large the state of a witness gets."""

import argparse
import json
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from arrivals import Arrivals
from processes import Failure, Processes, cpu_seconds_of, free_addresses

PATIENCE_SECONDS = 120
ROUNDS = 5
IDLE_SECONDS = 5
PACE_SECONDS = 0.5
MIB = 1 << 20
# A leader drops a silent connection after 5 s. Frozen readers are measured before and after that.
DROPPED_AFTER_SECONDS = 7


class Cluster:
    """Node 1 founds the cluster, and leads it."""

    def __init__(self, program: Path, processes: Processes) -> None:
        self._program = program
        self._processes = processes
        self.directories: list[Path] = []
        self.pids: list[int] = []

    def ask(self, *words: str) -> str:
        command = [str(self._program), "-C", str(self.directories[0]), *words]
        done = subprocess.run(command, env=self._processes.environment(), capture_output=True, text=True)
        if done.returncode != 0:
            self._processes.check()
            raise Failure(f"{words[0]}: {done.stderr.strip()}")
        return done.stdout

    def add(self, *role: str) -> None:
        options = ["--reader"] if "--reader" in role else ["--listen", *free_addresses(1)]
        if self.directories:
            options += ["--join", self.ask("invite", *role).split()[-1]]
        directory = self._processes.directory / f"files{len(self.directories) + 1}"
        directory.mkdir()
        # A hundred nodes on one machine delay each other's heartbeats.
        options += ["--state", f"{directory}.state", "--election-timeout", "3s"]
        self.pids.append(self._processes.start([self._program, "run", directory, *options]))
        self.directories.append(directory)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not self._is_complete():
            self._processes.check()
            if time.monotonic() > deadline:
                raise Failure(f"node {len(self.pids)} does not join")
            time.sleep(0.1)

    def _is_complete(self) -> bool:
        with suppress(Failure):  # the first node may not answer yet
            members = json.loads(self.ask("status", "--json"))["members"]
            return sum(not member["joining"] for member in members) == len(self.pids)
        return False

    def barrier(self) -> None:
        self.ask("barrier", "--all", "--readers", "--timeout", f"{PATIENCE_SECONDS}s")
        if json.loads(self.ask("status", "--json"))["leader"] != 1:
            raise Failure("the leader has changed")

    def edit_seconds(self, count: int, copies: Sequence[Path]) -> float:
        """Returns the median time of a new file of 1 KiB from node 1 to the last of the copies."""
        times = []
        with closing(Arrivals(self.directories[0], copies, self._processes.check)) as arrivals:
            for _ in range(count):
                path = self.directories[0] / os.urandom(8).hex()
                arrival = arrivals.time(path.name, lambda: path.write_bytes(os.urandom(1024)), PATIENCE_SECONDS)
                if arrival is None:
                    raise Failure("an edit does not arrive")
                times.append(arrival.seconds)
        return statistics.median(times)

    def leader_mib(self) -> float:
        """Returns the highest resident memory so far."""
        return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.pids[0]}/status").read_text())[0]) / 1024


@contextmanager
def three_nodes(options: argparse.Namespace, *third_role: str) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(prefix="shapes-", dir=options.dir.resolve()) as directory:
        processes = Processes(Path(directory), PATIENCE_SECONDS)
        try:
            cluster = Cluster(options.lockstep.resolve(), processes)
            for role in ((), (), third_role):
                cluster.add(*role)
            cluster.barrier()
            yield cluster
        finally:
            processes.stop()


def print_ratios(what: str, cluster: Cluster, plain: Cluster, edits: int) -> None:
    ratios = [
        cluster.edit_seconds(edits, cluster.directories[1:3]) / plain.edit_seconds(edits, plain.directories[1:])
        for _ in range(ROUNDS)
    ]
    print(f"{what}: an edit takes {statistics.median(ratios):.2f} x ({min(ratios):.2f} to {max(ratios):.2f})")


def print_leaders_time(cluster: Cluster, edits: int) -> None:
    """Edits come at a fixed pace. Otherwise an edit that takes longer would be charged with more heartbeats."""
    before = cpu_seconds_of(cluster.pids[0])
    time.sleep(IDLE_SECONDS)
    idle, began = cpu_seconds_of(cluster.pids[0]), time.monotonic()
    times = []
    for number in range(1, edits + 1):
        times.append(cluster.edit_seconds(1, cluster.directories[1:]))
        time.sleep(max(0.0, began + number * PACE_SECONDS - time.monotonic()))
    each = (cpu_seconds_of(cluster.pids[0]) - idle) / edits
    print(
        f"{len(cluster.pids) - 3} readers: an edit takes {1000 * statistics.median(times):.0f} ms;",
        f"the leader computes {1000 * each:.1f} ms from one edit to the next,",
        f"and {1000 * PACE_SECONDS * (idle - before) / IDLE_SECONDS:.1f} ms in {PACE_SECONDS} s without edits",
    )


def measure_readers(options: argparse.Namespace) -> None:
    with three_nodes(options) as cluster, three_nodes(options) as plain:
        for readers in [0, *sorted(options.readers)]:
            while len(cluster.pids) < 3 + readers:
                cluster.add("--reader")
            cluster.barrier()
            print_leaders_time(cluster, options.edits)
        for pid in cluster.pids[3:]:
            os.kill(pid, signal.SIGSTOP)
        print_ratios("readers just frozen", cluster, plain, options.edits)
        time.sleep(DROPPED_AFTER_SECONDS)
        print_ratios("readers frozen for longer", cluster, plain, options.edits)
        print(f"the leader's memory for each reader: {(cluster.leader_mib() - plain.leader_mib()) / readers:.2f} MiB")


def disk_mib(directory: Path) -> float:
    blocks = 0
    for path in directory.rglob("*"):
        with suppress(FileNotFoundError):
            blocks += path.lstat().st_blocks
    return blocks * 512 / MIB


def measure_witness(options: argparse.Namespace) -> None:
    """Each step of 64 MiB replaces one large file, and 512 small ones whose contents travel in the log."""
    with three_nodes(options, "--witness") as cluster:
        largest = 0.0
        for _ in range(0, options.mib, 64):
            for number, size in enumerate([56 * MIB] + 512 * [MIB // 64]):
                (cluster.directories[0] / str(number)).write_bytes(os.urandom(size))
            cluster.ask("barrier", "--all", "--timeout", f"{PATIENCE_SECONDS}s")
            largest = max(largest, disk_mib(cluster.directories[2].with_suffix(".state")))
        print(f"{options.mib} MiB of edits: the witness's state takes at most {largest:.1f} MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("shape", choices=["readers", "witness"])
    parser.add_argument("--lockstep", type=Path, default="build/default/lockstep", help="the program")
    parser.add_argument("--dir", type=Path, default=".", help="a directory on the disk to measure")
    parser.add_argument("--readers", type=int, nargs="+", default=[10, 30, 100], help="numbers of readers")
    parser.add_argument("--edits", type=int, default=30, help=f"edits in each of {ROUNDS} rounds")
    parser.add_argument("--mib", type=int, default=10240, help="MiB of edits beside the witness")
    options = parser.parse_args()
    if min(options.edits, options.mib, *options.readers) < 1:
        parser.error("all numbers must be positive")
    (measure_readers if options.shape == "readers" else measure_witness)(options)


if __name__ == "__main__":
    try:
        main()
    except (Failure, OSError) as failure:
        sys.exit(f"shapes: {failure}")

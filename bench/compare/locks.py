"""Times `lockstep lock NAME -- true` and `etcdctl lock NAME true`, in turns, on two clusters of three nodes."""

import argparse
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from commit_sides import start_etcd
from file_sides import lockstep
from processes import NODES, Failure, Processes
from results import percentile

PATIENCE_SECONDS = 60
ROUNDS = 5

Command = Sequence[str | Path]


def seconds_of(processes: Processes, command: Command) -> float:
    """Sets no time limit, since Python would then poll for the end of the process."""
    began = time.monotonic()
    done = subprocess.run(command, env=processes.environment(), capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"{command[0]} ended with status {done.returncode}: {done.stderr.strip()}")
    return time.monotonic() - began


def start(program: Path, processes: Processes) -> dict[str, list[Command]]:
    """Returns the commands of each side, one for each node."""
    directories = [processes.directory / f"files{node + 1}" for node in range(NODES)]
    for directory in directories:
        directory.mkdir()
    lockstep(program, processes, directories)
    clients = [["etcdctl", f"--endpoints={address}"] for address in start_etcd(processes)]
    for directory, client in zip(directories, clients):
        seconds_of(processes, [program, "barrier", directory])
        seconds_of(processes, [*client, f"--command-timeout={PATIENCE_SECONDS}s", "get", "job"])
    return {
        "lockstep": [[program, "lock", "-C", directory, "job", "--", "true"] for directory in directories],
        "etcd": [[*client, "lock", "job", "true"] for client in clients],
    }


def measure(processes: Processes, sides: dict[str, list[Command]], clients: int, count: int) -> None:
    calls: dict[str, list[float]] = {name: [] for name in sides}
    seconds = dict.fromkeys(sides, 0.0)
    with ThreadPoolExecutor(clients) as pool:
        for name, commands in list(sides.items()) * ROUNDS:
            seconds_of(processes, commands[0])  # to warm up
            began = time.monotonic()
            calls[name] += pool.map(partial(seconds_of, processes), commands * count)
            seconds[name] += time.monotonic() - began
    for name, times in calls.items():
        p50, p99 = (1000 * percentile(times, percent) for percent in (50, 99))
        print(f"| {name} | {clients} | {p50:.1f} | {p99:.1f} | {len(times) / seconds[name]:.0f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--lockstep", type=Path, default="build/default/lockstep", help="default: %(default)s")
    parser.add_argument("--dir", type=Path, default=".", help="a directory on the disk to measure")
    parser.add_argument("--count", type=int, default=20, help=f"locks on each node in each of {ROUNDS} rounds")
    options = parser.parse_args()
    if options.count < 1:
        parser.error("--count must be positive")
    if not shutil.which("etcd") or not shutil.which("etcdctl"):
        raise Failure("etcd is not installed; run apt-get install etcd-server etcd-client")
    with tempfile.TemporaryDirectory(prefix="locks-", dir=options.dir.resolve()) as directory:
        processes = Processes(Path(directory), PATIENCE_SECONDS)
        try:
            sides = start(options.lockstep.resolve(), processes)
            print("| side | clients | p50 ms | p99 ms | locks a second |\n|---|---:|---:|---:|---:|")
            for clients in (1, 2 * NODES):
                measure(processes, sides, clients, options.count)
        finally:
            processes.stop()


if __name__ == "__main__":
    try:
        main()
    except (Failure, OSError) as failure:
        sys.exit(f"locks: {failure}")

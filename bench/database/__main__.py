"""Measures examples/sqlite with a large database: memory, restarts, a new member and kills. See bench/README.md."""

import argparse
import os
import random
import statistics
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from load import Load, create_tables, fill
from nodes import Cluster, Failure, Node

MIB = 1 << 20
MEMORY_BYTES_MAX = 200 * MIB
RESTART_RATIO_MAX = 2.0
ALL_AT_ONCE = 10  # each tenth kill hits all nodes


@dataclass
class Figure:
    name: str
    text: str
    is_met: bool
    depends_on_speed: bool = False


def restart_seconds(node: Node) -> float:
    """From the start of the process to the answer of a linearizable query."""
    node.stop()
    began = time.monotonic()
    node.start()
    node.wait_until_ready()
    return time.monotonic() - began


def measure_restarts(full: Cluster, empty: Cluster, turns: int) -> Figure:
    os.sync()
    times = [(restart_seconds(full.follower()), restart_seconds(empty.follower())) for _ in range(turns)]
    with_data, without = (statistics.median(side) for side in zip(*times))
    text = f"{with_data * 1000:.0f} ms; with an empty database {without * 1000:.0f} ms; ratio {with_data / without:.2f}"
    return Figure("restart", text, with_data <= RESTART_RATIO_MAX * without, depends_on_speed=True)


def check_copies(load: Load, nodes: list[Node], rows: int) -> tuple[int, int]:
    """Returns the lost and the doubled commands of the worst node. Raises Failure if the nodes differ otherwise."""
    lost, doubled = zip(*(load.mistakes_on(node) for node in nodes))
    sql = "SELECT count(*), sum(length(text)), sum(id * unicode(substr(text, -1))) FROM bulk"
    sums = {tuple(node.query(sql)[0]) for node in nodes}
    if len(sums) != 1 or sums.pop()[0] != rows or any(node.status()["diverged"] for node in nodes):
        raise Failure("the nodes' databases differ")
    return max(lost), max(doubled)


def measure_newcomer(cluster: Cluster, rows: int) -> Figure:
    term = cluster.leader().status()["term"]
    with Load(cluster.founders, rows) as load:
        load.wait_for_answers(10)
        began = time.monotonic()
        cluster.add_newcomer()
        seconds = time.monotonic() - began
    elections = max(node.status()["term"] for node in cluster.nodes) - term
    if check_copies(load, cluster.nodes, rows) != (0, 0) or cluster.newcomer.status()["installs"] == 0:
        raise Failure("the newcomer has not got the database from a checkpoint")
    text = f"{seconds:.1f} s; {len(load.answered)} commands meanwhile, the slowest {load.longest_seconds:.2f} s"
    return Figure("newcomer", f"{text}; {elections} elections", elections == 0, depends_on_speed=True)


def measure_kills(cluster: Cluster, rows: int, kills: int) -> Figure:
    with Load(cluster.founders, rows) as load:
        for kill in range(1, kills + 1):
            load.wait_for_answers(10)
            time.sleep(random.random())  # the nodes commit once a second
            victims = [cluster.leader() if kill % 2 == 1 else cluster.follower()]
            if kill % ALL_AT_ONCE == 0 or kill == kills:
                victims = cluster.founders
            for step in (Node.kill, Node.start, Node.wait_until_ready):
                for node in victims:
                    step(node)
    lost, doubled = check_copies(load, cluster.nodes, rows)
    text = f"{kills} kills, {len(load.answered)} answered commands: {lost} lost, {doubled} applied twice"
    return Figure("kills", text, lost == doubled == 0)


def measure_memory(cluster: Cluster) -> Figure:
    peaks = [node.peak_bytes() for node in cluster.nodes]
    text = ", ".join(f"{peak / MIB:.0f}" for peak in peaks) + " MiB at most, on the nodes 1 to 4"
    return Figure("memory", text, max(peaks) < MEMORY_BYTES_MAX)


def shown(figure: Figure) -> Figure:
    print(f"{figure.name:9} {figure.text}", flush=True)
    return figure


def run(arguments: argparse.Namespace, directory: Path) -> list[Figure]:
    size_bytes = arguments.mib * MIB
    options = ["--log-bytes", str(min(64 * MIB, size_bytes // 4))]  # the newcomer must need a checkpoint
    with Cluster(arguments.program, directory / "full", *options) as cluster:
        cluster.start()
        create_tables(cluster.leader())
        began = time.monotonic()
        rows = fill(cluster.leader(), size_bytes)
        print(f"{arguments.mib} MiB in {rows} rows, written in {time.monotonic() - began:.1f} s", flush=True)
        with Cluster(arguments.program, directory / "empty", *options) as empty:
            empty.start()
            restarts = shown(measure_restarts(cluster, empty, arguments.restarts))
        newcomer = shown(measure_newcomer(cluster, rows))
        kills = shown(measure_kills(cluster, rows, arguments.kills))
        return [restarts, newcomer, kills, shown(measure_memory(cluster))]


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def main() -> int:
    built = Path(__file__).resolve().parents[2] / "build/default/examples/lockstep-sqlite"
    parser = argparse.ArgumentParser(prog="bench/database", description=__doc__)
    parser.add_argument("--mib", type=positive, default=2048, help="the size of the database (default: 2048)")
    parser.add_argument("--kills", type=positive, default=50, help="default: 50")
    parser.add_argument("--restarts", type=positive, default=9, help="of each side (default: 9)")
    parser.add_argument("--directory", type=Path, help="on the disk to measure (default: that for temporary files)")
    parser.add_argument("--program", type=Path, default=built, help="lockstep-sqlite (default: in build/default)")
    parser.add_argument("--busy-machine", action="store_true", help="a missed goal of speed does not fail the run")
    arguments = parser.parse_args()
    try:
        with tempfile.TemporaryDirectory(prefix="lockstep-database-", dir=arguments.directory) as directory:
            figures = run(arguments, Path(directory))
    except (Failure, OSError) as error:
        print(f"bench/database: {error}", file=sys.stderr)
        return 1
    missed = [f.name for f in figures if not f.is_met and not (f.depends_on_speed and arguments.busy_machine)]
    if missed:
        print(f"bench/database: beyond the limits in bench/README.md: {', '.join(missed)}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())

"""The work on commits. Each side starts three nodes, and keeps entries of 256 bytes in flight on the leader."""

import json
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from etcd_client import EtcdClient, is_leader
from processes import NODES, Failure, Processes, free_addresses
from results import percentile

ENTRY_BYTES = 256
WARM_UP_SHARE = 0.1


@dataclass(frozen=True)
class Commits:
    p50_seconds: float
    p99_seconds: float
    per_second: float
    in_batches: bool = False  # one call of the library carried many entries


CommitSide = Callable[[Processes, int, float], Commits]
# Takes a node, the entries in flight and the seconds. Returns None if that node is not the leader, or does not stay it.
Load = Callable[[int, int, float], Commits | None]


def embedded(
    program: Sequence[str | Path], processes: Processes, in_flight: int, seconds: float, verb: str = "run"
) -> Commits:
    return on_leader(processes, start_embedded(program, processes, verb), in_flight, seconds)[1]


def start_embedded(program: Sequence[str | Path], processes: Processes, verb: str = "run") -> Load:
    """For nodes that are their own client, and take orders as ../replication_latency/commit_node.cpp does."""
    addresses = free_addresses(NODES)
    for node in range(NODES):
        directory = processes.directory / f"node{node + 1}"
        directory.mkdir()
        peers = [f"{peer + 1}={address}" for peer, address in enumerate(addresses) if peer != node]
        processes.start([*program, str(node + 1), directory, addresses[node], *peers], takes_orders=True)
    return partial(_order_load, processes, verb)


def embedded_with_keys(program: Sequence[str | Path], processes: Processes, in_flight: int, seconds: float) -> Commits:
    """The first node founds the cluster, and invites the others."""

    def ask_founder(order: str) -> dict[str, Any]:
        if (result := _ask(processes, 0, order, 0)) is None:
            raise Failure(f"the founder refused the order {order}")
        return result

    for node, address in enumerate(free_addresses(NODES)):
        invitation = [ask_founder("invite")["invitation"]] if node > 0 else []
        directory = processes.directory / f"node{node + 1}"
        processes.start([*program, "0", directory, address, *invitation], takes_orders=True)
    ask_founder("voters")
    return on_leader(processes, partial(_order_load, processes, "run"), in_flight, seconds)[1]


def _ask(processes: Processes, node: int, order: str, seconds: float) -> dict[str, Any] | None:
    processes.tell(node, order)
    while (said := processes.read_line(node, seconds)) in ("ready", "leader"):
        pass
    return dict(json.loads(said.removeprefix("result "))) if said.startswith("result ") else None


def _order_load(processes: Processes, verb: str, node: int, in_flight: int, seconds: float) -> Commits | None:
    result = _ask(processes, node, f"{verb} {in_flight} {max(round(seconds * 1000), 1)}", seconds)
    if result is None:
        return None
    return Commits(result["p50_us"] / 1e6, result["p99_us"] / 1e6, result["per_second"], result.get("batches", False))


def build_libraft_node(directory: Path) -> Path:
    program = directory / "libraft_node"
    source = Path(__file__).with_name("libraft_node.c")
    command = ["cc", "-O2", "-Wall", "-Wextra", "-o", str(program), str(source), "-lraft", "-luv"]
    built = subprocess.run(command, capture_output=True, text=True)
    if built.returncode != 0:
        raise Failure("cannot build libraft_node.c: " + built.stderr.strip().partition("\n")[0])
    return program


def start_etcd(processes: Processes, more: Sequence[str] = ()) -> list[str]:
    """Returns the addresses for clients."""
    addresses = free_addresses(2 * NODES)
    for_clients, for_peers = addresses[:NODES], addresses[NODES:]
    members = ",".join(f"node{node + 1}=http://{address}" for node, address in enumerate(for_peers))
    for node in range(NODES):
        command = ["etcd", "--logger=zap", "--log-level=error", *more]
        command += [f"--name=node{node + 1}", f"--initial-cluster={members}"]
        command += [f"--{option}-client-urls=http://{for_clients[node]}" for option in ("listen", "advertise")]
        command += [f"--{option}-peer-urls=http://{for_peers[node]}" for option in ("listen", "initial-advertise")]
        processes.start(command)
    return for_clients


def etcd(processes: Processes, in_flight: int, seconds: float, reads: bool = False) -> Commits:
    return on_leader(processes, start_etcd_with_client(processes, reads=reads), in_flight, seconds)[1]


def start_etcd_with_client(processes: Processes, more: Sequence[str] = (), reads: bool = False) -> Load:
    for_clients = start_etcd(processes, more)

    def load(node: int, in_flight: int, seconds: float) -> Commits | None:
        if not is_leader(for_clients[node]):
            return None
        with EtcdClient(for_clients[node], processes.patience_seconds) as client:
            if not reads:
                return _keep_in_flight(client, lambda: client.put(bytes(ENTRY_BYTES)), in_flight, seconds)
            key = client.put(bytes(ENTRY_BYTES))
            while not client.exchange():
                pass
        with EtcdClient(for_clients[node], processes.patience_seconds, b"Range") as reader:
            return _keep_in_flight(reader, lambda: reader.get(key), in_flight, seconds)

    return load


def _keep_in_flight(client: EtcdClient, send: Callable[[], int], in_flight: int, seconds: float) -> Commits:
    now = time.monotonic()
    counts_from, until = now + WARM_UP_SHARE * seconds, now + seconds
    sent_at: dict[int, float] = {}
    times: list[float] = []
    while now < until or sent_at:
        while now < until and len(sent_at) < in_flight:
            sent_at[send()] = now
        answered = client.exchange()
        now = time.monotonic()
        latencies = [now - sent_at.pop(request) for request in answered]
        if now >= counts_from:
            times += latencies
    return Commits(percentile(times, 50), percentile(times, 99), len(times) / (now - counts_from))


def on_leader(
    processes: Processes,
    load: Load,
    in_flight: int,
    seconds: float,
    nodes: Sequence[int] = range(NODES),
    pause_seconds: float = 0.05,
) -> tuple[int, Commits]:
    """Tries the nodes in turn. Returns the one that took the load, and its figures."""
    deadline = time.monotonic() + processes.patience_seconds
    while time.monotonic() < deadline:
        for node in nodes:
            processes.check()
            if commits := load(node, in_flight, seconds):
                return node, commits
        time.sleep(pause_seconds)
    raise Failure("no node stayed leader for a whole turn")

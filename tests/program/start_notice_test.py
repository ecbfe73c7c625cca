"""When a node tells systemd that it has started. A datagram socket plays systemd."""
import os
import socket
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from nodes import PATIENCE_S, Cluster, Node, NodeProcess, cluster, until

WAIT_MAX_S = 30  # start_notice::wait_max
GAVE_UP = "although its files may not be up to date"


class Systemd:
    """Starts a node, and does not wait for it."""

    def __init__(self, nodes: Cluster, node: Node, is_abstract: bool = False) -> None:
        name = f"@lockstep-test-{uuid.uuid4()}" if is_abstract else str(nodes.root / f"notify{node.number}")
        self.socket = nodes.cleanup.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.socket.bind("\0" + name[1:] if is_abstract else name)
        self.heard: dict[str, str] = {}
        self.began = time.monotonic()
        state = node.directory.with_name("state")
        command = [os.environ["LOCKSTEP"], "run", str(node.directory), "--state", str(state), *node.options]
        self.process = node.process = NodeProcess(["env", f"NOTIFY_SOCKET={name}", *command], node.log)

    def is_ready_within(self, seconds: float) -> bool:
        deadline = time.monotonic() + seconds
        while "READY" not in self.heard and (left := deadline - time.monotonic()) > 0:
            self.socket.settimeout(left)
            try:
                lines = self.socket.recv(4096).decode().splitlines()
            except TimeoutError:
                break
            for line in lines:
                key, _, value = line.partition("=")
                self.heard[key] = value
        return self.heard.get("READY") == "1"

    def expect_repair(self) -> None:
        assert self.is_ready_within(PATIENCE_S)
        assert GAVE_UP not in self.process.said()

    def expect_wait_in_vain(self) -> None:
        assert self.is_ready_within(PATIENCE_S)
        assert time.monotonic() - self.began >= WAIT_MAX_S
        until("the node warns", lambda: GAVE_UP in self.process.said())
        assert self.process.poll() is None


def new_node(nodes: Cluster, *options: str) -> Node:
    node = Node(nodes.root, len(nodes.nodes) + 1, "--listen", nodes.free_address(), *options)
    nodes.cleanup.callback(node.kill)
    nodes.nodes.append(node)
    return node


def invited_node(nodes: Cluster, *role: str) -> Node:
    return new_node(nodes, "--join", nodes.nodes[0].ask("invite", *role).split()[-1])


def three_voters(nodes: Cluster) -> list[Node]:
    voters = [nodes.add() for _ in range(3)]
    until("all vote", lambda: all(node.ask("status", "--json").count('"voter":true') == 3 for node in voters))
    return voters


def node_has_started_once_it_has_the_files_that_it_missed(nodes: Cluster) -> None:
    first, second, third = three_voters(nodes)
    third.kill()
    film = os.urandom(8 << 20).hex()
    first.save("film", film)
    first.barrier()
    first.kill()
    second.kill()
    systemd = Systemd(nodes, third)
    assert not systemd.is_ready_within(3)
    assert systemd.heard["STATUS"] == "waiting for a leader"
    assert int(systemd.heard["EXTEND_TIMEOUT_USEC"]) > 0
    first.start()
    second.start()
    systemd.expect_repair()
    assert (third.directory / "film").read_text() == film


def each_role_starts_without_the_wait(nodes: Cluster) -> None:
    founder = new_node(nodes)
    Systemd(nodes, founder, is_abstract=True).expect_repair()
    founder.save("page")
    founder.barrier()
    reader = invited_node(nodes, "--reader")
    Systemd(nodes, reader).expect_repair()
    assert (reader.directory / "page").exists()
    Systemd(nodes, invited_node(nodes, "--witness")).expect_repair()


def start_does_not_wait_for_a_vote(nodes: Cluster) -> None:
    nodes.add()
    nodes.add().kill()
    third = invited_node(nodes)
    Systemd(nodes, third).expect_repair()
    assert third.ask("status", "--json").count('"voter":true') == 1


def refused_start_is_no_start(nodes: Cluster) -> None:
    systemd = Systemd(nodes, new_node(nodes, "--found-on-request"))
    assert systemd.process.wait(PATIENCE_S) == 3
    assert not systemd.is_ready_within(0.1)


def node_without_a_majority_starts_after_the_wait(nodes: Cluster) -> None:
    for node in three_voters(nodes):
        node.kill()
    Systemd(nodes, nodes.nodes[0]).expect_wait_in_vain()


def node_without_its_founders_starts_after_the_wait(nodes: Cluster) -> None:
    (secret := nodes.root / "secret").write_text(os.urandom(32).hex())
    node = new_node(nodes, "--secret", str(secret))
    node.options += ["--cluster", ",".join([node.options[1], nodes.free_address(), nodes.free_address()])]
    Systemd(nodes, node).expect_wait_in_vain()


def run(case: Callable[[Cluster], None]) -> None:
    with cluster() as nodes:
        case(nodes)
    print(case.__name__)


# The cases run side by side, because two of them only wait.
CASES = (
    node_without_a_majority_starts_after_the_wait,
    node_without_its_founders_starts_after_the_wait,
    node_has_started_once_it_has_the_files_that_it_missed,
    each_role_starts_without_the_wait,
    start_does_not_wait_for_a_vote,
    refused_start_is_no_start,
)
with ThreadPoolExecutor(3) as threads:
    list(threads.map(run, CASES))

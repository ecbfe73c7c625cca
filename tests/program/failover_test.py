"""Real nodes notice at once that the process of another has ended. The election time-out is longer than any wait here."""
import contextlib
import json
import signal
import socket
import sys
import threading
import time

from nodes import Cluster, Node, run_cases, until

SLOW = ("--election-timeout", "30s")


def status(node: Node) -> dict:
    return json.loads(node.ask("status", "--json"))


def await_voters(nodes: Cluster) -> None:
    until("all vote", lambda: all("nodes 1, 2 and 3 vote" in node.process.said() for node in nodes.nodes))


def passes_barrier(node: Node) -> None:
    node.ask("barrier", "--timeout", "15s")


def a_killed_leader_is_replaced_without_a_time_out(nodes: Cluster) -> None:
    for _ in range(3):
        nodes.add(*SLOW)
    await_voters(nodes)
    for turn in range(4):
        leader = nodes.nodes[status(nodes.nodes[0])["leader"] - 1]
        author, receiver = (node for node in nodes.nodes if node is not leader)
        leader.kill()
        author.save("note", str(turn))
        passes_barrier(author)
        assert receiver.texts() == {"note": str(turn)}
        leader.start()
        author.ask("barrier", "--all")


def a_barrier_does_not_wait_for_a_follower_that_has_ended(nodes: Cluster) -> None:
    one, two, three = (nodes.add(*SLOW) for _ in range(3))
    await_voters(nodes)
    for end in (three.kill, three.stop):
        end()
        passes_barrier(two)
        three.start()
        one.ask("barrier", "--all")


def a_witness_does_not_delay_the_failover(nodes: Cluster) -> None:
    servers = [nodes.add(*SLOW), nodes.add(*SLOW)]
    witness = nodes.add(*SLOW, role="--witness")
    until("all vote", lambda: all("nodes 1, 2 and 3 vote" in node.process.said() for node in servers))
    for turn in range(4):
        leader = nodes.nodes[status(servers[0])["leader"] - 1]
        survivor = next(node for node in servers if node is not leader)
        until("the leader no longer relies on the witness", lambda: not status(leader)["on_one_disk"])
        witness.process.send_signal(signal.SIGSTOP)  # it reads the survivor's request before it finds the port closed
        leader.kill()
        time.sleep(0.3)
        witness.process.send_signal(signal.SIGCONT)
        survivor.save("note", str(turn))
        passes_barrier(survivor)
        leader.start()
        survivor.ask("barrier", "--all")


def a_barrier_does_not_wait_for_a_reader_that_has_stopped(nodes: Cluster) -> None:
    server, reader = nodes.add(*SLOW), nodes.add(*SLOW, role="--reader")
    server.ask("barrier", "--all", "--readers")
    reader.stop()
    server.save("note")
    server.ask("barrier", "--readers", "--timeout", "15s")


class Proxy:
    def __init__(self, address: str, target: str) -> None:
        host, port = address.split(":")
        self.sockets = [socket.create_server((host, int(port)))]
        threading.Thread(target=self.accept, args=[target.split(":")], daemon=True).start()

    def accept(self, target: list[str]) -> None:
        with contextlib.suppress(OSError):
            while True:
                near = self.sockets[0].accept()[0]
                with contextlib.suppress(ConnectionRefusedError):
                    far = socket.create_connection((target[0], int(target[1])))
                    self.sockets += [near, far]
                    for pair in ((near, far), (far, near)):
                        threading.Thread(target=self.carry, args=pair, daemon=True).start()

    @staticmethod
    def carry(source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    def close(self) -> None:
        for each in self.sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
            each.close()


def a_proxy_that_restarts_deposes_nobody(nodes: Cluster) -> None:
    front, behind = nodes.free_address(), nodes.free_address()
    proxy = Proxy(front, behind)
    leader = nodes.add(*SLOW, "--advertise", front, listen=behind)
    followers = [nodes.add(*SLOW), nodes.add(*SLOW)]
    await_voters(nodes)
    before = status(leader)["term"]
    for _ in range(3):
        until("the followers use the proxy", lambda: len(proxy.sockets) >= 5)
        proxy.close()
        time.sleep(0.5)
        followers[0].ask("barrier", "--all")
        proxy = Proxy(front, behind)
    proxy.close()
    assert {(status(node)["leader"], status(node)["term"]) for node in nodes.nodes} == {(1, before)}


run_cases([
    a_killed_leader_is_replaced_without_a_time_out,
    a_barrier_does_not_wait_for_a_follower_that_has_ended,
    a_witness_does_not_delay_the_failover,
    a_barrier_does_not_wait_for_a_reader_that_has_stopped,
    a_proxy_that_restarts_deposes_nobody,
], sys.argv[1:])

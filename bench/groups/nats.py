"""Three processes of nats-server with replicated streams. Each stream is one Raft group."""

import json
import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from processes import Process, loopback_network, wait_until

PROGRAM = shutil.which("nats-server", path=os.environ.get("PATH", os.defpath) + ":/usr/sbin")
CLIENT_PORT, ROUTE_PORT = 24222, 26222
REQUESTS_AT_ONCE = 100
SILENCE_SECONDS_MAX = 3


def description() -> str:
    assert PROGRAM is not None
    version = subprocess.run([PROGRAM, "--version"], capture_output=True, text=True, check=True).stdout.split()[-1]
    return f"nats-server {version} has fixed timers. In 2.9.10: a heartbeat every 1 s, elections after 4 to 9 s"


def _try_requests(ip: str, pending: dict[str, str]) -> None:
    """Sends requests, given as subjects with their bodies, and removes those that succeed."""
    subjects = list(pending)[:REQUESTS_AT_ONCE]
    lines = ['CONNECT {"verbose": false}', "SUB reply.* 1"]
    for number, subject in enumerate(subjects):
        lines += [f"PUB {subject} reply.{number} {len(pending[subject])}", pending[subject]]
    with socket.create_connection((ip, CLIENT_PORT), SILENCE_SECONDS_MAX) as server, server.makefile("rb") as replies:
        server.sendall("".join(line + "\r\n" for line in lines).encode())
        unanswered = len(subjects)
        while unanswered > 0 and (words := replies.readline().split()):
            if words[0] == b"PING":
                server.sendall(b"PONG\r\n")
            elif words[0] == b"MSG":
                unanswered -= 1
                if "error" not in json.loads(replies.read(int(words[-1]) + 2)):
                    pending.pop(subjects[int(words[1].removeprefix(b"reply."))], None)


def _request_all(ip: str, pending: dict[str, str]) -> None:
    def is_done() -> bool:
        with suppress(OSError):  # the server starts, or a group has no leader yet
            _try_requests(ip, pending)
        return not pending

    wait_until("the streams of nats-server", is_done)


@contextmanager
def three_servers(top: Path, streams: int) -> Iterator[list[Process]]:
    """Each stream has three replicas in files, and has acknowledged a message."""
    network = loopback_network()
    routes = {number: f"nats://{network}{number}:{ROUTE_PORT}" for number in (1, 2, 3)}
    with ExitStack() as stack:
        servers = []
        for number, route in routes.items():
            command = [PROGRAM, "--jetstream", "--store_dir", top / str(number), "--name", f"server{number}"]
            command += ["--addr", f"{network}{number}", "--port", str(CLIENT_PORT)]
            command += ["--cluster_name", "bench", "--cluster", route, "--routes", ",".join(routes.values())]
            servers.append(Process(command, top / f"{number}.log"))
            stack.callback(servers[-1].end)
        names = [f"stream{number}" for number in range(streams)]
        configs = {name: json.dumps({"name": name, "storage": "file", "num_replicas": 3}) for name in names}
        _request_all(network + "1", {f"$JS.API.STREAM.CREATE.{name}": configs[name] for name in names})
        _request_all(network + "1", {name: "x" for name in names})
        yield servers

"""The program `lockstep` operates nodes that replicate a state machine. SERVICE names the build of service_main.cpp."""
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from nodes import Cluster, NodeProcess, request, run_cases, skip, tool, until


def lockstep(*words: str | Path, launcher: Sequence[str | Path] = (), cwd: Path = Path("/")) -> tuple[int, str, str]:
    command = [*(launcher or [os.environ["LOCKSTEP"]]), *words]
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=120)
    return done.returncode, done.stdout, done.stderr


def check_refused(outcome: tuple[int, str, str], part: str) -> None:
    code, out, err = outcome
    assert code != 0 and out == "" and err.count("\n") == 1 and part in err, outcome


class Service:
    def __init__(self, nodes: Cluster, number: int, listen: str, *options: str) -> None:
        self.number = number
        self.listen = listen
        # The path is too long for the address of a socket.
        self.directory = nodes.root.resolve() / f"node{number}" / ("d" * 120)
        self.directory.parent.mkdir()
        self.options = [f"directory={self.directory}", f"listen={listen}", *options]
        self.start()
        nodes.cleanup.callback(self.kill)

    def start(self) -> None:
        self.process = NodeProcess([os.environ["SERVICE"], *self.options], self.directory.with_name("log"))
        self.process.wait_until_serving()
        self.port = "127.0.0.1:" + re.findall(r"serving (\d+)", self.process.said())[0]

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def run(self, *words: str) -> tuple[int, str, str]:
        return lockstep("-C", self.directory, *words)

    def ask(self, *words: str) -> str:
        code, out, err = self.run(*words)
        assert code == 0, f"{words}: {err}"
        return out

    def status(self) -> Any:
        return json.loads(self.ask("status", "--json"))

    def voters(self) -> list[int]:
        return [member["id"] for member in json.loads(self.ask("members", "--json"))["members"] if member["voter"]]

    def wait_until_ready(self) -> None:
        until(f"node {self.number} is ready", lambda: request(self.port, "/readyz")[0] == 200)


class Founders:
    """Three nodes that list each other. `options` are for each of them, and for later nodes."""

    def __init__(self, nodes: Cluster, *options: str) -> None:
        self.nodes = nodes
        addresses = {number: nodes.free_address() for number in (1, 2, 3)}
        self.options = [*options, *(f"{number}={address}" for number, address in addresses.items())]
        self.all = [self.start(number, address) for number, address in addresses.items()]
        for service in self.all:
            service.wait_until_ready()

    def start(self, number: int, listen: str) -> Service:
        return Service(self.nodes, number, listen, f"id={number}", *self.options)


def status_and_transfer(nodes: Cluster) -> None:
    one, two, _ = Founders(nodes).all
    assert one.ask("transfer", "2") == "node 2 is the leader\n"
    until("the leader has heard all", lambda: two.ask("status").count("up to date") == 3)
    said = two.ask("status")
    assert said.startswith("Working: node 2 leads, and 3 of 3 members are reachable\n") and "file" not in said, said
    assert re.search(r"^applied +\d+$", two.ask("status", "--verbose"), re.MULTILINE)
    assert re.search(rf"^2 +leader +{two.listen} +connected$", one.ask("members"), re.MULTILINE), one.ask("members")
    assert [member["lag"] for member in json.loads(two.ask("members", "--json"))["members"]] == [0, 0, 0]
    assert [member["lag"] for member in json.loads(one.ask("members", "--json"))["members"]] == [None] * 3
    assert lockstep("status", cwd=one.directory)[1].startswith("Working: ")
    assert lockstep("status", "--admin", one.port)[1].startswith("Working: ")
    check_refused(lockstep("transfer", "1", "--admin", one.port), "this port only reads")
    check_refused(one.run("transfer", "9"), "node 9")
    code, out, err = one.run("member", "demote", "3")
    assert (code, out) == (0, "node 3 is a learner\n") and "commands stop if either" in err, err
    assert one.ask("member", "promote", "3") == "node 3 is a voter\n"


def replace_dead_member(founders: Founders) -> Service:
    one, _, three = founders.all
    three.kill()
    until("node 3 is missed", lambda: re.search(rf"node 3.*: unreachable.*\({three.listen}\)", one.ask("status")))
    check_refused(one.run("invite", "--replace", "3"), "run `lockstep member replace 3 ID=HOST:PORT`")
    four = founders.start(4, founders.nodes.free_address())
    assert four.ask("status").startswith("Not working: node 4 waits for a member to add it")
    assert "waits for `lockstep member add ID=HOST:PORT`" in four.ask("status")
    check_refused(four.run("member", "add", f"4={four.listen}"), "give the command on a member")
    assert request(four.port, "/healthz")[0] == 503
    code, out, err = one.run("member", "replace", "3", f"4={four.listen}")
    assert (code, out) == (0, "node 4 has replaced node 3\n") and "edit" not in err, err
    four.wait_until_ready()
    until("node 4 knows the new voters", lambda: four.voters() == [1, 2, 4])
    return four


def dead_member_is_replaced(nodes: Cluster) -> None:
    assert "Links are open" in replace_dead_member(Founders(nodes)).ask("status")


def dead_member_is_replaced_with_certificates(nodes: Cluster) -> None:
    def issue(name: str, *options: str) -> None:
        command = [tool("openssl"), "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                   "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", *options]
        subprocess.run(command, cwd=nodes.root, check=True, capture_output=True)

    issue("authority")
    issue("node", "-CA", "authority.pem", "-CAkey", "authority.key", "-addext", "basicConstraints=CA:FALSE",
          "-addext", "subjectAltName=IP:127.0.0.1")
    four = replace_dead_member(Founders(nodes, f"pem={nodes.root}"))
    assert "\nLinks are encrypted.\n" in four.ask("status")
    assert "\nlockstep_certificate_expiry_seconds " in request(four.port, "/metrics")[1]


def dead_member_is_replaced_by_invitation(nodes: Cluster) -> None:
    def invited(number: int, *options: str) -> Service:
        service = Service(nodes, number, nodes.free_address(), "join=" + one.ask("invite", *options).removesuffix("\n"))
        service.wait_until_ready()
        return service

    one = Service(nodes, 1, nodes.free_address())
    invited(2)
    three = invited(3)
    until("all vote", lambda: one.voters() == [1, 2, 3])
    three.kill()
    check_refused(one.run("member", "add", "9=127.0.0.1:1"), "invitation")
    four = invited(4, "--replace", "3")
    until("node 4 has the place", lambda: one.voters() == [1, 2, 4])
    assert "Links are encrypted. This node's key is " in four.ask("status")
    check_refused(one.run("invite", "--reader"), "only the cluster of a directory")


def node_removes_itself(nodes: Cluster) -> None:
    one, _, three = Founders(nodes).all
    assert three.ask("member", "remove", "3") == "node 3 is removed\n"
    three.process.wait(60)
    assert not (three.directory / "admin.sock").exists()
    check_refused(three.run("status"), "the node does not run")
    assert one.voters() == [1, 2]


def node_without_majority(nodes: Cluster) -> None:
    one, two, three = Founders(nodes).all
    two.kill()
    three.kill()
    until("the way out is named", lambda: "found_anew" in one.ask("status"))
    assert one.ask("status").startswith("Not working: node 1 waits for a leader, and only 1 of 3 members is reachable\n")
    assert "so commands wait" in one.ask("members")
    assert one.status()["state"] == "waiting" and one.status()["may_fail"] < 0
    check_refused(one.run("member", "remove", "3", "--timeout", "300ms"), "the removal waits for a leader")

    assert (two.directory / "admin.sock").is_socket()
    check_refused(two.run("status"), "the node does not run")
    two.start()
    until("the cluster works again", lambda: two.ask("status").startswith("Working: "))


def commands_for_files_are_refused(nodes: Cluster) -> None:
    one = Service(nodes, 1, nodes.free_address(), "id=1")
    for command in ("barrier", "page", "log", "cat x", "why x", "restore x", "history", "conflicts", "verify", "watch",
                    "accept-removals", "lock name -- true", "secure", "leave", "recover", "run"):
        check_refused(one.run(*command.split()), "replicates a state machine")
    check_refused(lockstep("log", cwd=one.directory), "replicates a state machine")
    check_refused(lockstep("barrier", "--admin", one.port), "replicates a state machine")
    assert not (one.directory / ".lockstep").exists()


def another_user_is_refused(nodes: Cluster) -> None:
    if os.geteuid() != 0:
        skip("only root can run a program as another user")
    one = Service(nodes, 1, nodes.free_address(), "id=1")
    program = shutil.copy(os.environ["LOCKSTEP"], nodes.root)  # that user may be unable to reach the build directory
    launcher = [tool("setpriv"), "--reuid", "65534", "--regid", "65534", "--clear-groups", program]
    nodes.root.chmod(0o755)
    for widened, refusal in ((one.directory.parent, f"{one.directory}: permission denied"),
                             (one.directory, "admin.sock: permission denied"),
                             (one.directory / "admin.sock", "only the node's user and root")):
        widened.chmod(0o777 if widened.is_socket() else 0o755)
        check_refused(lockstep("-C", one.directory, "transfer", launcher=launcher), refusal)


run_cases([status_and_transfer, dead_member_is_replaced, dead_member_is_replaced_with_certificates,
           dead_member_is_replaced_by_invitation, node_removes_itself, node_without_majority,
           commands_for_files_are_refused, another_user_is_refused], sys.argv[1:])

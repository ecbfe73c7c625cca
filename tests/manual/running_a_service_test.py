"""Types the commands of docs/running_a_service.md into a shell, and compares their output with the page's.

    running_a_service_test.py LOCKSTEP KV KV_WITH_THE_BUG

It prints the whole session, from which you can renew the page's output.
"""
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from nodes import PATIENCE_S, request, tool, until

PAGE = (Path(__file__).parents[2] / "docs/running_a_service.md").read_text()
# Each test process has loopback addresses of its own, as in tests/free_address.hpp.
NETWORK = f"127.{128 + (os.getpid() >> 8) % 127}.{os.getpid() % 256}."
ONLY_READS = re.compile(r"grep |curl (?!-X PUT)|lockstep -C \w+ (status|members)")


def free_ports() -> Iterator[str]:
    for port in range(28000, 29000):
        with socket.socket() as probe:
            try:
                probe.bind((NETWORK + "1", port))
            except OSError:
                continue
        yield str(port)


# What the page says, and what the test uses in its place.
PLACES = {"127.0.0.": NETWORK} | dict(zip(("7000", "8080", "9100"), free_ports()))


def localized(text: str) -> str:
    return re.sub(r"127\.0\.0\.|\b(7000|8080|9100)\b", lambda found: PLACES[found[0]], text)


def as_on_the_page(text: str) -> str:
    for shown, used in PLACES.items():
        text = re.sub(rf"\b{re.escape(used)}" + (r"\b" if shown.isdigit() else ""), shown, text)
    return text


def gist(output: str) -> list[list[str]]:
    """The words of each line. Times, terms and log indexes differ between runs, so only ids and addresses count."""
    output = re.sub(r"(node \d+|[\d.]+:\d{4}\b)|\d+", lambda found: found[1] or "N", output)
    return [line.split() for line in output.splitlines()]


def agrees(command: str, shown: str, output: str) -> bool:
    if not shown or command.startswith("curl -X PUT"):  # a node that fails may end before it has answered
        return True
    if command.startswith("grep "):  # on a busy machine, nodes report more
        return all(gist(output).count(line) >= gist(shown).count(line) for line in gist(shown))
    return gist(output) == gist(shown)


def steps(section: str) -> Iterator[tuple[str, str]]:
    """The commands below a heading, each with the output that the page shows. A block of `sh` is one command."""
    text = re.split(r"\n#+ ", PAGE.split(f"# {section}\n")[1])[0]
    blocks = re.findall(r"```(sh|console)\n(.*?)```", text, re.S)
    assert blocks, f"{section} has no commands"
    for language, block in blocks:
        yield from [(block, "")] if language == "sh" else re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", block, re.M)


class Shell:
    """One bash for the whole guide, since later commands use its functions and variables."""

    def __init__(self) -> None:
        environment = os.environ | {"PATH": f"{Path('bin').resolve()}:{os.environ['PATH']}", "no_proxy": "*"}
        self.bash = subprocess.Popen(["bash"], stdin=subprocess.PIPE, env=environment, start_new_session=True)

    def run(self, command: str) -> str:
        assert self.bash.stdin
        Path("done").unlink(missing_ok=True)
        self.bash.stdin.write(f"{{ {localized(command)}\n}} </dev/null >stdout 2>stderr; : >done\n".encode())
        self.bash.stdin.flush()
        until(f"this has ended: {command}", Path("done").exists)
        return as_on_the_page(Path("stdout").read_text())

    def type(self, command: str, shown: str) -> None:
        """A reader is slower than this test, so a command that only reads is repeated until the nodes are that far."""
        deadline = time.monotonic() + (PATIENCE_S if ONLY_READS.match(command) else 0)
        while not agrees(command, shown, output := self.run(command)) and time.monotonic() < deadline:
            time.sleep(0.2)
        print(f"$ {command}\n{output}".rstrip())
        assert agrees(command, shown, output), f"the page shows:\n{shown}{Path('stderr').read_text()}"

    def follow(self, section: str) -> None:
        for command, shown in steps(section):
            self.type(command, shown)

    def close(self) -> None:
        os.killpg(self.bash.pid, signal.SIGKILL)  # with the nodes that it has started
        self.bash.wait()


def install(name: str, program: str) -> None:
    Path("bin", name).unlink(missing_ok=True)
    Path("bin", name).symlink_to(program)


def status(node: int) -> Any:
    return json.loads(request(localized(f"127.0.0.{node}:9100"), "/status")[1])


def await_voters(*voters: int) -> None:
    def are_the_members(node: int) -> bool:
        return {m["id"]: m["voter"] for m in status(node)["members"]} == dict.fromkeys(voters, True)

    until(f"the members are {voters}", lambda: all(map(are_the_members, voters)))


def days_left(node: int) -> int:
    metrics = request(localized(f"127.0.0.{node}:9100"), "/metrics")[1]
    return round(float(re.findall(r"^lockstep_certificate_expiry_seconds (.*)", metrics, re.M)[0]) / 86400)


def quoted(start: str) -> str:
    """A command that the page has in its text."""
    return str(re.findall(rf"`({start}[^`]*)`", PAGE)[0])


def renew(shell: Shell) -> None:
    process = shell.run("echo ${pid[1]}")
    assert days_left(1) == 30
    shell.follow("Renew a certificate")
    assert (days_left(1), days_left(2)) == (90, 30)
    assert shell.run("kill -0 ${pid[1]} && echo ${pid[1]}") == process
    shown = shell.run("openssl s_client -connect 127.0.0.1:7000 -cert node2.pem -key node2.key | openssl x509")
    assert shown == Path("node1.pem").read_text()


def rescue(shell: Shell) -> None:
    session = shell.run("curl -X POST 127.0.0.1:8080/sessions").strip()
    shell.run("lockstep -C node1 transfer 1")  # so that node 1 is among those that report the entry
    shell.follow("When every node stops at the same entry")
    entry = int(re.findall(r"failed at entry (\d+)", Path("node1.log").read_text())[0])
    assert shell.run("wait ${pid[1]}; echo $?") == "1\n"
    shell.follow("1. Read the entry")
    assert shell.run("lockstep-kv log node1 | grep poison").startswith(f"{entry} ")
    for command, shown in steps("3. Otherwise, rewind the log"):
        shell.type(re.sub(r"(?<=--found-anew-at )\d+", str(entry - 1), command), shown)
    shell.follow("4. Add new members")
    await_voters(1, 5, 6)
    shell.follow("5. Let clients start afresh")
    write = "curl -o /dev/null -w '%{http_code}' -X PUT -d blue 127.0.0.5:8080/keys/colour"
    assert shell.run(f"{write} -H 'Session: {session}' -H 'Request: 1'") == "410"
    shell.run("stop 1")
    until("the newcomers go on alone", lambda: shell.run(write) == "204")
    shell.run(f"certify 7 30; {quoted('start 7')}")  # no founder runs any more
    shell.type("lockstep -C node6 member replace 1 7=127.0.0.7:7000", "node 7 has replaced node 1")
    await_voters(5, 6, 7)


def follow_guide(shell: Shell, lockstep: str, kv: str, kv_with_the_bug: str) -> None:
    install("lockstep", lockstep)
    install("lockstep-kv", kv)
    for section in ("Make certificates", "Start three nodes", "Look at the cluster", "Recognise an outage"):
        shell.follow(section)
    assert status(1)["encrypted"]
    shell.run("lockstep -C node1 transfer 1")  # either node may have won, and the page shows a leader's table
    shell.follow("Replace a dead server")
    await_voters(1, 2, 4)
    renew(shell)
    install("lockstep-kv", kv_with_the_bug)
    shell.follow("Upgrade node by node")
    shell.follow("Backups and a lost majority")
    shell.type("curl 127.0.0.2:9100/readyz", '{"ok":true}')
    rescue(shell)

    # The remedies that the page only describes: a backup, and a corrected program on the old directories.
    shell.run(f"stop 5 6 7; {quoted('start 2 --dir backup')}")
    shell.type("curl 127.0.0.2:8080/keys/colour", "red")
    install("lockstep-kv", kv)
    shell.run("stop 2; rm -r node1; mv node1.before node1; for id in 1 2 4; do start $id; done")
    shell.type("curl 127.0.0.4:8080/keys/colour", "poison")


def main() -> None:
    tool("curl")
    tool("openssl")
    programs = [os.path.abspath(program) for program in sys.argv[1:]]
    with tempfile.TemporaryDirectory(prefix="lockstep-guide-") as work:
        os.chdir(work)
        os.mkdir("bin")
        shell = Shell()
        try:
            follow_guide(shell, *programs)
        except Exception:
            for log in sorted(Path().glob("node*.log")):
                print(f"--- {log}", as_on_the_page(log.read_text()), sep="\n")
            raise
        finally:
            shell.close()


main()

"""`lockstep lock` on real nodes: order, exit statuses, signals, the terminal, and holders that are cut off."""
import json
import os
import pty
import select
import signal
import subprocess
import time
from pathlib import Path

from nodes import PATIENCE_S, Node, cluster, request, until

LOCKSTEP = os.environ["LOCKSTEP"]
# Prints the id of a child that ignores SIGTERM. The child ends with its input.
STUBBORN = "exec 3<&0; sh -c 'trap \"\" TERM; echo $$; exec cat <&3' & wait"


def start(node: Node, *words: str) -> subprocess.Popen[str]:
    pipe = subprocess.PIPE
    return subprocess.Popen([LOCKSTEP, *words], cwd=node.directory, stdin=pipe, stdout=pipe, stderr=pipe, text=True)


def lock(node: Node, script: str, *options: str, name: str = "job") -> subprocess.Popen[str]:
    return start(node, "lock", *options, name, "--", "sh", "-c", script)


def ends(process: subprocess.Popen[str], status: int, message: str = "") -> None:
    process.wait(PATIENCE_S)
    said = process.communicate()[1]
    assert process.returncode == status and message in said, f"status {process.returncode}: {said}"


def number_from(process: subprocess.Popen[str]) -> int:
    return int(process.stdout.readline() or process.stderr.read())


def go_on(process: subprocess.Popen[str]) -> None:
    print(file=process.stdin, flush=True)


def locks(node: Node) -> dict[str, dict[str, object]]:
    return {each["name"]: each for each in json.loads(node.ask("status", "--json"))["locks"]}


def await_waiters(node: Node, count: int) -> None:
    until(f"{count} requests wait", lambda: locks(node).get("job", {}).get("waiters") == count)


def order_and_status(one: Node, two: Node, three: Node) -> None:
    holder = lock(two, "echo $LOCKSTEP_FENCE; read line; echo holder > order; exit 7")
    fence = number_from(holder)
    ends(lock(one, "true", "--no-wait"), 75, "held on node 2")
    ends(lock(one, "true", "--timeout", "1s"), 75, "the time is over")
    ends(lock(one, "true", "--no-wait", name="a/../b &c"), 0)
    waiters = []
    for place, node in enumerate((three, one, one, two)):
        waiters.append(lock(node, f"echo {place} >> order"))
        await_waiters(one, place + 1)
    assert locks(one) == {"job": {"name": "job", "node": 2, "fence": fence, "waiters": 4}}
    assert f"job: held on node 2, fence {fence}, 4 waiting" in one.ask("status")
    assert "lockstep_lock_waiters 4\n" in request(ADMIN, "/metrics")[1]
    assert request(ADMIN, "/lock?name=job", "POST")[0] == 403
    waiters[1].terminate()
    ends(waiters.pop(1), -signal.SIGTERM)
    go_on(holder)
    ends(holder, 7)
    for waiter in waiters:
        ends(waiter, 0)
    assert (two.directory / "order").read_text().split() == ["holder", "0", "2", "3"]


def bad_input(node: Node) -> None:
    for words in (["job"], ["job", "--"], ["--", "true"]):
        ends(start(node, "lock", *words), 2)
    for name in ("", "a\tb", "n" * 256):
        ends(lock(node, "true", name=name), 2, "NAME")
    for options in (["--ttl", "1s"], ["--ttl", "61m"], ["--timeout", "soon"], ["--timeout", "1s", "--no-wait"]):
        ends(lock(node, "true", *options), 2, options[0])
    ends(start(node, "lock", "job", "--", "./missing"), 127)
    ends(start(node, "lock", "job", "--", "/"), 126)


def signals(one: Node, two: Node) -> None:
    for number, status in ((signal.SIGKILL, -signal.SIGKILL), (signal.SIGTERM, 128 + signal.SIGTERM)):
        holder = lock(one, STUBBORN, "--ttl", "1h")
        successor = lock(two, f"! kill -0 {number_from(holder)}")
        holder.send_signal(number)
        ends(successor, 0)
        ends(holder, status)
    holder = lock(one, "echo $PPID; " + STUBBORN, "--ttl", "6s", name="abandoned")
    keeper, child = number_from(holder), number_from(holder)
    os.kill(keeper, signal.SIGKILL)
    holder.wait(PATIENCE_S)
    assert not Path(f"/proc/{child}").exists()
    ends(holder, 76, "keeper")


def terminal(node: Node) -> None:
    shell, device = pty.fork()
    if shell == 0:
        os.chdir(node.directory)
        os.execvpe("bash", ["bash", "--norc", "--noediting", "+o", "history"], {**os.environ, "LC_ALL": "C"})

    def press(keys: str, expected: str) -> None:
        os.write(device, keys.encode())
        shown = ""
        while expected not in shown:
            assert select.select([device], [], [], PATIENCE_S)[0], shown
            shown += os.read(device, 4096).decode()

    for pipeline in ("", "| cat"):
        press(f'"$LOCKSTEP" lock job -- sed -u s/in/out/ {pipeline}\nin1\n', "out1")
        press("\x1a", "Stopped")
        ends(lock(node, "true", "--no-wait"), 75)
        press("set -o pipefail; fg; echo status=$?\nin2\n", "out2")
        press("\x03", "status=130")
    os.close(device)
    os.waitpid(shell, 0)


def conflict(one: Node, two: Node) -> None:
    holder = lock(two, "echo 1; read line; echo mine > order", "--ttl", "1h")
    number_from(holder)
    two.process.send_signal(signal.SIGSTOP)
    one.save("order")
    until("the edit is committed", lambda: one.ask("cat", "order") == "text\n")
    go_on(holder)
    until("the holder has written", lambda: (two.directory / "order").read_text() == "mine\n")
    two.process.send_signal(signal.SIGCONT)
    ends(holder, 76, "order met a conflict")


def suspended_waiter(one: Node, two: Node) -> None:
    holder = lock(one, "echo 1; read line")
    number_from(holder)
    sleeper = lock(two, "echo $LOCKSTEP_FENCE", "--ttl", "4s")
    await_waiters(one, 1)
    sleeper.send_signal(signal.SIGSTOP)
    go_on(holder)
    overtaker = lock(one, "echo $LOCKSTEP_FENCE")
    fence = number_from(overtaker)
    sleeper.send_signal(signal.SIGCONT)
    assert number_from(sleeper) > fence
    for process in (holder, overtaker, sleeper):
        ends(process, 0)


def frozen_node(one: Node, three: Node) -> None:
    holder = lock(three, STUBBORN, "--ttl", "5s")
    child = number_from(holder)
    stranded = lock(three, "true", "--ttl", "1h")
    await_waiters(one, 1)
    time.sleep(0.4)  # the node is still heard well after its last renewal
    three.process.send_signal(signal.SIGSTOP)
    unheard = lock(three, "true", "--timeout", "1s")
    ends(lock(one, f"! kill -0 {child}"), 0)
    ends(holder, 76, "the lock was lost")
    ends(unheard, 75, "does not answer")
    three.kill()
    ends(stranded, 75, "the node has stopped")
    ends(lock(three, "true"), 75, "no node is running")


def ended_node(node: Node) -> None:
    until("the abandoned lock has expired", lambda: not locks(node))
    holder = lock(node, "echo 1; read line", "--ttl", "1h")
    number_from(holder)
    node.kill()
    ends(holder, 76, "the node has stopped")


def children_of_watch(node: Node) -> None:
    words = [LOCKSTEP, "watch", "--own", "--after", "1", "--", "sh", "-c", "sleep 100 & echo 1; wait"]
    watch = subprocess.Popen(words, cwd=node.directory, stdout=subprocess.PIPE, text=True, start_new_session=True)
    number_from(watch)
    watch.terminate()
    watch.communicate(timeout=PATIENCE_S)  # the child has the pipe open


with cluster() as nodes:
    ADMIN = nodes.free_address()
    first, second, third = nodes.add("--admin", ADMIN), nodes.add(), nodes.add()
    until("all vote", lambda: '"voter":false' not in first.ask("status", "--json"))
    for case, *given in (
        (order_and_status, first, second, third),
        (bad_input, first),
        (signals, first, second),
        (terminal, second),
        (conflict, first, second),
        (suspended_waiter, first, second),
        (children_of_watch, first),
        (frozen_node, first, third),
        (ended_node, second),
    ):
        began = time.monotonic()
        case(*given)
        print(f"{case.__name__}: {time.monotonic() - began:.1f} s")

"""`lockstep lock` on real nodes: order, exit statuses, signals, the terminal, and holders that are cut off."""
import json
import os
import pty
import re
import select
import signal
import subprocess
import sys
import time
from pathlib import Path

from nodes import PATIENCE_S, Node, cluster, request, until

LOCKSTEP = os.environ["LOCKSTEP"]
# Prints the id of a descendant in another session, which ignores SIGTERM. It ends with its input.
STUBBORN = "exec 3<&0; setsid sh -c 'trap \"\" TERM; echo $$; exec cat <&3' & wait"


def start(node: Node, *words: str) -> subprocess.Popen[str]:
    pipe = subprocess.PIPE
    return subprocess.Popen([LOCKSTEP, *words], cwd=node.directory, stdin=pipe, stdout=pipe, stderr=pipe, text=True)


def lock(node: Node, script: str, *options: str, name: str = "job") -> subprocess.Popen[str]:
    return start(node, "lock", *options, name, "--", "sh", "-c", script)


def script_on(node: Node, script: str) -> subprocess.Popen[str]:
    """With `lockstep` in the PATH, and the node's directory as ~/shared."""
    pipe = subprocess.PIPE
    path = f"{Path(LOCKSTEP).parent}:{os.environ['PATH']}"
    return subprocess.Popen(["sh", "-c", script], cwd=node.directory, stdin=pipe, stdout=pipe, stderr=pipe, text=True,
                            env={**os.environ, "PATH": path, "HOME": str(node.directory.parent)})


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
        press("set -o pipefail; PS1='status=$? '; fg\nin2\n", "out2")
        press("\x03", "status=130")
    os.close(device)
    os.waitpid(shell, 0)


def script_after_ctrl_c(node: Node, shell: str, step: str, keys: bytes = b"\x03") -> int:
    """The status of a script on a terminal. Negative if it died of a signal."""
    ready = node.directory.with_name("ready")
    ready.unlink(missing_ok=True)
    script, device = pty.fork()
    if script == 0:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        os.chdir(node.directory)
        os.execvp(shell, [shell, "-c", f'"$LOCKSTEP" lock job -- {step}; exit $?'])
    until("the step runs", ready.exists)
    os.write(device, keys)
    status = os.waitstatus_to_exitcode(os.waitpid(script, 0)[1])
    os.close(device)
    return status


def ctrl_c(node: Node) -> None:
    waits = "sh -c ': > ../ready; while :; do sleep 0.1; done'"
    for step in (waits, waits + " > /dev/null", '"$LOCKSTEP" lock inner -- ' + waits):
        assert script_after_ctrl_c(node, "bash", step) == -signal.SIGINT, step
    assert script_after_ctrl_c(node, "bash", waits.replace(":", 'trap "exit 5" INT; :', 1)) == 5
    assert script_after_ctrl_c(node, "bash", "sh -c ': > ../ready; kill -INT 0'", b"") == 130
    assert script_after_ctrl_c(node, "sh", waits) == -signal.SIGINT
    ends(lock(node, "true"), 0)


def daemon(node: Node) -> None:
    """It outlives a reload and a normal end, and may take the lock later."""
    later = 'read line; "$LOCKSTEP" lock job -- echo 7'
    loop = "until [ $reloaded ]; do sleep 0.1; done; true"
    holder = lock(node, f"trap reloaded=1 HUP; exec 3<&0; setsid sh -c 'echo 1; {later}' <&3 & {loop}")
    number_from(holder)
    holder.send_signal(signal.SIGHUP)
    assert holder.wait(PATIENCE_S) == 0
    go_on(holder)
    assert number_from(holder) == 7


def nested(node: Node) -> None:
    for options in ("--timeout 1s", "--no-wait"):
        ends(lock(node, f'"$LOCKSTEP" lock other -- "$LOCKSTEP" lock {options} job -- true'), 75, "not recursive")
    holder = lock(node, '"$LOCKSTEP" lock job -- echo 7 & read line')
    assert "not recursive" in holder.stderr.readline()
    go_on(holder)
    assert number_from(holder) == 7
    outer = lock(node, '"$LOCKSTEP" lock --ttl 1h inner -- sh -c "echo 1; read line"')
    number_from(outer)
    outer.kill()
    ends(lock(node, "true", name="inner"), 0)


def redirections(one: Node, two: Node) -> None:
    for name in ("report", "input", "list", "linked"):
        one.save(name, "old\nrest\n")
    one.barrier()
    (outside := two.directory.with_name("outside")).write_text("")
    edits = "echo holder >> report; echo new | tee input > list; ln -sf ../outside linked"
    holder = lock(one, "echo 1; read line; " + edits)
    number_from(holder)
    early = script_on(two, "exec 3>> report; echo 1; read line; lockstep lock job -- echo early >&3")
    number_from(early)
    waiter = script_on(two, "lockstep lock job -- sh -c 'cat; echo error >&2' < input >> report 2>&1")
    half_read = script_on(two, "{ read line; lockstep lock job -- cat; } < list")
    misled = script_on(two, "lockstep lock job -- echo text >> linked")
    await_waiters(one, 3)
    go_on(holder)
    ends(holder, 0)
    ends(waiter, 0)
    assert half_read.stdout.read() == "rest\n"
    ends(half_read, 0)
    ends(misled, 75, "linked was replaced")
    go_on(early)
    ends(early, 0)
    assert (one.directory / "report").read_text().split() == ["old", "rest", "holder", "new", "error", "early"]
    assert not outside.read_text()

    steps = "for step in a b; do lockstep lock job -- echo $step >&3; done"
    loop = script_on(two, "exec 3> out; echo 1; read line; " + steps)
    number_from(loop)
    two.barrier()
    one.save("out")
    one.barrier()
    go_on(loop)
    ends(loop, 0)
    assert (one.directory / "out").read_text().split() == ["text", "a", "b"]

    overtaken = script_on(two, "lockstep lock job -- sh -c 'echo 1; read line; echo late >&3' 3>> report")
    number_from(overtaken)
    one.save("report")
    one.barrier()
    go_on(overtaken)
    ends(overtaken, 76, "report met a conflict")


def recipe(*all_nodes: Node) -> None:
    manual = (Path(__file__).parents[3] / "docs/operating/scripts.md").read_text()
    blocks = dict(re.findall(r"```(\w+)\n(.*?)```", manual, re.DOTALL))
    one = all_nodes[0]
    one.save("once-a-day", blocks["sh"])
    one.save("nightly-job", "#!/bin/sh\necho run >> runs; test -e mended\n")
    (one.directory / "nightly-job").chmod(0o755)
    one.barrier()
    noon = f"export TZ=NOON{time.gmtime().tm_hour - 12}; cd; "  # so that the day does not change
    command = noon + blocks["crontab"].split(maxsplit=5)[5]
    ends(script_on(one, command), 1)
    one.save("mended")
    one.barrier()
    for job in [script_on(node, command) for node in all_nodes]:
        ends(job, 0)
    ends(script_on(one, command), 0)
    assert (one.directory / "runs").read_text() == "run\n" * 2


def waiter_without_node(one: Node, three: Node) -> None:
    for number in (signal.SIGTERM, signal.SIGKILL, signal.SIGSTOP):
        holder = lock(one, "echo 1; read line", "--ttl", "1h")
        number_from(holder)
        waiter = lock(three, "true", "--ttl", "1h")
        await_waiters(one, 1)
        three.process.send_signal(number)
        if number == signal.SIGTERM:
            await_waiters(one, 0)
        else:
            os.waitid(os.P_PID, three.process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
            ends(lock(one, "true", "--no-wait"), 75)  # the node's last messages have arrived
        go_on(holder)
        ends(holder, 0)
        ends(lock(one, "true"), 0)
        three.kill()
        ends(waiter, 75, "the node has stopped")
        three.start()
        three.barrier()


def unlock() -> None:
    with cluster() as own:
        one, two, three = own.add(), own.add(), own.add()
        until("all vote", lambda: '"voter":false' not in one.ask("status", "--json"))
        places = {"job": three, "removed": three, "recovered": two, "own": one}
        holders = {name: lock(node, "echo $LOCKSTEP_FENCE; read line", "--ttl", "1h", name=name)
                   for name, node in places.items()}
        fences = {name: str(number_from(holder)) for name, holder in holders.items()}
        until("node 1 knows the holders", lambda: len(locks(one)) == len(places))

        def frees(name: str) -> None:
            until("the fence is named", lambda: f"--gone {fences[name]}" in start(one, "unlock", name).communicate()[1])
            assert name in locks(one)
            ends(start(one, "unlock", name, "--gone", fences[name]), 0)
            ends(lock(one, "true", "--no-wait", name=name), 0)
            ends(holders[name], 76)

        for words in ([], [""], ["job", "--gone", "0"], ["job", "--gone", "soon"]):
            ends(start(one, "unlock", *words), 2)
        ends(start(one, "unlock", "free"), 1, "not held")
        ends(start(one, "unlock", "job", "--gone", fences["job"]), 1, "node 3, which answers")
        ends(start(three, "unlock", "job", "--gone", fences["job"]), 1, "is running")
        three.kill()
        one.barrier()
        ends(start(one, "unlock", "job", "--gone", fences["own"]), 1, "another fence")
        frees("job")
        one.ask("member", "remove", "3", "--force")
        frees("removed")
        two.kill()
        one.kill()
        one.ask("recover", ".", "--force")
        one.start()
        one.barrier()
        fences.update({name: str(held["fence"]) for name, held in locks(one).items()})  # they have jumped
        frees("recovered")
        frees("own")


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
    sleeper = lock(two, "echo $LOCKSTEP_FENCE", "--ttl", "1h")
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
        (ctrl_c, second),
        (daemon, first),
        (nested, first),
        (redirections, first, second),
        (recipe, first, second, third),
        (waiter_without_node, first, third),
        (conflict, first, second),
        (suspended_waiter, first, second),
        (children_of_watch, first),
        (frozen_node, first, third),
        (ended_node, second),
        (unlock,),
    ):
        if sys.argv[1:] and case.__name__ not in sys.argv[1:]:
            continue
        began = time.monotonic()
        case(*given)
        print(f"{case.__name__}: {time.monotonic() - began:.1f} s")

"""Tests the server of `lockstep-sim play` without a browser: its traces, guards and limits."""
import contextlib
import json
import resource
import socket
import tempfile
from pathlib import Path
from typing import Any

from nodes import PATIENCE_S, until
from playground import Playground, playground, simulate

SHORT = "scenario 1\nfaulty 4s\nquiet\nat 2s edit 1 n1 write f 100\n"
ENDLESS = "scenario 1\nnodes 9\nfaulty 10h\nquiet\n"


def other_sites_cannot_start_a_run(server: Playground) -> None:
    for target, body in (("/start", None), ("/run", SHORT)):
        assert server.ask(target, body, Origin=f"http://127.0.0.1:{server.port}")[0] == 200
        for name, value in (
            ("Authorization", ""),
            ("Authorization", "Bearer " + "0" * 64),
            ("Origin", "http://site.example"),
            ("Origin", "null"),
            ("Host", f"site.example:{server.port}"),
        ):
            assert server.ask(target, body, **{name: value})[0] == 403, (target, name, value)
    assert server.ask("/run")[0] == 405
    assert server.ask("/../CMakeLists.txt")[0] == 404
    with server.send("/").getresponse() as page:
        policy = page.headers["Content-Security-Policy"]
    assert "default-src 'self';" in policy and "frame-ancestors 'none'" in policy
    assert f" 0100007F:{server.port:04X} 00000000:0000 0A " in Path("/proc/net/tcp").read_text(), "only on loopback"


def a_line_leaves_the_past_alone(server: Playground) -> None:
    def past(trace: list[Any]) -> list[Any]:
        return [event for event in trace[1:] if event["t"] < 3e9]

    plain, broken = server.trace(SHORT), server.trace(SHORT + "at 3s crash leader power down 1h\n")
    assert past(plain) == past(broken) != [] and plain[0]["hash"] != broken[0]["hash"]


def a_trace_has_logs_files_and_faults(server: Playground) -> None:
    lines = ["at 2.5s wipe 1 2 for 1h", "at 2.5s cut 3 > others for 1ms"]
    lines += [f"at 2.6s edit 1 n{number} write g{number} 10" for number in range(2, 43)]
    events = [event for event in server.trace(SHORT + "\n".join(lines))[1:] if event["t"] < 4e9]
    wipe, cut = (event["values"] for event in events if event["kind"] == "fault")
    assert wipe["ignored"] == "2" and cut["sides"] == "3 > 1 2" and "ignored" not in cut
    last = {(event["lane"], event["kind"]): event.get("state") for event in events}
    assert last["node1", "log"] == {"log": "1-5:1"}
    while_down, elsewhere = last["node1", "files"], last["node2", "files"]
    assert while_down["file_count"] == 42 and while_down["files"].count("\n") == 40
    assert elsewhere["files"].endswith(" f\n") and while_down["files"].startswith(elsewhere["files"])


def bad_input_gets_one_line(server: Playground) -> None:
    refusal = 'line 5: "melt" is not a known fault or action. A valid line: at 1s crash 1 process down 2s'
    assert server.ask("/run", SHORT + "at 1s melt 1\n") == (422, refusal)
    assert server.ask("/run", SHORT.ljust(1 << 20, "#"))[0] == 200
    assert server.ask("/run", SHORT.ljust((1 << 20) + 1, "#")) == (413, "the scenario is larger than 1 MiB")
    assert (
        simulate("play", "--port", str(server.port))
        == f"lockstep-sim: cannot serve on port {server.port}: Address already in use\n"
    )


def a_newer_run_ends_the_older(server: Playground) -> None:
    def child() -> Path | None:
        for status in Path("/proc").glob("[0-9]*/status"):
            with contextlib.suppress(OSError):
                if f"\nPPid:\t{server.pid}\n" in status.read_text():
                    return status.parent
        return None

    older = server.send("/run", ENDLESS)
    process = until("the run has begun", child)
    until("the run has closed the server's sockets", lambda: len(list((process / "fd").iterdir())) == 3)
    assert server.trace(SHORT)[0]["outcome"] == "passed"
    assert older.getresponse().read() == b"a newer run has replaced this one"
    assert not process.exists()


def a_large_trace_is_refused(server: Playground) -> None:
    """Each edit lists 40 long paths. The node is down, which makes the edits cheap."""
    paths = ["/".join(["d" * 250] * depth) for depth in range(1, 13)]
    edits = [f"mkdir {path}" for path in paths] + [f"write {paths[-1]}/{name} 10" for name in range(40)]
    edits += ["write a 10"] * 300 + [f"remove-tree {paths[0]}"]
    lines = [f"at 2s edit 1 n{number} {edit}" for number, edit in enumerate(edits, 1)]
    status, text = server.ask("/run", "scenario 1\nnodes 1\nquiet\nat 1s crash 1 process down 1h\n" + "\n".join(lines))
    assert (status, text[:100]) == (422, "the trace is larger than 64 MiB; shorten the run"), len(text)


def runs_end_at_their_limits() -> None:
    for option, value in (("--time-limit", "100ms"), ("--memory", "1")):
        with playground(option, value) as server:
            status, text = server.ask("/run", ENDLESS)
            assert status == 422 and text.endswith(option), text


def each_workload_opens_the_run_of_its_seed() -> None:
    short = ["3 --swarm --nodes 3", "consensus 3", "machine 3", "rendezvous 3"]
    for command in [f"{start} --faulty 2" for start in short] + ["all 7"]:
        with playground(*command.split()) as server:
            head, *events = server.trace(json.loads(server.ask("/start")[1])["opening"])
        assert f"trace {head['hash']}\n" in simulate(*command.split()), command
        assert {"role", "log"} <= {event["kind"] for event in events}, command


def a_click_costs_at_most_five_plain_runs() -> None:
    def cpu_seconds() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    def ratio(nodes: str) -> float:
        begin = cpu_seconds()
        with playground("--nodes", nodes) as server:
            scenario = json.loads(server.ask("/start")[1])["opening"]
            assert server.ask("/run", scenario)[0] == 200
        middle = cpu_seconds()
        with tempfile.NamedTemporaryFile() as file:
            Path(file.name).write_text(scenario)
            assert "passed" in simulate("--scenario", file.name)
        times = (middle - begin) / (cpu_seconds() - middle)
        print(f"{nodes} nodes: a click costs {times:.1f} plain runs")
        return times

    for nodes in ("3", "5"):
        assert any(ratio(nodes) <= 5 for _ in range(3))


# The silent connections time out while the other tests run.
with playground() as crowded, playground() as usual:
    *silent, surplus = (socket.create_connection(("127.0.0.1", crowded.port), PATIENCE_S) for _ in range(17))
    surplus.settimeout(5)
    assert surplus.recv(1) == b""

    other_sites_cannot_start_a_run(usual)
    a_line_leaves_the_past_alone(usual)
    a_trace_has_logs_files_and_faults(usual)
    bad_input_gets_one_line(usual)
    a_newer_run_ends_the_older(usual)
    a_large_trace_is_refused(usual)
    runs_end_at_their_limits()
    each_workload_opens_the_run_of_its_seed()
    a_click_costs_at_most_five_plain_runs()

    assert all(connection.recv(1) == b"" for connection in silent)
    assert crowded.ask("/")[0] == 200

"""The metrics of real nodes, the port of --metrics, and the alert rules of the manual."""
import os
import re
import subprocess
from pathlib import Path

from nodes import cluster, request, tool, until

PROMTOOL = tool("promtool")
MANUAL = (Path(__file__).resolve().parents[3] / "docs/operating/monitoring.md").read_text()


def value(address: str, sample: str) -> float:
    text = request(address, "/metrics")[1]
    return float(re.search(rf"^lockstep_{re.escape(sample)} (\S+)$", text, re.MULTILINE)[1])


with cluster() as nodes:
    address = nodes.free_address()
    one, two = nodes.add("--metrics", address), nodes.add()

    print("the metrics pass promtool, and name no file")
    edits, syncs = value(address, "commit_duration_seconds_count"), value(address, "log_sync_duration_seconds_count")
    one.save("private-name")
    one.barrier()
    two.save("of-another-node")
    two.barrier()
    text = request(address, "/metrics", Host="node1.example.org")[1]
    subprocess.run([PROMTOOL, "check", "metrics"], input=text, text=True, check=True)
    assert "private-name" not in text

    print("only this node's edits count as its commits")
    assert value(address, "files") == 2
    assert value(address, "commit_duration_seconds_count") == edits + 1
    assert value(address, "commit_duration_seconds_sum") > 0
    assert value(address, "log_sync_duration_seconds_count") > syncs
    assert value(address, "leader_changes_total") >= 1

    print("the manual lists every metric, and its rules are valid and use only those")
    names = set(re.findall(r"^# TYPE lockstep_(\w+)", text, re.MULTILINE))
    assert not (missing := names - set(re.findall(r"`(\w+)[`{]", MANUAL))), missing
    rules = re.search(r"```yaml\n(groups:.*?)```", MANUAL, re.DOTALL)[1]
    assert not (unknown := set(re.findall(r"lockstep_(\w+)", rules)) - names), unknown
    (nodes.root / "rules.yml").write_text(rules)
    subprocess.run([PROMTOOL, "check", "rules", nodes.root / "rules.yml"], check=True)

    print("the port of --metrics answers nothing but metrics and health")
    until("the node is healthy", lambda: request(address, "/healthz")[0] == 200)
    token = (one.directory.with_name("state") / "token").read_text().strip()
    for target in ("/", "/status", "/overview", "/log", "/file?path=private-name"):
        assert request(address, target, Authorization=f"Bearer {token}")[0] == 404, target
    for target in ("/barrier", "/accept-removals", "/invite", "/secure", "/open-page"):
        assert request(address, target, "POST")[0] == 404, target

    print("a wrong or busy address is refused in one line, before anything is written")
    (empty := nodes.root / "empty").mkdir()
    for status, options in ((2, ["9100"]), (2, [address, "--admin", address]), (1, [address])):
        command = [os.environ["LOCKSTEP"], "run", empty, "--state", nodes.root / "state", "--metrics", *options]
        done = subprocess.run(command, capture_output=True, text=True)
        assert done.returncode == status and re.fullmatch(r"lockstep: --metrics .*\n", done.stderr), done
        assert not any(empty.iterdir())

    print("a lost peer shows")
    until("the peer is reachable", lambda: value(address, 'peer_reachable{peer="2"}') == 1)
    two.kill()
    until("the peer is gone", lambda: value(address, 'peer_connected{peer="2"}') == 0)

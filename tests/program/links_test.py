"""What a laptop needs of its links: no address of its own, silence at rest, and a limit for its uploads."""
import json
import os
import shutil
import subprocess
import sys
import time
from typing import Any

from nodes import Cluster, Node, run_cases, until

ELSEWHERE = "192.0.2.1:8001"  # reserved for documentation, so no machine has it
RATE = 200 << 10


def status(node: Node) -> Any:
    return json.loads(node.ask("status", "--json"))


def newcomer(nodes: Cluster, *options: str) -> Node:
    node = Node(nodes.root, len(nodes.nodes) + 1, *options)
    nodes.cleanup.callback(node.kill)
    nodes.nodes.append(node)
    return node


def learner(nodes: Cluster, *options: str) -> Node:
    node = newcomer(nodes, "--join", nodes.nodes[0].ask("invite", "--learner").split()[-1], *options)
    node.start()
    node.barrier()
    until("the node has joined", lambda: '"joining":true' not in nodes.nodes[0].ask("status", "--json"))
    return node


def refusal(node: Node, *words: str) -> str:
    command = [os.environ["LOCKSTEP"], *words]
    done = subprocess.run(command, cwd=node.directory, capture_output=True, text=True, timeout=60)
    assert done.returncode != 0 and done.stderr.count("\n") == 1, done
    return done.stderr


def refused_start(node: Node) -> str:
    return refusal(node, "run", ".", "--state", str(node.directory.with_name("state")), *node.options)


def expect_edits_to_flow(one: Node, other: Node, text: str) -> None:
    for author, receiver in ((one, other), (other, one)):
        author.save(f"by{author.number}", text)
        author.barrier()
        until("the edit arrives", lambda: receiver.texts() == author.texts())


def only_a_learner_joins_without_an_address(nodes: Cluster) -> None:
    server = nodes.add()
    first, second = learner(nodes), learner(nodes)
    expect_edits_to_flow(first, second, "large" * 100_000)
    for node in nodes.nodes:
        until("the learners do not miss each other", lambda: " nodes hold the same " in node.ask("status"))
    assert "does not reach" not in server.ask("members")
    assert "no address" in refusal(server, "member", "promote", "2")

    first.stop()
    first.options = ["--listen", nodes.free_address()]
    first.start()
    # The node first has to announce its address through the log.
    promote = [os.environ["LOCKSTEP"], "member", "promote", "2"]
    until("it may vote", lambda: subprocess.run(promote, cwd=server.directory, timeout=60).returncode == 0)

    voter = newcomer(nodes, "--join", server.ask("invite").split()[-1])
    assert "--listen" in refused_start(voter)
    voter.options += ["--listen", nodes.free_address()]
    voter.start()


def only_a_learner_starts_in_another_network(nodes: Cluster) -> None:
    server = nodes.add()
    laptop = learner(nodes, "--listen", nodes.free_address())
    laptop.stop()
    laptop.options[-1] = ELSEWHERE
    laptop.start()
    assert "not listening" in laptop.log.read_text()
    expect_edits_to_flow(laptop, server, "elsewhere")

    server.stop()
    server.options[1] = ELSEWHERE
    assert "--listen" in refused_start(server)


def a_learner_at_rest_is_quiet_and_hears_of_troubles(nodes: Cluster) -> None:
    server = nodes.add()
    laptop = learner(nodes)
    expect_edits_to_flow(laptop, server, "before")

    def is_quiet() -> bool:
        before = status(laptop)["counters"]["bytes_received"]
        time.sleep(4)
        return bool(status(laptop)["counters"]["bytes_received"] - before < 500)

    until("the link rests", is_quiet)
    for node in (server, laptop):
        assert "In sync: 2 of 2" in node.ask("status")
    server.save("by1", "after")
    server.barrier()
    assert laptop.texts()["by1"] == "after"

    until("the link rests again", is_quiet)
    shutil.move(server.directory, server.directory.with_name("moved"))
    until("the laptop hears of it", lambda: status(laptop)["peers"][0]["waiting_for"])


def a_limit_holds_for_all_peers_and_lets_a_note_pass(nodes: Cluster) -> None:
    author = nodes.add("--upload-limit", "200K")
    others = nodes.add(), nodes.add()
    term = status(author)["term"]
    (author.directory / "film").write_bytes(os.urandom(20 << 20))
    first = status(author)["counters"]["bytes_sent"]
    until("the upload runs", lambda: status(author)["counters"]["bytes_sent"] > first + RATE)

    began, before = time.monotonic(), status(author)["counters"]["bytes_sent"]
    author.save("note")
    until("the note arrives", lambda: all((node.directory / "note").exists() for node in others))
    assert not any((node.directory / "film").exists() for node in others)
    time.sleep(10)
    after = status(author)
    assert RATE / 2 < (after["counters"]["bytes_sent"] - before) / (time.monotonic() - began) < 1.25 * RATE
    assert after["term"] == term


def expect_notes_to_pass(nodes: Cluster, limited: Node, author: Node, count: int, size: int) -> None:
    """`author` gets a copy of many files. Each node in turn saves a note."""
    for name in ("copy", "notes"):
        (author.directory / name).mkdir()
    author.barrier()
    before = status(limited)
    began = time.monotonic()
    for number in range(count):
        (author.directory / "copy" / str(number)).write_bytes(os.urandom(size))
    for number, saver in enumerate(2 * nodes.nodes):
        time.sleep(1)
        name, saved_at = f"notes/{number}", time.monotonic()
        saver.save(name)
        until("the note arrives", lambda: all((node.directory / name).exists() for node in nodes.nodes))
        # Twice the promise, for a busy machine. The whole copy takes half a minute or more.
        assert time.monotonic() - saved_at < 4, f"the note of node {saver.number} waits behind the copy"
    after = status(limited)
    sent = after["counters"]["bytes_sent"] - before["counters"]["bytes_sent"]
    assert RATE / 2 < sent / (time.monotonic() - began) < 1.25 * RATE
    assert after["term"] == before["term"]


def notes_pass_small_files_of_a_single_limited_server(nodes: Cluster) -> None:
    server = nodes.add("--upload-limit", str(RATE))
    learner(nodes)
    expect_notes_to_pass(nodes, server, server, 400, 20_000)


def notes_pass_medium_files_of_a_single_limited_server(nodes: Cluster) -> None:
    server = nodes.add("--upload-limit", str(RATE))
    learner(nodes)
    expect_notes_to_pass(nodes, server, server, 10, 900_000)


def notes_pass_a_copy_that_goes_through_a_limited_leader(nodes: Cluster) -> None:
    leader = nodes.add("--upload-limit", str(RATE))
    author, _, _ = nodes.add(), nodes.add(), learner(nodes)
    expect_notes_to_pass(nodes, leader, author, 100, 60_000)


CASES = [
    only_a_learner_joins_without_an_address,
    only_a_learner_starts_in_another_network,
    a_learner_at_rest_is_quiet_and_hears_of_troubles,
    a_limit_holds_for_all_peers_and_lets_a_note_pass,
    notes_pass_small_files_of_a_single_limited_server,
    notes_pass_medium_files_of_a_single_limited_server,
    notes_pass_a_copy_that_goes_through_a_limited_leader,
]

if __name__ == "__main__":
    run_cases(CASES, sys.argv[1:])

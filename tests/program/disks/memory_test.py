"""A node remembers what it has stored and what it has applied, and gives up neither."""
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from nodes import Cluster, Node, run_cases, until

REST_S = 3


def state_of(node: Node) -> Path:
    return node.directory.with_name("state")


def settle(*nodes: Node) -> None:
    for node in nodes:
        node.barrier()


def three_voters(nodes: Cluster) -> tuple[Node, Node, Node]:
    one, two, three = nodes.add(), nodes.add(), nodes.add()
    until("all vote", lambda: "learner" not in one.ask("members"))
    settle(one, two, three)
    return one, two, three


def has_lost_vote(node: Node) -> bool:
    return "does not vote any more" in node.log.read_text()


def copy(source: Path, target: Path) -> None:
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", source, target], check=True)


def flip_last_entry(node: Node, name: str) -> None:
    segment = min(state_of(node).glob("wal/wal-*.log"))
    log = segment.read_bytes()
    with open(segment, "r+b") as file:
        file.seek(at := log.rindex(name.encode()))
        file.write(bytes([log[at] ^ 1]))


def last_write_is_damaged(nodes: Cluster, end: Callable[[Node], None]) -> None:
    one, damaged, away = three_voters(nodes)
    one.save("passwords")
    (one.directory / "passwords").chmod(0o644)
    settle(one, damaged, away)
    away.stop()
    (one.directory / "passwords").chmod(0o600)
    settle(one, damaged)
    time.sleep(REST_S)
    one.kill()
    end(damaged)
    flip_last_entry(damaged, "passwords")
    damaged.start()
    assert has_lost_vote(damaged)
    away.start()
    one.start()
    settle(one, damaged, away)
    assert all((node.directory / "passwords").stat().st_mode & 0o777 == 0o600 for node in nodes.nodes)


def damaged_last_write_costs_the_vote_after_a_stop(nodes: Cluster) -> None:
    last_write_is_damaged(nodes, Node.stop)


def damaged_last_write_costs_the_vote_after_a_kill(nodes: Cluster) -> None:
    last_write_is_damaged(nodes, Node.kill)


def lose_thesis(nodes: Cluster) -> tuple[Node, Node, Node]:
    """Only the first node has the file `thesis`, and is down. The others have gone on without it.

    The third node has acknowledged the file while it ran on a copy, so its original is like a rolled back image.
    """
    one, two, three = three_voters(nodes)
    two.stop()
    three.stop()
    home = three.directory.parent
    image = home.rename(nodes.root / "image")
    copy(image, home)
    three.options.append("--state-moved")
    three.start()
    three.options.pop()
    one.save("thesis")
    settle(one, three)
    time.sleep(REST_S)
    one.kill()
    three.stop()
    shutil.rmtree(home)
    image.rename(home)
    two.start()
    three.start()
    settle(two, three)
    return one, two, three


def stops_with_its_thesis(node: Node) -> None:
    for _ in range(2):
        try:
            node.start()
        except AssertionError:
            pass  # it has stopped already
        until("the node stops", lambda: node.process and node.process.poll() is not None)
        said = node.log.read_text()
        assert "the cluster has lost commits" in said and "lockstep leave" in said and "--merge" in said, said
        assert "thesis" in node.texts()


def last_copy_returns_by_a_merge(nodes: Cluster) -> None:
    one, two, three = lose_thesis(nodes)
    stops_with_its_thesis(one)
    settle(two, three)
    one.ask("leave", str(one.directory))
    one.options += ["--merge", "--join", two.ask("invite", "--replace", "1").split()[-1]]
    one.start()
    settle(one, two, three)
    assert all("thesis" in node.texts() for node in nodes.nodes)


def snapshot_does_not_replace_the_last_copy(nodes: Cluster) -> None:
    one, two, three = lose_thesis(nodes)
    for number in range(20):
        two.save(f"later/{number}")
    settle(two, three)
    for node in two, three:
        node.ask("history", "trim")
    stops_with_its_thesis(one)
    settle(two, three)


def lost_end_of_the_journal_is_noticed_after_a_kill(nodes: Cluster) -> None:
    node = nodes.add()
    journal = state_of(node) / "synced"
    size = journal.stat().st_size
    node.save("file")
    node.barrier()
    time.sleep(REST_S)
    node.kill()
    os.truncate(journal, size)
    node.start()
    node.barrier()
    assert "has lost its end" in node.log.read_text()
    assert node.texts() == {"file": "text\n"}


def idle_node_leaves_its_note_alone(nodes: Cluster) -> None:
    node = nodes.add()
    note = state_of(node) / "applied"

    def rests() -> bool:
        written = note.stat().st_mtime_ns
        time.sleep(REST_S)
        return note.stat().st_mtime_ns == written

    until("the note is written", note.exists)
    until("the note rests", rests)


def state_moved_acts_once(nodes: Cluster) -> None:
    one, _, three = three_voters(nodes)
    home, backup = three.directory.parent, nodes.root / "backup"
    three.stop()
    copy(home, backup)
    copy(backup, home)
    three.options.append("--state-moved")
    three.start()
    three.barrier()
    assert not has_lost_vote(three)
    three.stop()
    copy(home, backup)
    three.start()
    one.save("later")
    settle(one, three)
    three.stop()
    copy(backup, home)
    three.start()
    assert has_lost_vote(three) and "the last start had it too" in three.log.read_text()


def fences_rise_across_a_recovery(nodes: Cluster) -> None:
    def fence(node: Node) -> int:
        return int(node.ask("lock", "job", "--", "printenv", "LOCKSTEP_FENCE"))

    lost, survivor = nodes.add(), nodes.add()
    survivor.stop()
    highest = max(fence(lost) for _ in range(5))
    lost.kill()
    survivor.ask("recover", str(survivor.directory))
    survivor.start()
    assert fence(survivor) > highest
    shown = survivor.ask("lock", "job", "--", "sh", "-c", 'echo "$LOCKSTEP_FENCE"; "$LOCKSTEP" status --json')
    given, status = shown.split("\n", 1)
    assert json.loads(status)["locks"][0]["fence"] == int(given)


run_cases(
    [
        damaged_last_write_costs_the_vote_after_a_stop,
        damaged_last_write_costs_the_vote_after_a_kill,
        last_copy_returns_by_a_merge,
        snapshot_does_not_replace_the_last_copy,
        lost_end_of_the_journal_is_noticed_after_a_kill,
        idle_node_leaves_its_note_alone,
        state_moved_acts_once,
        fences_rise_across_a_recovery,
    ],
    sys.argv[1:],
)

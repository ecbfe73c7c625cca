"""Withheld files on real nodes: an ignored file leaves its node only through an act on that node."""
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
from typing import Any

from nodes import Cluster, Node, run_cases, until

RULES = ".lockstepignore"
SECRET = "the password of node 2\n"


def attempt(node: Node, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([os.environ["LOCKSTEP"], *words], cwd=node.directory, capture_output=True, text=True)


def status(node: Node) -> Any:
    return json.loads(node.ask("status", "--json"))


def settle(*nodes: Node) -> None:
    """The second round waits for the files of a rule that has gone in the first, and the third for their arrival."""
    for node in nodes * 3:
        node.barrier()


def servers(nodes: Cluster, *options: str, rules: str = ".env\n") -> tuple[Node, Node]:
    """The second has an ignored `site/.env`. It does not vote, so the first can go on without it."""
    one = nodes.add(*options)
    one.save(RULES, rules)
    one.save("site/index.html")
    one.barrier()
    two = nodes.add(*options, role="--learner")
    two.save("site/.env", SECRET)
    two.barrier()
    return one, two


def check_withheld(one: Node, two: Node, path: str = "site/.env") -> None:
    settle(one, two)
    assert SECRET not in one.texts().values()
    assert two.texts()[path] == SECRET
    why = two.ask("why", path)
    assert "withheld" in why and "lockstep release" in why, why


def a_deployment_without_the_rules_sends_no_ignored_file(nodes: Cluster) -> None:
    one, two = servers(nodes)
    (one.directory / RULES).unlink()
    check_withheld(one, two)
    assert "site/.env: withheld" in two.ask("status")
    two.kill()
    two.start()
    two.save("new/.env", "never ignored\n")
    check_withheld(one, two)
    assert one.texts()["new/.env"] == "never ignored\n"

    refused = attempt(two, "release", "new")
    assert refused.returncode == 1 and refused.stderr.count("\n") == 1, refused
    assert two.ask("release", "site") == "released 1 path\n"
    one.barrier()
    assert one.texts()["site/.env"] == SECRET and not status(two)["skipped"]


def a_node_that_was_away_withholds_them_too(nodes: Cluster) -> None:
    one, two = servers(nodes, "--log-size", "1M")
    two.stop()
    (one.directory / RULES).rename(one.directory / "old rules")
    (one.directory / "site").rename(one.directory / "web")
    for number in range(60):
        one.save("filler", f"{number:05}" * 10_000)
        one.barrier()
    two.start()
    check_withheld(one, two, "web/.env")
    assert status(two)["counters"]["installs"] != 0


def a_node_that_is_killed_when_the_rules_go_withholds_them(nodes: Cluster) -> None:
    one, two = servers(nodes)
    assert two.process
    two.process.send_signal(signal.SIGSTOP)
    one.save(RULES, "other\n")
    one.barrier()
    two.process.send_signal(signal.SIGCONT)
    until("the new rules arrive", lambda: (two.directory / RULES).read_text() == "other\n")
    two.kill()
    two.start()
    check_withheld(one, two)


def a_withheld_directory_keeps_its_new_files_until_it_is_renamed(nodes: Cluster) -> None:
    one, two = servers(nodes, rules=".env\nkeys/\n")
    two.save("keys/old", SECRET)
    one.save(RULES, ".env\n")
    settle(one, two)
    two.save("keys/deep/new", SECRET)
    check_withheld(one, two, "keys/deep/new")
    assert attempt(two, "release", "keys/old").returncode == 1
    (two.directory / "keys").rename(two.directory / "public")
    settle(two, one)
    assert {path for path, text in one.texts().items() if text == SECRET} == {"public/old", "public/deep/new"}


def an_editor_that_saves_all_the_time_sends_nothing(nodes: Cluster) -> None:
    one, two = servers(nodes, rules=".env\n*~\n")
    file, is_done = two.directory / "site/.env", threading.Event()

    def save_again_and_again() -> None:
        while not is_done.wait(0.01):
            backup = file.rename(file.with_name(".env~"))
            is_done.wait(0.03)
            file.write_text(SECRET)
            backup.unlink()

    editor = threading.Thread(target=save_again_and_again)
    editor.start()
    try:
        (one.directory / RULES).unlink()
        settle(one, two)
        settle(one, two)
    finally:
        is_done.set()
        editor.join()
    check_withheld(one, two)
    assert ".env" not in one.ask("log")


def a_removed_directory_stays_for_its_withheld_files(nodes: Cluster) -> None:
    one, two = servers(nodes)
    (one.directory / RULES).unlink()
    shutil.rmtree(one.directory / "site")
    check_withheld(one, two)
    one.save("site/index.html", "next\n")
    settle(one, two)
    assert one.texts() == {"site/index.html": "next\n"}
    assert sorted(two.texts().values()) == ["next\n", SECRET]


def another_file_of_the_cluster_replaces_no_withheld_one(nodes: Cluster) -> None:
    one, two = servers(nodes)
    one.save("site/.env", "of node 1\n")
    one.save(RULES, "")
    until("it is in the way", lambda: attempt(two, "barrier").returncode == 3)
    assert two.texts()["site/.env"] == SECRET and SECRET not in one.texts().values()
    two.ask("release", "site/.env")
    settle(two, one)
    assert one.texts() == two.texts() and SECRET in one.texts().values()


def restoring_older_rules_sends_no_file_of_this_node_either(nodes: Cluster) -> None:
    one, two = servers(nodes)
    before = str(status(one)["applied"])
    one.save(RULES, ".env\n*.key\n")
    settle(one, two)
    for node in (one, two):
        node.save(f"{node.number}.key", SECRET)
    two.ask("restore", RULES, "--at", before)
    settle(two, one)
    assert one.texts()[RULES] == ".env\n"
    assert "2.key" not in one.texts() and "1.key" not in two.texts()


def a_reader_leaves_a_withheld_file_in_place(nodes: Cluster) -> None:
    one = nodes.add()
    one.save(RULES, ".env\n")
    one.barrier()
    reader = nodes.add("--reader", role="--reader")
    reader.save(".env", SECRET)
    (one.directory / RULES).unlink()
    check_withheld(one, reader, ".env")
    reader.ask("release", ".env")
    until("it goes aside", lambda: not reader.texts())


def more_files_than_the_list_holds_are_withheld(nodes: Cluster) -> None:
    one, two = servers(nodes, rules=".env\n*.o\n")
    count = 101_000
    for folder in range(count // 1000):
        one.save(f"src/{folder}/main.c")
    settle(one, two)
    for folder in range(count // 1000):
        first = two.directory / f"src/{folder}/0.o"
        first.touch()
        for number in range(1, 1000):
            os.link(first, first.with_name(f"{number}.o"))
    one.save(RULES, ".env\n")
    settle(one, two)
    two.kill()
    two.start()
    settle(one, two)
    assert not list(one.directory.rglob("*.o"))
    assert status(two)["counters"]["skipped_files"] == count

    for folder in ("0", "1"):
        for path in (two.directory / "src" / folder).glob("*.o"):
            if path.name != "0.o":
                path.unlink()
        two.ask("release", f"src/{folder}")
    settle(two, one)
    assert len(list(one.directory.rglob("*.o"))) == 2


run_cases(
    [
        a_deployment_without_the_rules_sends_no_ignored_file,
        a_node_that_was_away_withholds_them_too,
        a_node_that_is_killed_when_the_rules_go_withholds_them,
        a_withheld_directory_keeps_its_new_files_until_it_is_renamed,
        an_editor_that_saves_all_the_time_sends_nothing,
        a_removed_directory_stays_for_its_withheld_files,
        another_file_of_the_cluster_replaces_no_withheld_one,
        restoring_older_rules_sends_no_file_of_this_node_either,
        a_reader_leaves_a_withheld_file_in_place,
        more_files_than_the_list_holds_are_withheld,
    ],
    sys.argv[1:],
)

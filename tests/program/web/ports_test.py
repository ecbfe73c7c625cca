"""What the ports of a cluster with keys answer without a secret, and how commands send one."""
import os
import shutil
import subprocess
import sys

from nodes import Cluster, Node, request, run_cases, until

NAME = "letter-of-resignation"


def refusal(*words: str) -> tuple[int, str]:
    done = subprocess.run([os.environ["LOCKSTEP"], *words], capture_output=True, text=True)
    assert done.stdout == "" and done.stderr.count("\n") == 1, done
    return done.returncode, done.stderr


def token_file(node: Node) -> str:
    return str(node.directory.with_name("state") / "token")


def hold_a_removal(node: Node) -> None:
    node.save(NAME)
    node.barrier()
    node.kill()
    (node.directory / NAME).unlink()
    shutil.rmtree(node.directory / ".lockstep")
    node.start()
    until("the status names the file", lambda: NAME in node.ask("status"))


def only_probes_metrics_and_the_page_are_free(nodes: Cluster) -> None:
    admin = nodes.free_address()
    one, two = nodes.add("--admin", admin), nodes.add()
    for node in (one, two):
        hold_a_removal(node)
        port = node.ask("page").split("/")[2]
        for target in ("/", "/page.js", "/metrics", "/healthz", "/readyz"):
            status, text = request(port, target)
            assert status in (200, 503) and NAME not in text, target
        for target in ("/status", "/overview", "/status?x", "/why", "/unknown"):
            assert request(port, target)[0] == 401, target
        for target in ("/barrier", "/accept-removals", "/restore-removals", "/secure"):
            assert request(port, target, "POST")[0] == (401 if node is one else 403), target
        node.ask("restore-removals")
        until("the file is back", (node.directory / NAME).exists)


def commands_send_the_token_of_a_file(nodes: Cluster) -> None:
    admin = nodes.free_address()
    one, two = nodes.add("--admin", admin), nodes.add()
    hold_a_removal(one)
    for command in ("status", "members", "barrier", "accept-removals"):
        assert "give --token FILE" in refusal(command, "--admin", admin)[1]
        assert "not hold this node's token" in refusal(command, "--admin", admin, "--token", token_file(two))[1]
    for wrong in ("", "/dev/zero", str(one.log), "ab" * 32):
        status, text = refusal("status", "--admin", admin, "--token", wrong)
        assert status == 1 and "expected the name of a file" in text and "abab" not in text, text
    assert refusal("status", str(one.directory), "--token", token_file(one))[0] == 2

    with_token = ("--admin", admin, "--token", token_file(one))
    assert NAME in two.ask("status", *with_token)
    two.ask("accept-removals", *with_token)
    two.ask("barrier", *with_token)
    assert two.texts() == {}


run_cases([only_probes_metrics_and_the_page_are_free, commands_send_the_token_of_a_file], sys.argv[1:])

"""A directory that has files joins only with --take or --merge, whichever way it joins."""
import os
import shutil
import subprocess
import sys

from nodes import PATIENCE_S, Cluster, Node, run_cases, until

SHARED = {"page": "of the cluster"}
OWN = {"old/install.php": "of the newcomer"}


def node_with(nodes: Cluster, texts: dict[str, str], *options: str) -> Node:
    """It is not started yet."""
    node = Node(nodes.root, len(nodes.nodes) + 1, *options)
    nodes.cleanup.callback(node.kill)
    nodes.nodes.append(node)
    for path, text in texts.items():
        node.save(path, text)
    return node


def refusal(node: Node, *more: str) -> str:
    """The last line of a start that needs a person."""
    state = node.directory.with_name("state")
    command = [os.environ["LOCKSTEP"], "run", str(node.directory), "--state", str(state), *node.options, *more]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.returncode in (2, 3), done
    return done.stderr.splitlines()[-1]


def check_refused_without_a_trace(node: Node) -> None:
    line = refusal(node)
    assert "already has files" in line and "--take" in line and "--merge" in line, line
    assert os.listdir(node.directory) == ["old"] and not node.directory.with_name("state").exists()


def check_joins(node: Node, first: Node, option: str) -> None:
    node.options.append(option)
    node.start()
    node.barrier()
    assert first.texts() == node.texts() == (SHARED | OWN if option == "--merge" else SHARED)


def an_invitation_outlasts_the_refusal(nodes: Cluster) -> None:
    first = nodes.add()
    first.save("page", SHARED["page"])
    first.barrier()
    node = node_with(nodes, OWN, "--listen", nodes.free_address(), "--join", first.ask("invite").split()[-1])
    check_refused_without_a_trace(node)
    assert "cannot be combined" in refusal(node, "--take", "--merge")
    check_joins(node, first, "--merge")

    node.stop()
    node.options.pop()
    node.save("offline")
    node.start()
    node.barrier()
    assert "offline" in first.texts()


def a_reader_needs_no_option_and_ignores_merge(nodes: Cluster) -> None:
    first = nodes.add()
    for more in ([], ["--merge"]):
        reader = node_with(nodes, OWN, "--reader", "--join", first.ask("invite", "--reader").split()[-1], *more)
        reader.start()
        reader.barrier()
        assert first.texts() == reader.texts() == {}


def of_the_listed_nodes_only_the_founder_needs_no_option(nodes: Cluster) -> None:
    secret, name = nodes.root / "secret", nodes.free_address()
    secret.write_text("s" * 40)
    listed = ["--cluster", name, "--secret", str(secret)]
    first = node_with(nodes, SHARED, "--listen", name, *listed)
    assert "would found the cluster" in refusal(first, "--take")
    first.start()
    first.barrier()
    for option in ("--take", "--merge"):
        address = nodes.free_address()
        node = node_with(nodes, OWN, "--listen", address, "--advertise", address, *listed)
        check_refused_without_a_trace(node)
        assert address not in first.ask("members")
        check_joins(node, first, option)


def in_an_open_cluster_only_the_founders_need_no_option(nodes: Cluster) -> None:
    addresses = {number: nodes.free_address() for number in (1, 2, 3, 4)}

    def open_node(number: int, texts: dict[str, str], *peers: int) -> Node:
        listed = [f"--peer={peer}={addresses[peer]}" for peer in peers]
        return node_with(nodes, texts, "--id", str(number), "--listen", addresses[number], *listed)

    founders = [open_node(1, SHARED, 2, 3), open_node(2, SHARED, 1, 3), open_node(3, {}, 1, 2)]
    for node in founders:
        node.start()
    for node in founders:
        node.barrier()
    first, _, wiped = founders
    wiped.stop()
    shutil.rmtree(wiped.directory.with_name("state"))
    wiped.save("old/install.php")
    assert "already has files" in refusal(wiped)
    assert "already has files" in refusal(wiped)
    check_joins(wiped, first, "--take")

    added = open_node(4, OWN, 1)
    added.start()
    command = [os.environ["LOCKSTEP"], "member", "add", f"4={addresses[4]}"]
    with subprocess.Popen(command, cwd=first.directory) as adding:
        until("the node has ended", lambda: added.process and added.process.poll() is not None)
        assert "already has files" in added.log.read_text().splitlines()[-1]
        assert first.texts() == SHARED
        check_joins(added, first, "--merge")
        assert adding.wait(PATIENCE_S) == 0


if __name__ == "__main__":
    run_cases([an_invitation_outlasts_the_refusal, a_reader_needs_no_option_and_ignores_merge,
               of_the_listed_nodes_only_the_founder_needs_no_option,
               in_an_open_cluster_only_the_founders_need_no_option], sys.argv[1:])

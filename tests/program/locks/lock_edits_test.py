"""Which edits a lock waits for on real nodes, before its program runs and after it."""
import os
import socket
import subprocess
import sys

from nodes import Cluster, Node, run_cases


def lines_of_a_lock(node: Node, edits: list[str], header: str) -> list[str]:
    with socket.socket(socket.AF_UNIX) as link:
        link.connect(str(node.directory.with_name("state") / "admin.sock"))
        link.sendall(f"POST /lock?name=job HTTP/1.1\r\nHost: localhost\r\n{header}\r\n".encode())
        with link.makefile() as answer:
            while not (line := answer.readline()).startswith("granted"):
                assert line
            for path in edits:
                node.save(path)
            link.sendall(b"release\n")
            return answer.read().splitlines()


def a_client_is_told_its_edits_only_if_it_asks(nodes: Cluster) -> None:
    one = nodes.add()
    one.save("a b/c/old")
    one.barrier()
    asks = "Lockstep-Edits: 1\r\n"
    assert lines_of_a_lock(one, [], asks) == ["unedited", "released"]
    assert lines_of_a_lock(one, ["a b/c/1"], asks) == ["edited /a%20b/c/1", "released"]
    assert lines_of_a_lock(one, ["a b/2", "top"], asks) == ["edited /a%20b/2 /top", "released"]
    many = [f"a b/c/{number}" for number in range(10, 20)]
    assert lines_of_a_lock(one, ["done", *many], asks) == ["edited /a%20b/c /done", "released"]
    assert lines_of_a_lock(one, list("vwxyz"), asks) == ["edited /", "released"]
    assert lines_of_a_lock(one, ["5"], "") == ["released"]


def all_nodes_have_the_edits_when_the_command_ends(nodes: Cluster) -> None:
    one, two, three = nodes.add(), nodes.add(), nodes.add()
    scripts = ["mkdir -p d/e; for n in $(seq 200); do echo $n > d/e/$n; done", "mv d/e f", "rm -r f/1*", "echo > g; rm -r f"]
    for script in scripts:
        two.ask("lock", "job", "--", "sh", "-c", script)
        assert one.texts() == two.texts() == three.texts(), script


def a_change_without_an_event_reaches_the_next_holder(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    one.save("counter", "0\n")
    one.barrier()
    one.ask("lock", "job", "--", "sh", "-c", "ln counter ../link && echo 1 >> ../link")
    assert two.ask("lock", "job", "--", "cat", "counter") == "0\n1\n"


def a_counter_stays_right_beside_the_copy_of_another_node(nodes: Cluster) -> None:
    one, two, three = nodes.add(), nodes.add(), nodes.add()
    two.ask("lock", "job", "--", "sh", "-c", "echo 0 > counter")
    tree = nodes.root / "tree"
    tree.mkdir()
    for number in range(5000):
        (tree / str(number)).write_bytes(os.urandom(100))
    count = 0
    with subprocess.Popen(["cp", "-r", tree, one.directory]) as copy:
        while count < 10 or copy.poll() is None or len(list(three.directory.glob("tree/*"))) < 5000:
            (two, three)[count % 2].ask("lock", "job", "--", "sh", "-c", "echo $(($(cat counter) + 1)) > counter")
            count += 1
    assert (one.directory / "counter").read_text() == f"{count}\n"


run_cases([
    a_client_is_told_its_edits_only_if_it_asks,
    all_nodes_have_the_edits_when_the_command_ends,
    a_change_without_an_event_reaches_the_next_holder,
    a_counter_stays_right_beside_the_copy_of_another_node,
], sys.argv[1:])

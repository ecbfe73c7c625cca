"""`barrier --path` and `lock --path` on real nodes: which troubles fail them, and how the path is read."""
import http.client
import json
import os
import subprocess
import sys

from nodes import PATIENCE_S, Cluster, Node, run_cases

LOCKSTEP = os.environ["LOCKSTEP"]


def ends(node: Node, line: str, status: int, message: str = "") -> None:
    done = subprocess.run([LOCKSTEP, *line.split()], cwd=node.directory, capture_output=True, text=True)
    assert done.returncode == status and message in done.stderr, f"{line}: {done.returncode} {done.stderr}"


def block(author: Node, victim: Node, path: str) -> None:
    """Commits a file that `victim` cannot write."""
    (author.directory / path).parent.mkdir(parents=True, exist_ok=True)
    ends(author, "barrier --path " + os.path.dirname(path), 0)
    os.mkfifo(victim.directory / path)
    ends(victim, "barrier --path " + os.path.dirname(path), 0)
    author.save(path)


def an_unwritable_path_fails_only_its_own_barriers_and_locks(nodes: Cluster) -> None:
    one, two, three = nodes.add(), nodes.add(), nodes.add()
    block(one, two, "spool/in/queue")
    ends(one, "barrier", 3, "spool/in/queue")
    for leader in (1, 2):
        one.ask("transfer", str(leader))
        for node in (one, two, three):
            node.save("spool/index", text := f"{leader} {node.number}")
            ends(node, "barrier --all --path spool/index", 0)
            assert all(other.texts()["spool/index"] == text for other in nodes.nodes)
        ends(three, "barrier --path spool", 3, "spool/in/queue")
        ends(three, "barrier --path spool/in/queue/below", 3, "spool/in/queue")
    ends(two, "lock --path site job -- true", 0)
    ends(two, "lock --path spool job -- true", 75, "spool/in/queue")
    ends(two, "lock job -- true", 75, "spool/in/queue")


def a_removal_and_a_move_out_of_the_path_are_awaited(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    block(one, two, "spool/queue")
    for number in range(300):
        one.save(f"site/old/{number}")
    one.save("site/moved")
    ends(one, "barrier --path site", 0)
    assert len(os.listdir(two.directory / "site/old")) == 300
    subprocess.run("rm -r site/old; mv site/moved .", shell=True, check=True, cwd=one.directory)
    ends(one, "barrier --path site", 0)
    assert os.listdir(two.directory / "site") == []


def a_large_upload_elsewhere_is_not_awaited(nodes: Cluster) -> None:
    one, two, _ = nodes.add("--upload-limit", "200K"), nodes.add(), nodes.add()
    one.ask("lock", "job", "--", "true")
    (one.directory / "film").write_bytes(os.urandom(64 << 20))
    ends(one, "barrier --timeout 1s", 1, "film")
    one.save("site/page")
    ends(one, "barrier --path site", 0)
    assert (two.directory / "site/page").exists()
    ends(one, "lock --path site job -- true", 0)
    ends(one, "barrier --path film --timeout 1s", 1, "film")


def an_edit_without_an_event_is_found_within_the_path(nodes: Cluster) -> None:
    one, two = nodes.add(), nodes.add()
    one.save("site/deep/page", "old")
    one.barrier()
    os.link(one.directory / "site/deep/page", nodes.root / "link")
    (nodes.root / "link").write_text("new")
    ends(one, "barrier --path site", 0)
    assert two.texts()["site/deep/page"] == "new"


def an_edit_without_an_event_is_found_in_a_large_tree(nodes: Cluster) -> None:
    one = nodes.add()
    one.save("site/page", "old")
    for number in range(50_100):
        (one.directory / f"site/{number}").touch()
    one.ask("barrier", "--timeout", "5m")
    for number, line in enumerate(("barrier --path site/page", "barrier", "lock job -- true")):
        os.link(one.directory / "site/page", link := nodes.root / "link")
        link.write_text(f"version {number}")
        link.unlink()
        ends(one, line, 0)
        assert "this node has the committed version" in one.ask("why", "site/page"), line


def the_path_is_read_as_its_user_means_it(nodes: Cluster) -> None:
    address = nodes.free_address()
    one, two = nodes.add("--admin", address), nodes.add()
    block(one, two, "site/a,b=c/queue")
    (one.directory / "site/current").symlink_to("a,b=c")
    for path in (f"{one.directory}/site/", "./site/../site", "site/current", "site/current/queue", "."):
        ends(one, f"barrier --path {path}", 3, "queue")
    ends(two, f"barrier --path {one.directory}/absent", 0)
    token = one.directory.with_name("state") / "token"
    ends(one, f"barrier --admin {address} --token {token} --path ./site/", 3, "queue")
    ends(one, f"barrier --admin {address} --token {token} --path other", 0)
    ends(one, f"barrier --admin {address} --token {token} --path /site", 2, "expected a path")
    ends(one, "barrier --path ..", 2, "outside the replicated directory")
    ends(one, "lock --path .lockstep job -- true", 2, "belongs to the node")
    ends(one, f"lock --path {'x' * 256} job -- true", 2, "too long")

    def status_of(query: str, path: object = None) -> int:
        connection = http.client.HTTPConnection(address, timeout=PATIENCE_S)
        body = None if path is None else json.dumps({"path": path})
        connection.request("POST", "/barrier" + query, body, {"Authorization": f"Bearer {token.read_text().strip()}"})
        return connection.getresponse().status

    assert [status_of("?path=" + path) for path in ("other", "site/a%2Cb%3Dc/", "../site")] == [200, 504, 400]
    assert [status_of("", path) for path in ("other", "site/a,b=c", " site", 5)] == [200, 504, 200, 400]


run_cases(
    [
        an_unwritable_path_fails_only_its_own_barriers_and_locks,
        a_removal_and_a_move_out_of_the_path_are_awaited,
        a_large_upload_elsewhere_is_not_awaited,
        an_edit_without_an_event_is_found_within_the_path,
        an_edit_without_an_event_is_found_in_a_large_tree,
        the_path_is_read_as_its_user_means_it,
    ],
    sys.argv[1:],
)

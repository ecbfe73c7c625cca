"""What `lockstep status` tells a laptop's user: which edits wait, how far long work is, and how to mend a repository."""
import json
import os
import re
import subprocess
import sys
from pathlib import Path

from nodes import Cluster, Node, run_cases, tool, until


def server_and_laptop(nodes: Cluster) -> tuple[Node, Node]:
    server = nodes.add()
    laptop = Node(nodes.root, 2, "--listen", nodes.free_address(), "--join", server.ask("invite", "--learner").split()[-1])
    nodes.cleanup.callback(laptop.kill)
    laptop.start()
    laptop.barrier()
    until("the laptop has joined", lambda: '"joining":true' not in server.ask("status", "--json"))
    return server, laptop


def unsent(node: Node) -> dict[str, str]:
    return {one["path"]: one["why"] for one in json.loads(node.ask("status", "--json"))["unsent"]}


def edits_wait_offline(nodes: Cluster, rules: str, restarts: bool) -> None:
    server, laptop = server_and_laptop(nodes)
    for name in ("same", "notes/old", "notes/gone"):
        laptop.save(name)
    if rules:
        laptop.save(".lockstepignore", rules)
    laptop.barrier()
    server.stop()
    until("the laptop is offline", lambda: "is offline" in laptop.ask("status"))
    if restarts:
        laptop.stop()
    laptop.save("notes/old", "edited\n")
    laptop.save("trip/plan")
    (laptop.directory / "notes/gone").unlink()
    if rules:
        laptop.save("trip/plan.o")
    if restarts:
        laptop.start()
    wanted = {"notes/old": "changed", "notes/gone": "removed", "trip": "created", "trip/plan": "created"}
    until("the edits are named", lambda: unsent(laptop) == wanted)
    said = laptop.ask("status")
    assert "4 edits are safe" in said and "trip/plan: created" in said, said
    laptop.save("trip/tickets")
    until("a later edit in the new directory is named", lambda: "trip/tickets" in unsent(laptop))

    server.start()
    laptop.barrier()
    assert unsent(laptop) == {} and server.texts()["notes/old"] == "edited\n"


def offline_without_rules(nodes: Cluster) -> None:
    edits_wait_offline(nodes, "", restarts=False)


def offline_with_rules(nodes: Cluster) -> None:
    edits_wait_offline(nodes, "*.o\n", restarts=False)


def started_offline(nodes: Cluster) -> None:
    edits_wait_offline(nodes, "*.o\n", restarts=True)


def upload_shows_files_that_are_not_read_yet(nodes: Cluster) -> None:
    _, laptop = server_and_laptop(nodes)
    laptop.stop()
    laptop.options += ["--upload-limit", "500K"]  # the photos would take two minutes
    laptop.start()
    laptop.barrier()
    photos = nodes.root / "photos"
    photos.mkdir()
    for number in range(400):
        (photos / str(number)).write_bytes(os.urandom(150_000))
    photos.rename(laptop.directory / "photos")

    def shows_whole_size() -> bool:
        progress = json.loads(laptop.ask("status", "--json"))["progress"]
        return any(work["what"] == "sending" and work["bytes"] > 50_000_000 for work in progress)

    until("the whole size is known", shows_whole_size)
    laptop.stop()
    del laptop.options[-2:]
    laptop.start()
    laptop.barrier()
    assert json.loads(laptop.ask("status", "--json"))["progress"] == []


def shell(where: Path, line: str) -> str:
    person = {f"GIT_{role}_{key}": "ann" for role in ("AUTHOR", "COMMITTER") for key in ("NAME", "EMAIL")}
    env = {**os.environ, **person, "GIT_CONFIG_GLOBAL": "/dev/null"}
    return subprocess.run(["sh", "-ec", line], cwd=where, env=env, check=True, stdout=subprocess.PIPE, text=True).stdout


def advice_joins_the_commits_of_two_nodes(nodes: Cluster) -> None:
    tool("git")
    server, laptop = server_and_laptop(nodes)
    shell(server.directory, "git init -q -b main app; cd app; echo a > a; git add a; git commit -qm first")
    server.barrier()
    laptop.stop()
    for node, name in ((server, "home"), (laptop, "train")):
        shell(node.directory / "app", f"echo {name} > {name}; git add {name}; git commit -qm {name}")
    server.barrier()
    laptop.start()
    laptop.barrier()

    warnings = json.loads(laptop.ask("status", "--json"))["warnings"]
    for part in ("app/.git/index.", "app/.git/refs/heads/main."):
        (warning,) = (text for text in warnings if text.startswith(part))
        first, *later = re.findall("`(.*?)`", warning)
        shell(laptop.directory / "app", first)
        (laptop.directory / warning.split(":")[0]).unlink()
        for line in later:
            shell(laptop.directory / "app", line + " --no-edit")
    assert shell(laptop.directory / "app", "git status --short; git ls-files").split() == ["a", "home", "train"]


def late_rule_gets_a_warning(nodes: Cluster) -> None:
    node = nodes.add()
    node.save("web/node_modules/index.js")
    node.barrier()
    node.save(".lockstepignore", "node_modules/\n")
    until("the status warns", lambda: "`lockstep untrack web/node_modules`" in node.ask("status"))


def barrier_says_that_a_node_still_joins(nodes: Cluster) -> None:
    server = nodes.add()
    server.save("plan")
    server.barrier()
    newcomer = Node(nodes.root, 2, "--listen", nodes.free_address(), "--join", server.ask("invite").split()[-1])
    nodes.cleanup.callback(newcomer.kill)
    os.mkfifo(newcomer.directory / "plan")  # so that its first copy stays incomplete
    newcomer.options.append("--merge")
    newcomer.start()
    until("it joins", lambda: '"joining":true' in server.ask("status", "--json"))
    newcomer.kill()
    done = subprocess.run([os.environ["LOCKSTEP"], "barrier", server.directory], capture_output=True, text=True)
    assert done.returncode == 0 and "node 2 (unreachable or still joining)" in done.stderr, done


run_cases(
    [
        offline_without_rules,
        offline_with_rules,
        started_offline,
        upload_shows_files_that_are_not_read_yet,
        advice_joins_the_commits_of_two_nodes,
        late_rule_gets_a_warning,
        barrier_says_that_a_node_still_joins,
    ],
    sys.argv[1:],
)

"""Follows docs/operating/laptop.md from top to bottom, and compares what its commands print with what the page shows."""
import json
import os
import re
import subprocess
import time
from pathlib import Path

from nodes import PATIENCE_S, Cluster, Node, NodeProcess, cluster, tool, until

PAGE = (Path(__file__).resolve().parents[2] / "docs/operating/laptop.md").read_text()
BLOCKS = re.findall(r"```console\n(.*?)```", PAGE.replace("\\\n", ""), re.DOTALL)
INVITATION = r"[\d.]+:\d+/\w+"
COPY = r"\w+\.conflict-n\d+-\d+\.txt"


def general(text: str) -> str:
    """Without what differs between two runs: invitations, numbers and units."""
    text = re.sub(INVITATION, "INVITATION", text)
    return re.sub(r"\d+([.:]\d+)*( ([KM]iB|s|min)\b)?", "N", " ".join(text.split()))


class Machine:
    def __init__(self, node: Node) -> None:
        self.home = node.directory.parent
        self.directory = node.directory
        person = {f"GIT_{role}_{key}": "ann" for role in ("AUTHOR", "COMMITTER") for key in ("NAME", "EMAIL")}
        programs = f"{Path(os.environ['LOCKSTEP']).parent}:{os.environ['PATH']}"
        self.variables = {**person, "HOME": str(self.home), "PATH": programs, "LC_ALL": "C"}

    def shell(self, line: str) -> str:
        done = subprocess.run(["sh", "-ec", line], cwd=self.directory, env=self.variables, capture_output=True, text=True)
        assert done.returncode == 0, f"{line}: {done.stderr}"
        return done.stderr + done.stdout

    def follow(self) -> str:
        """Runs the page's next block, and returns what its last command has printed. A line "..." stands for any."""
        printed, place = "", ""
        for command, shown in re.findall(r"^\$ (.*)\n((?:[^$].*\n|\n)*)", BLOCKS.pop(0), re.MULTILINE):
            if command.startswith("cd "):
                place = command + "; "
                continue
            if re.search(COPY, command):
                command = re.sub(COPY, printed.split()[0], command)
            pattern = ".*".join(re.escape(general(part)) for part in re.split(r"(?m)^\.\.\.$", shown))
            deadline = time.monotonic() + (PATIENCE_S if command == "lockstep status" else 0)
            while not re.fullmatch(pattern, general(printed := self.shell(place + command))):
                assert time.monotonic() < deadline, f"`{command}` prints\n{printed}\nand the page shows\n{shown}"
                time.sleep(0.2)
        return printed


def follow_the_page(nodes: Cluster) -> None:
    server = nodes.add("--upload-limit", "1M")
    at_server, at_laptop = Machine(server), Machine(Node(nodes.root, 2))
    server.save("trip.txt", "Friday: the train\n\nSaturday: the hills\n")
    (server.directory / "photos.zip").write_bytes(os.urandom(12 << 20))
    at_server.shell(
        "git init -q app; cd app; mkdir -p node_modules/greet; touch node_modules/greet/index.js;"
        "echo 'int main() { return 1; }' >main.c; printf 'build/app: main.c\\n\\tcc -o build/app main.c\\n' >Makefile;"
        "git add main.c Makefile; git commit -qm first; lockstep barrier"
    )

    print("the laptop joins")
    invitation = at_server.follow().split()[-1]
    prepare, run = re.findall(r"^\$ (.*)", BLOCKS.pop(0), re.MULTILINE)
    at_laptop.shell(prepare)

    def start_laptop() -> NodeProcess:
        variables = [f"{name}={value}" for name, value in at_laptop.variables.items()]
        command = ["env", "-i", *variables, "sh", "-c", "exec " + re.sub(INVITATION, invitation, run)]
        process = NodeProcess(command, at_laptop.home / "log")
        nodes.cleanup.callback(process.stop)
        process.wait_until_serving()
        return process

    laptop = start_laptop()
    at_laptop.follow()
    until("the copy is complete", lambda: '"joining":true' not in server.ask("status", "--json"))
    at_laptop.shell(f"lockstep barrier --timeout {PATIENCE_S}s")

    print("it works offline, and merges a conflict")
    server.stop()
    at_laptop.follow()
    laptop.stop()
    server.start()
    at_server.shell("sed -i s/train/ferry/ trip.txt; lockstep barrier")
    laptop = start_laptop()
    at_laptop.follow()
    assert (server.directory / "trip.txt").read_text() == "Friday: the ferry\n\nSaturday: the hills\nSunday: the coast\n"

    print("a rule comes late")
    at_laptop.follow()
    at_laptop.follow()
    assert (at_laptop.directory / "app/node_modules/greet/index.js").exists()
    assert not (server.directory / "app/node_modules").exists()

    print("git status on the desktop meets a commit on the train")
    laptop.stop()
    at_laptop.shell("cd app; sed -i s/1/0/ main.c; git commit -qam 'on the train'")
    at_server.shell("cd app; touch Makefile; cp .git/index ~/index; GIT_OPTIONAL_LOCKS=0 git status; cmp .git/index ~/index")
    at_server.shell("cd app; git status; mkdir build; make; lockstep barrier")
    laptop = start_laptop()
    at_laptop.shell("lockstep barrier")
    assert at_laptop.shell("git -C app diff --cached --name-only") == "main.c\n"
    at_laptop.follow()
    assert at_laptop.shell("lockstep barrier; git -C app diff --cached --name-only; lockstep conflicts") == ""

    print("make misses the edit that has arrived")
    at_server.follow()
    at_server.shell("app/build/app")
    assert not BLOCKS and not json.loads(server.ask("status", "--json"))["warnings"]


for name in ("git", "make", "cc", "diff3"):
    tool(name)
with cluster() as all_nodes:
    follow_the_page(all_nodes)

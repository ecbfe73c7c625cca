"""A machine with several users, and nodes that run as one of them or as the system's unit runs them."""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from nodes import PATIENCE_S, Cluster, NodeProcess, cluster, skip, tool, until

SOURCE = Path(__file__).resolve().parents[3]
SERVICE_ID, TEAM_ID = 62000, 62001
UNIT = dict(
    re.findall(r"^(\w+)=(.*)", (SOURCE / "examples/lockstep/package/system/lockstep@.service").read_text(), re.M)
)


class User:
    def __init__(self, number: int, *groups: int, capabilities: str = "") -> None:
        self.id = number
        raised = ",".join(["-all", *capabilities.lower().replace("cap_", "+").split()])
        ids = f"--reuid {number} --regid {number} --groups {','.join(map(str, [number, *groups]))}"
        self.prefix = f"setpriv {ids} --inh-caps={raised} --ambient-caps={raised}".split() if number else []

    def shell(self, line: str) -> list[str]:
        return [*self.prefix, "env", f"XDG_STATE_HOME={Path.cwd()}/home{self.id}", "sh", "-ec", line]

    def tries(self, line: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.shell(line), capture_output=True, text=True, timeout=PATIENCE_S)

    def does(self, line: str) -> str:
        done = self.tries(line)
        assert done.returncode == 0, f"{line}: {done.stderr}"
        return done.stdout

    def is_refused(self, line: str, reason: str, status: int = 1) -> None:
        done = self.tries(f"exec {line}")
        assert done.returncode == status and reason in done.stderr and done.stderr.count("\n") == 1, done


root = User(0)
service = User(SERVICE_ID, capabilities=UNIT["AmbientCapabilities"])
ann = User(62002, TEAM_ID)
admin = User(62003, TEAM_ID, SERVICE_ID)


class Host(unittest.TestCase):
    """Each test runs in a directory of its own. The team may write in `shared`, and Ann in `anns`."""

    def setUp(self) -> None:
        self.ports: Cluster = self.enterContext(cluster())
        os.chdir(self.ports.root)
        root.does(f"chmod 755 .; install -d -m 2775 -g team shared; install -d -o {ann.id} anns home{ann.id}")
        self.mount("mount -t tmpfs -o mode=755 none", "/var/lib")

    def mount(self, command: str, place: str) -> None:
        root.does(f"{command} {place}")
        self.addCleanup(root.does, f"umount --lazy {place}")

    def start(self, user: User, options: str, environment: str = "") -> NodeProcess:
        with tempfile.NamedTemporaryFile(dir=self.ports.root, delete=False) as log:
            node = NodeProcess(user.shell(f"exec env {environment} lockstep run {options}"), Path(log.name))
        self.addCleanup(node.stop)
        node.wait_until_serving()
        return node

    def start_unit(self, name: str, options: str = "") -> NodeProcess:
        state = f"/var/lib/lockstep/{name}"
        root.does(
            f"install -d -m {UNIT['StateDirectoryMode']} -o {SERVICE_ID} -g {SERVICE_ID} {state}; touch {state}/found"
        )
        fixed = UNIT["ExecStart"].split(".conf ")[1].replace("%i", name)
        return self.start(service, f"{name} {fixed} {self.listen()} {options}")

    def listen(self) -> str:
        return f"--listen {self.ports.free_address()}"

    def join(self, directory: str) -> str:
        return "--join " + root.does(f"lockstep barrier {directory}; lockstep invite {directory}").split()[-1]

    def catch_up(self, directory: str) -> None:
        """Also waits for the end of the node's join. Until then, the barriers of other nodes leave it out."""

        def has_joined() -> bool:
            status = json.loads(root.does(f"lockstep status --json {directory}"))
            return not any(one["joining"] for one in status["members"] if one["id"] == status["id"])

        root.does(f"lockstep barrier {directory}")
        until(f"{directory} has joined", has_joined)


def main() -> None:
    """Runs the tests with their own mounts, so that the machine's groups and services stay as they are."""
    for name in ("setpriv", "setfacl", "bindfs", "unshare"):
        tool(name)
    if os.environ.pop("LOCKSTEP_OWN_MOUNTS", None) is None:
        if subprocess.run(["unshare", "--mount", "true"]).returncode != 0:
            skip("it needs root")
        os.execvp("unshare", ["unshare", "--mount", "env", "LOCKSTEP_OWN_MOUNTS=1", *sys.orig_argv])
    os.umask(0o022)
    with tempfile.TemporaryDirectory(prefix="lockstep-rights-") as tools:
        shutil.copy(os.environ["LOCKSTEP"], Path(tools, "lockstep"))  # other users may not reach the build directory
        os.environ["PATH"] = f"{tools}:{os.environ['PATH']}"
        Path(tools, "group").write_text(f"root:x:0:\nlockstep:x:{SERVICE_ID}:\nteam:x:{TEAM_ID}:\n")
        root.does(f"chmod 755 {tools}; mount --bind {tools}/group /etc/group")
        unittest.main(verbosity=2)

"""Nodes on file systems of their own, whose power a test can cut. Needs root."""
import contextlib
import fcntl
import os
import struct
import subprocess
import sys
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from nodes import Cluster, run_cases, skip, tool

FS_IOC_SHUTDOWN = 0x8004587D
KEEP_LOG_UNWRITTEN = 2


def mount_for_next_node(nodes: Cluster, *arguments: str | Path) -> Path:
    top = nodes.root / f"node{len(nodes.nodes) + 1}"
    top.mkdir()
    if subprocess.run(["mount", *arguments, top]).returncode != 0:
        skip(f"this machine cannot mount {arguments[-1]}")
    nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", top])
    return top


class Machine:
    """Adds a node whose directory is on a loop device. With `has_state`, so is its state."""

    def __init__(self, nodes: Cluster, kind: str = "ext4", has_state: bool = True, options: Sequence[str] = ()) -> None:
        self.image = nodes.root / f"disk{len(nodes.nodes) + 1}"
        with open(self.image, "wb") as image:
            image.truncate(600 << 20)
        subprocess.check_output([tool(f"mkfs.{kind}"), "-q", self.image])
        self.top = mount_for_next_node(nodes, "-o", "loop,noatime", self.image)
        self.node = nodes.add(*options, *([] if has_state else ["--state", f"{self.image}.state"]))

    def device(self) -> Path:
        """The loop device in sysfs. Fails if another file system has taken the mount point."""
        number = self.top.stat().st_dev
        device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}")
        assert self.image.samefile((device / "loop/backing_file").read_text().strip())
        return device

    def flushes(self) -> int:
        """How often the file system has flushed the cache of the device."""
        return int((self.device() / "stat").read_text().split()[15])

    def write_back(self) -> None:
        subprocess.check_call(["sync", "--file-system", self.top])

    def cut_power(self, is_up_for_long: bool = False) -> None:
        """Loses all that the kernel has not written to the device. Then boots, but does not start the node."""
        self.node.kill()
        self.device()
        top = os.open(self.top, os.O_RDONLY)
        fcntl.ioctl(top, FS_IOC_SHUTDOWN, struct.pack("I", KEEP_LOG_UNWRITTEN))
        os.close(top)
        self.reboot(is_up_for_long)

    @contextlib.contextmanager
    def unmounted(self) -> Iterator[Path]:
        """Yields the image. The node must have ended."""
        subprocess.check_call(["umount", self.top])
        yield self.image
        subprocess.check_call(["mount", "-o", "loop,noatime", self.image, self.top])

    def reboot(self, is_up_for_long: bool = False) -> None:
        """The node must have ended. Its next runs see another boot id, and an uptime that begins here.

        With `is_up_for_long`, the disk goes to a machine that has booted before the test began.
        """
        with self.unmounted():
            time.sleep(1.1)  # the offset of the uptime has whole seconds
            uptime = 0 if is_up_for_long else int(time.clock_gettime(time.CLOCK_BOOTTIME))
        boot_id = self.image.with_suffix(".boot")
        boot_id.write_text(f"{uuid.uuid4()}\n")
        own_clock = ["unshare", "--mount", "--time", f"--boottime={-uptime}"]
        if subprocess.run([*own_clock, "true"]).returncode != 0:
            skip("this kernel has no time namespaces")
        script = 'mount --bind "$1" /proc/sys/kernel/random/boot_id && shift && exec "$@"'
        self.node.launcher = [*own_clock, "sh", "-c", script, "boot", str(boot_id)]


def run_with_own_mounts(*cases: Callable[[Cluster], None]) -> None:
    """Runs the cases that the command line names, or all of them."""
    if sys.argv[1:2] != ["unshared"]:
        if os.getuid() != 0 or subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
            skip("this user may not mount a disk")
        os.execvp("unshare", ["unshare", "--mount", sys.executable, "-Bu", sys.argv[0], "unshared", *sys.argv[1:]])
    run_cases(cases, sys.argv[2:])

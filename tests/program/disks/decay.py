"""Disks that change the bytes of a file below its file system. Needs root."""
import fcntl
import os
import struct
import subprocess
import time

from nodes import Cluster, Node, skip, tool

BLOCK = 4096
FIBMAP = 1


def mount_disk(nodes: Cluster) -> None:
    """For the next node."""
    disk = nodes.root / f"node{len(nodes.nodes) + 1}"
    disk.mkdir()
    subprocess.check_output([tool("mkfs.ext4"), "-q", "-b", str(BLOCK), f"{disk}.image", "300M"])
    if subprocess.run(["mount", "-o", "loop", f"{disk}.image", disk]).returncode != 0:
        skip("this machine has no loop devices")
    nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", disk])


def decay(node: Node, *names: str, stays_cached: bool = False) -> None:
    """Changes the first bytes of each file below its file system."""
    time.sleep(3)  # the node reads a new file again, until its timestamps can reveal a write
    node.barrier()
    for name in names:
        with open(node.directory / name, "rb") as file, open(f"{node.directory.parent}.image", "r+b", 0) as image:
            os.fsync(file.fileno())
            (block,) = struct.unpack("i", fcntl.ioctl(file, FIBMAP, struct.pack("i", 0)))
            os.pwrite(image.fileno(), b"decayed", block * BLOCK)
            if not stays_cached:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def has(node: Node, files: dict[str, bytes]) -> bool:
    try:
        return all((node.directory / name).read_bytes() == content for name, content in files.items())
    except FileNotFoundError:
        return False

"""Counts the bytes on a disk, and makes disks with reflinks."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from processes import Failure

IMAGE_BYTES_MIN = 2 << 30


def stored_bytes(directory: Path) -> int:
    """At the top of a file system, blocks that files share count once."""
    os.sync()
    if directory.is_mount():
        return shutil.disk_usage(directory).used
    return int(subprocess.run(["du", "-sB1", directory], capture_output=True).stdout.split()[0])


@contextmanager
def mounted(kind: str, directory: Path, size: int) -> Iterator[Path]:
    """A new file system in a sparse file. Raises Failure if the user or the kernel cannot mount one."""
    image, top = directory / f"{kind}.image", directory / kind
    top.mkdir()
    with open(image, "wb") as file:
        file.truncate(IMAGE_BYTES_MIN + size)
    _run(f"mkfs.{kind}", "-q", image)
    _run("mount", "-o", "loop", image, top)
    try:
        yield top
    finally:
        _run("umount", "--lazy", top)
        image.unlink()


def _run(program: str, *arguments: str | Path) -> None:
    if shutil.which(program) is None:
        raise Failure(f"{program} is not installed")
    done = subprocess.run([program, *arguments], capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"{program} failed: " + done.stderr.strip().partition("\n")[0])

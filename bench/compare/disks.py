"""Describes a disk, counts its bytes, and makes new disks in loop devices."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from options import file_system_of
from processes import Failure

IMAGE_BYTES_MIN = 2 << 30


def describe(directory: Path) -> str:
    """For example: "ext4 with a journal, on a loop device"."""
    number = directory.stat().st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    text = file_system_of(directory)
    journal = Path("/sys/fs/ext4", device.name, "journal_task")
    if journal.exists():
        text += " without a journal" if journal.read_text().strip() == "<none>" else " with a journal"
    return f"{text}, on a loop device" if (device / "loop").exists() else text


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


@contextmanager
def ext4_with_journal(directory: Path, size: int) -> Iterator[Path]:
    """Like `mounted`, but for measuring times, so it avoids the costs that a real disk does not have.

    The image is written in advance, or the first side to touch a block would pay for its allocation. Since it holds
    zeros, neither mkfs nor the kernel needs to clear anything. Direct I/O keeps the data from being cached twice.
    """
    image, top = directory / "ext4.image", directory / "ext4"
    top.mkdir()
    _run("dd", "if=/dev/zero", f"of={image}", "bs=1M", f"count={size}", "iflag=count_bytes", "conv=fsync")
    _run("mkfs.ext4", "-q", "-O", "has_journal", "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1", image)
    device = _run("losetup", "--find", "--show", "--direct-io=on", image)
    try:
        _run("mount", "-o", "noinit_itable", device, top)
    finally:
        _run("losetup", "--detach", device)  # a mounted device stays until it is unmounted
    try:
        yield top
    finally:
        _run("umount", "--lazy", top)


def _run(program: str, *arguments: str | Path) -> str:
    if shutil.which(program) is None:
        raise Failure(f"{program} is not installed")
    done = subprocess.run([program, *arguments], capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"{program} failed: " + done.stderr.strip().partition("\n")[0])
    return done.stdout.strip()

"""What other programs hear from inotify when an edit arrives."""
import ctypes
import os
import struct
from collections.abc import Iterator

from nodes import cluster

MOVED_FROM, MOVED_TO, DELETE = 0x40, 0x80, 0x200
EVENT = struct.Struct("iIII")


def events_in(data: bytes) -> Iterator[tuple[bytes, int]]:
    while data:
        _, mask, _, length = EVENT.unpack_from(data)
        yield data[EVENT.size : EVENT.size + length].rstrip(b"\0"), mask
        data = data[EVENT.size + length :]


with cluster() as nodes:
    author, receiver = nodes.add(), nodes.add()
    author.save("page", "old")
    author.barrier()

    libc = ctypes.CDLL(None)
    watcher = libc.inotify_init1(os.O_NONBLOCK)
    assert libc.inotify_add_watch(watcher, bytes(receiver.directory), MOVED_FROM | MOVED_TO | DELETE) >= 0
    author.save("page", "new")
    author.barrier()
    masks = [mask for name, mask in events_in(os.read(watcher, 1 << 16)) if name == b"page"]
    assert masks[-1] == MOVED_TO, f"the last event of an edit must not look like a removal: {masks}"

"""Times an edit until all copies hold it, and checks whether they were written to the disk by then."""

import ctypes
import os
import select
import struct
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from processes import LIBC

IN_CLOSE_WRITE, IN_MOVED_TO, IN_Q_OVERFLOW = 0x8, 0x80, 0x4000
EVENT = struct.Struct("iIII")  # inotify_event: watch, mask, cookie, length of the name
SYS_CACHESTAT = 451  # on all processors but Alpha and MIPS
BLOCK_BYTES = 1 << 20
CHECK_INTERVAL_SECONDS = 0.5


@dataclass(frozen=True)
class Arrival:
    seconds: float
    durable: bool | None  # None if the kernel cannot tell


def has_unwritten_pages(path: Path) -> bool:
    whole_file, pages = (ctypes.c_uint64 * 2)(), (ctypes.c_uint64 * 5)()
    with open(path, "rb", buffering=0) as file:
        LIBC.syscall(SYS_CACHESTAT, file.fileno(), whole_file, pages, 0)  # a failure leaves zeros
    dirty, under_writeback = int(pages[1]), int(pages[2])
    return dirty + under_writeback > 0


def shows_unwritten_pages(directory: Path) -> bool:
    """Tries it with a new file. Linux before 6.5, tmpfs and some other file systems report no such pages."""
    with tempfile.NamedTemporaryFile(dir=directory, buffering=0) as file:
        file.write(b"x")
        return has_unwritten_pages(Path(file.name))


def have_same_bytes(original: Path, copy: Path) -> bool:
    try:
        with open(original, "rb") as first, open(copy, "rb") as second:
            size = os.fstat(first.fileno()).st_size
            if size != os.fstat(second.fileno()).st_size:
                return False
            step = min(size, BLOCK_BYTES)
            return all(first.read(step) == second.read(step) for _ in range(0, size, step or 1))
    except FileNotFoundError:
        return False


class Arrivals:
    """Watches the directories of the copies. Only the last event counts, so comparing bytes adds no time."""

    def __init__(self, source: Path, copies: Sequence[Path], check: Callable[[], None]) -> None:
        """`check` is called during long waits, and can end them with an exception."""
        self._source = source
        self._check = check
        self._can_inspect = shows_unwritten_pages(source)
        self._inotify = _checked(LIBC.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC))
        mask = IN_CLOSE_WRITE | IN_MOVED_TO
        self._copies = {_checked(LIBC.inotify_add_watch(self._inotify, bytes(each), mask)): each for each in copies}

    def close(self) -> None:
        os.close(self._inotify)

    def time(self, name: str, edit: Callable[[], object], patience_seconds: float) -> Arrival | None:
        """Calls `edit`, which finishes the source file `name`. Returns None if a copy differs after the patience."""
        self._changed(name, 0)
        durable: dict[Path, bool] = {}
        began = time.monotonic()
        edit()
        deadline = began + patience_seconds
        last, is_complete = began, False
        # A copy can become right while it is compared. Its event is then still to be read, and sets the time.
        while changed := self._changed(name, 0 if is_complete else deadline - time.monotonic()):
            last = time.monotonic()
            for copy in changed:
                try:
                    durable[copy] = not has_unwritten_pages(copy)
                except FileNotFoundError:
                    durable.pop(copy, None)
            all_changed = len(durable) == len(self._copies)
            is_complete = all_changed and all(have_same_bytes(self._source / name, copy) for copy in durable)
            if last > deadline:
                break
        if not is_complete:
            return None
        return Arrival(last - began, all(durable.values()) if self._can_inspect else None)

    def any_changed(self, seconds: float) -> set[Path]:
        """Instead of `time`: returns all files that were closed or moved into place. Waits at most `seconds`."""
        select.select([self._inotify], [], [], seconds)
        return set(self._read_events())

    def _changed(self, name: str, seconds: float) -> set[Path]:
        """Returns the copies of `name` that were closed or moved into place. Waits at most `seconds` for one."""
        deadline = time.monotonic() + seconds
        while not (changed := {each for each in self._read_events() if each.name == name}):
            if (left := deadline - time.monotonic()) <= 0:
                break
            if not select.select([self._inotify], [], [], min(left, CHECK_INTERVAL_SECONDS))[0]:
                self._check()
        return changed

    def _read_events(self) -> Iterator[Path]:
        while select.select([self._inotify], [], [], 0)[0]:
            events = os.read(self._inotify, 65536)
            offset = 0
            while offset < len(events):
                watch, mask, _, length = EVENT.unpack_from(events, offset)
                offset += EVENT.size + length
                if mask & IN_Q_OVERFLOW:
                    yield from (path for directory in self._copies.values() for path in directory.iterdir())
                elif length > 0:
                    yield self._copies[watch] / os.fsdecode(events[offset - length : offset].rstrip(b"\0"))


def _checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), "inotify: " + os.strerror(ctypes.get_errno()))
    return result

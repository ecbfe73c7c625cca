"""Saves small files at a steady pace, at rest or beside other work.

No save waits for an earlier one. Otherwise a stall of any length would count as one slow sample.
"""

import math
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from arrivals import Arrival, Arrivals, has_unwritten_pages, have_same_bytes, shows_unwritten_pages
from file_work import Folders, blocks, directories_of, summary
from options import Options
from processes import Processes
from results import Measure, Sample

INTERVAL_SECONDS = 0.05


class _Saves:
    """One thread calls `save`, and another calls `notice`."""

    def __init__(self, processes: Processes, size: int) -> None:
        self.source, *self.copies = directories_of(processes)
        self.closed_at: dict[str, float] = {}
        self._size = size
        self._can_inspect = shows_unwritten_pages(processes.directory)
        self._arrived: dict[Path, Arrival] = {}

    def save(self) -> None:
        name = f"save{len(self.closed_at)}"
        with open(self.source / name, "wb") as file:
            file.writelines(blocks(self._size))
            file.flush()
            self.closed_at[name] = time.monotonic()
        time.sleep(INTERVAL_SECONDS)

    def notice(self, changed: set[Path]) -> None:
        for copy in changed:
            if copy.name in self.closed_at and copy not in self._arrived:
                seconds = time.monotonic() - self.closed_at[copy.name]
                with suppress(FileNotFoundError):  # the side is replacing the copy, so another event follows
                    durable = not has_unwritten_pages(copy)
                    if have_same_bytes(self.source / copy.name, copy):
                        self._arrived[copy] = Arrival(seconds, durable)

    def have_arrived(self) -> bool:
        return len(self._arrived) == len(self.closed_at) * len(self.copies)

    def outcome(self, name: str) -> Arrival | None:
        found = [self._arrived[copy / name] for copy in self.copies if copy / name in self._arrived]
        if len(found) < len(self.copies):
            return None
        durable = all(each.durable for each in found) if self._can_inspect else None
        return Arrival(max(each.seconds for each in found), durable)


@contextmanager
def _repeating(step: Callable[[], None]) -> Iterator[Future[None]]:
    """Repeats the step on another thread. An exception ends that thread, and is raised after the block."""
    ended = threading.Event()

    def repeat() -> None:
        while not ended.is_set():
            step()

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield running
        finally:
            ended.set()
        running.result()


def beside(work: Callable[[], None], processes: Processes, options: Options) -> list[Arrival | None]:
    """Repeats the work until this turn has its share of the saves."""
    saves = _Saves(processes, options.small)
    with closing(Arrivals(saves.source, saves.copies, processes.check)) as arrivals:
        with _repeating(lambda: saves.notice(arrivals.any_changed(INTERVAL_SECONDS))):
            with _repeating(saves.save) as saving:
                work()
                while len(saves.closed_at) < math.ceil(options.saves / options.turns) and not saving.done():
                    work()
            deadline = time.monotonic() + processes.patience_seconds
            while not saves.have_arrived() and time.monotonic() < deadline:
                _rest(processes)
    return [saves.outcome(name) for name in saves.closed_at]


def at_rest(folders: Folders, options: Options) -> list[Sample]:
    return [summary(Measure.SAVE, beside(lambda: _rest(folders.processes), folders.processes, options))]


def _rest(processes: Processes) -> None:
    processes.check()
    time.sleep(INTERVAL_SECONDS)

"""The work on a source tree: copies it into the first directory, and removes it again."""

import itertools
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import save_work
from arrivals import Arrival, has_unwritten_pages, shows_unwritten_pages
from file_work import SLOWEST_BYTES_PER_SECOND, directories_of, summary
from options import Options
from processes import Failure, Processes
from results import Measure, Sample

# Returns once the receivers have all changes. A side without such a command is polled.
Flush = Callable[["Trees"], None]

# For each row: the copy and the removal.
MEASURES = {
    "tree": (Measure.TREE, Measure.TREE_REMOVAL),
    "trees": (Measure.TREES, Measure.TREES_REMOVAL),
}
SLOWEST_PATHS_PER_SECOND = 50  # a large tree gets more patience
POLL_SECONDS = 0.02


class Trees:
    """The copies of a tree in the three directories of one turn."""

    def __init__(self, processes: Processes, original: Path, count: int) -> None:
        self.processes = processes
        self._original = original.resolve()
        self._source, *self._receivers = directories_of(processes)
        self._names = [f"tree{number}" for number in range(count)]
        paths = [self._original, *self._original.rglob("*")]
        self._sizes = {str(path.relative_to(self._original)): _size_by_reading(path) for path in paths}
        size = sum(filter(None, self._sizes.values()))
        seconds_each = len(paths) / SLOWEST_PATHS_PER_SECOND + size / SLOWEST_BYTES_PER_SECOND
        self.patience_seconds = processes.patience_seconds + count * seconds_each

    @property
    def _received(self) -> list[Path]:
        return [receiver / name for name in self._names for receiver in self._receivers]

    def copy_as(self, name: str, flush: Flush | None) -> None:
        """Makes a further copy, and forgets the earlier ones. It skips the checks, during which the side would rest."""
        self._names = [name]
        self._run("cp", "-r", self._original, self._source / name)
        if flush is not None:
            flush(self)
        elif self._wait(None, self._missing()) is None:
            raise Failure("the tree did not arrive")

    def copy(self, flush: Flush | None) -> Arrival | None:
        can_inspect = shows_unwritten_pages(self.processes.directory)
        began = time.monotonic()
        for name in self._names:
            self._run("cp", "-r", self._original, self._source / name)
        if (ended := self._wait(flush, self._missing())) is None:
            return None
        unwritten = (has_unwritten_pages(Path(path)) for path, size in self._expected() if size)
        return Arrival(ended - began, not any(unwritten) if can_inspect else None)

    def remove(self, flush: Flush | None) -> Arrival | None:
        began = time.monotonic()
        self._run("rm", "-r", *(self._source / name for name in self._names))
        ended = self._wait(flush, self._remaining())
        return None if ended is None else Arrival(ended - began, None)

    def are_identical(self) -> bool:
        diff = ["diff", "-rq", "--no-dereference", str(self._original)]
        return all(subprocess.run([*diff, top], capture_output=True).returncode == 0 for top in self._received)

    def barrier(self, program: Path) -> None:
        self._run(program, "barrier", self._source, "--all", f"--timeout={self.patience_seconds * 1000:.0f}ms")

    def rsync_and_sync(self) -> None:
        with ThreadPoolExecutor(len(self._receivers)) as pool:
            list(pool.map(lambda to: self._run("rsync", "-a", "--delete", f"{self._source}/", to), self._receivers))
        os.sync()

    def _wait(self, flush: Flush | None, awaited: Iterator[str]) -> float | None:
        """Returns the time at which the side was done, or None if a path is still awaited."""
        if flush is not None:
            flush(self)
            ended = time.monotonic()
            return None if any(awaited) else ended
        deadline = time.monotonic() + self.patience_seconds
        for _ in awaited:
            self.processes.check()
            if time.monotonic() > deadline:
                return None
            time.sleep(POLL_SECONDS)
        return time.monotonic()

    def _expected(self) -> Iterator[tuple[str, int | None]]:
        return ((f"{top}/{path}", size) for top in self._received for path, size in self._sizes.items())

    def _missing(self) -> Iterator[str]:
        """Yields each path until it has arrived. So a poll does not walk the whole tree."""
        for path, size in self._expected():
            while not _has_arrived(path, size):
                yield path

    def _remaining(self) -> Iterator[str]:
        for top in self._received:
            while top.exists():
                yield str(top)

    def _run(self, *command: str | Path) -> None:
        done = subprocess.run(command, env=self.processes.environment(), capture_output=True, errors="replace")
        if done.returncode != 0:
            raise Failure(f"{command[0]} ended with status {done.returncode}: " + done.stderr.partition("\n")[0])


def _size_by_reading(path: Path) -> int | None:
    """Reading fills the page cache before the time begins. Only a regular file has a size."""
    return len(path.read_bytes()) if path.is_file() and not path.is_symlink() else None


def _has_arrived(path: str, size: int | None) -> bool:
    try:
        return size in (os.lstat(path).st_size, None)
    except FileNotFoundError:
        return False


def saves_beside(processes: Processes, options: Options, flush: Flush | None) -> Sample:
    trees, numbers = Trees(processes, options.tree, 1), itertools.count()
    outcomes = save_work.beside(lambda: trees.copy_as(f"tree{next(numbers)}", flush), processes, options)
    if not trees.are_identical():
        raise Failure("a copy of the tree differs")
    return summary(Measure.BESIDE, outcomes)


def turn(row: str, processes: Processes, options: Options, flush: Flush | None) -> Iterator[Sample]:
    copy, removal = MEASURES[row]
    trees = Trees(processes, options.tree, options.copies if row == "trees" else 1)
    copied = trees.copy(flush)
    processes.settle()
    if copied is None or not trees.are_identical():
        yield summary(copy, [None])
        return
    yield summary(copy, [copied])
    processes.settle()
    yield summary(removal, [trees.remove(flush)])


def floor(row: str, processes: Processes, options: Options) -> Iterator[Sample]:
    for directory in directories_of(processes):
        directory.mkdir()
    return turn(row, processes, options, Trees.rsync_and_sync)

"""The work on files. Each function is one turn of one side."""

import os
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from arrivals import BLOCK_BYTES, Arrival, Arrivals, has_unwritten_pages, shows_unwritten_pages
from disks import stored_bytes
from file_sides import FileSide
from options import Options
from processes import NODES, Failure, Processes
from results import Measure, Sample, percentile

SLOWEST_BYTES_PER_SECOND = 2 << 20  # a large file gets more patience
MAX_FILES_A_TURN = 2000
TRIM_PAUSE_SECONDS = 0.5  # a node drops a spare only after its peers have reported the file
# Each file must meet idle nodes. Syncthing rests for 0.25 s after it has announced a change. rsync lingers after a
# copy, and lsyncd starts no other meanwhile.
PAUSE_SECONDS = 0.3


def blocks(size: int) -> Iterator[bytes]:
    """Yields bytes that no side can compress or find twice."""
    for offset in range(0, size, BLOCK_BYTES):
        yield os.urandom(min(size - offset, BLOCK_BYTES))


class Folders:
    """Three directories that a side keeps identical. All edits are made in `source`."""

    def __init__(self, processes: Processes, source: Path, arrivals: Arrivals, patience_seconds: float) -> None:
        self.processes = processes
        self._source = source
        self._arrivals = arrivals
        self._patience_seconds = patience_seconds

    def add(self, name: str, size: int) -> Arrival | None:
        """Moves a finished file in, so that each side gets one event and none can begin early."""
        outside = self.processes.directory / name
        with open(outside, "wb") as file:
            file.writelines(blocks(size))
        return self._time(name, size, lambda: outside.rename(self._source / name))

    def write(self, name: str, offset: int, size: int) -> Arrival | None:
        """Writes into an existing file. The time begins with the close."""
        with open(self._source / name, "r+b") as file:
            file.seek(offset)
            file.writelines(blocks(size))
            file.flush()
            return self._time(name, offset + size, file.close)

    def _time(self, name: str, size: int, edit: Callable[[], object]) -> Arrival | None:
        return self._arrivals.time(name, edit, self._patience_seconds + size / SLOWEST_BYTES_PER_SECOND)


def directories_of(processes: Processes) -> list[Path]:
    return [processes.directory / f"node{node + 1}" for node in range(NODES)]


@contextmanager
def started(side: FileSide, processes: Processes) -> Iterator[Folders]:
    source, *copies = directories = directories_of(processes)
    for directory in directories:
        directory.mkdir()
    with closing(Arrivals(source, copies, processes.check)) as arrivals:
        side(processes, directories)
        folders = Folders(processes, source, arrivals, processes.patience_seconds)
        if folders.add("first", 256) is None:
            raise Failure("its first file did not arrive")
        processes.settle()
        yield folders


def summary(measure: Measure, outcomes: Sequence[Arrival | None]) -> Sample:
    arrived = [each for each in outcomes if each is not None]
    inspected = [each.durable for each in arrived if each.durable is not None]
    times = [each.seconds for each in arrived]
    seconds = percentile(times, 50) if times else None
    return Sample(measure, seconds, len(outcomes), len(outcomes) - len(arrived), len(inspected), sum(inspected), times)


def _repeat(edit: Callable[[int], Arrival | None], seconds: float, pause_seconds: float = 0) -> list[Arrival | None]:
    """Makes one edit after the other, at least one."""
    deadline = time.monotonic() + seconds
    outcomes = [edit(0)]
    while time.monotonic() < deadline and len(outcomes) < MAX_FILES_A_TURN:
        time.sleep(pause_seconds)
        outcomes.append(edit(len(outcomes)))
    return outcomes


def small(folders: Folders, options: Options) -> list[Sample]:
    added = _repeat(lambda number: folders.add(f"small{number}", options.small), options.seconds, PAUSE_SECONDS)
    overwritten = _repeat(lambda _: folders.write("small0", 0, options.small), options.seconds)
    return [summary(Measure.SMALL, added), summary(Measure.OVERWRITE, overwritten)]


def large(folders: Folders, options: Options) -> list[Sample]:
    return [summary(Measure.LARGE, [folders.add("large", options.large)])]


def large_on_tmpfs(folders: Folders, options: Options) -> list[Sample]:
    return [summary(Measure.TMPFS, [folders.add("large", options.large)])]


def append(folders: Folders, options: Options) -> list[Sample]:
    samples = [summary(Measure.FIRST_COPY, [folders.add("growing", options.base)])]
    for earlier, measure in enumerate((Measure.APPEND, Measure.SECOND_APPEND)):
        folders.processes.settle()
        end = options.base + earlier * options.appended
        samples.append(summary(measure, [folders.write("growing", end, options.appended)]))
    return samples


def disk_use(measure: Measure, folders: Folders, options: Options) -> list[Sample]:
    """Counts the bytes for a second large file. The first has made the log's segments and the reserve."""
    processes = folders.processes
    counted = processes.directory if measure is Measure.STORED else processes.directory.parent
    stored, written = [], []
    for name in ("earlier", "large"):
        if folders.add(name, options.large) is None:
            return [Sample(measure, None, edits=1, lost=1)]
        processes.settle()
        time.sleep(TRIM_PAUSE_SECONDS)
        for node in range(NODES):
            trim = [str(options.lockstep), "history", "trim"]
            inside = processes.directory / f"node{node + 1}"
            done = subprocess.run(trim, cwd=inside, env=processes.environment(), capture_output=True, text=True)
            if done.returncode != 0:
                raise Failure(f"history trim: {done.stderr.strip()}")
        processes.settle()
        stored.append(stored_bytes(counted) / NODES)
        written.append(statistics.mean(map(processes.written_bytes, range(1, NODES))))
    counts = {measure: stored, Measure.WRITTEN: written} if measure is Measure.STORED else {measure: stored}
    return [Sample(each, (after - before) / options.large, edits=1) for each, (before, after) in counts.items()]


def cpu(folders: Folders, options: Options) -> list[Sample]:
    before = folders.processes.cpu_seconds()
    added = _repeat(lambda number: folders.add(f"small{number}", options.small), options.seconds)
    folders.processes.settle()  # work after the arrival counts, too
    seconds = folders.processes.cpu_seconds() - before
    return [Sample(Measure.CPU, seconds / len(added), len(added), added.count(None))]


def bare_copies(measure: Measure, directory: Path, size: int) -> Sample:
    """The floor: three writers side by side. Each writes and syncs the file twice, as a node with spares does."""
    block = next(blocks(size))
    pairs = [[directory / f"{kind}{node}" for kind in ("chunks", "file")] for node in range(NODES)]

    def write(paths: Sequence[Path]) -> None:
        for path in paths:
            with open(path, "wb") as file:
                file.writelines(block[: size - offset] for offset in range(0, size, len(block)))
                file.flush()
                os.fsync(file.fileno())

    os.sync()
    began = time.monotonic()
    with ThreadPoolExecutor(NODES) as writers:
        list(writers.map(write, pairs))
    seconds = time.monotonic() - began
    durable = not has_unwritten_pages(pairs[0][-1]) if shows_unwritten_pages(directory) else None
    return summary(measure, [Arrival(seconds, durable)])

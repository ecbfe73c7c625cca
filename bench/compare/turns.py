"""Lets the sides take turns. Each turn starts new nodes in a new directory, and only one side runs at a time."""

import os
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path

import failover
import file_work
import save_work
import tree_work
from commit_sides import CommitSide
from file_sides import FileSide
from options import FAILOVER_ROWS, TREE_ROWS, Options
from processes import Failure, Processes
from results import ALL_SPARES, BASELINE, CP, FLOOR, GATHERER, KEYS, LOCKSTEP, NO_SPARES, TREE_FLOOR
from results import Measure, Results, Sample
from sides import Sides

Turn = Callable[[Processes], Iterable[Sample]]
FileWork = Callable[[file_work.Folders, Options], list[Sample]]

FILE_WORK: dict[str, FileWork] = {
    "small": file_work.small,
    "saves": save_work.at_rest,
    "large": file_work.large,
    "tmpfs": file_work.large_on_tmpfs,
    "append": file_work.append,
    "cpu": file_work.cpu,
    "bytes": partial(file_work.disk_use, Measure.STORED),
    "xfs": partial(file_work.disk_use, Measure.STORED_XFS),
    "btrfs": partial(file_work.disk_use, Measure.STORED_BTRFS),
}
MOUNTED_ROWS = ("xfs", "btrfs")
FLOORS = {"large": Measure.LARGE, "tmpfs": Measure.TMPFS}
MAX_KEPT_FILE_BYTES = 64 << 10


def take(row: str, sides: Sides, options: Options, directory: Path, results: Results) -> None:
    turns = _turns_of(row, sides, options)
    if row in ("saves", "beside") and KEYS in turns and BASELINE not in turns:
        del turns[LOCKSTEP]  # these rows are long, and only a baseline needs an open cluster beside it
    names = list(turns)
    count = options.failovers if row in FAILOVER_ROWS else options.turns
    for number in range(count):
        first = number % len(names)  # no side always follows the same work
        for name in names[first:] + names[:first]:
            if sys.stderr.isatty():
                print(f"{row}, turn {number + 1} of {count}: {name}", file=sys.stderr)
            processes = Processes(Path(tempfile.mkdtemp(prefix=row, dir=directory)), options.patience)
            try:
                os.sync()
                for sample in turns[name](processes):
                    results.add(name, sample)
            except (Failure, OSError) as failure:
                results.failures.append(f"{name}, {row}, turn {number + 1}: {failure}")
            finally:
                processes.stop()
            _remove_large_files(processes.directory)


def _turns_of(row: str, sides: Sides, options: Options) -> dict[str, Turn]:
    def one_client(side: CommitSide, processes: Processes) -> list[Sample]:
        return [Sample(Measure.COMMIT, side(processes, 1, options.seconds).p50_seconds)]

    def many_clients(side: CommitSide, processes: Processes) -> list[Sample]:
        commits = side(processes, 256, options.seconds)
        rate, tail = (Measure.BATCH_RATE, Measure.BATCH_TAIL) if commits.in_batches else (Measure.RATE, Measure.TAIL)
        return [Sample(rate, commits.per_second), Sample(tail, commits.p99_seconds)]

    def reads(side: CommitSide, processes: Processes) -> list[Sample]:
        if row == "read":
            return [Sample(Measure.READ, side(processes, 1, options.seconds).p50_seconds)]
        return [Sample(Measure.READ_RATE, side(processes, 256, options.seconds).per_second)]

    def fail_leader(side: failover.FailoverSide, processes: Processes) -> list[Sample]:
        return failover.turn(row, side, processes, options.seconds)

    def files(side: FileSide, processes: Processes) -> list[Sample]:
        with file_work.started(side, processes) as folders:
            return FILE_WORK[row](folders, options)

    def floor(processes: Processes) -> list[Sample]:
        return [file_work.bare_copies(FLOORS[row], processes.directory, options.large)]

    if row in TREE_ROWS:
        return _tree_turns(row, sides, options)
    if row in FAILOVER_ROWS:
        return {name: partial(fail_leader, side) for name, side in sides.failovers.items()}
    if row in ("read", "reads"):
        return {name: partial(reads, side) for name, side in sides.reads.items()}
    if row not in FILE_WORK:
        work = one_client if row == "commit" else many_clients
        return {name: partial(work, side) for name, side in sides.commits.items() if _does(name, row)}
    turns: dict[str, Turn] = {name: partial(files, side) for name, side in sides.files.items() if _does(name, row)}
    return turns | {FLOOR: floor} if row in FLOORS else turns


def _tree_turns(row: str, sides: Sides, options: Options) -> dict[str, Turn]:
    programs = {LOCKSTEP: options.lockstep, KEYS: options.lockstep, BASELINE: options.baseline}

    def tree(name: str, processes: Processes) -> Iterator[Sample]:
        program = programs.get(name)
        flush = None if program is None else partial(tree_work.Trees.barrier, program=program)
        with file_work.started(sides.files[name], processes):
            if row == "beside":
                yield tree_work.saves_beside(processes, options, flush)
            else:
                yield from tree_work.turn(row, processes, options, flush)

    turns: dict[str, Turn] = {name: partial(tree, name) for name in sides.files if _does(name, row)}
    if sides.has_rsync and row != "beside":
        turns[TREE_FLOOR] = partial(tree_work.floor, row, options=options)
    return turns


def _does(side: str, row: str) -> bool:
    if side == GATHERER:
        return row == "load"
    if row in ("bytes", *MOUNTED_ROWS):
        return side in (LOCKSTEP, NO_SPARES, ALL_SPARES)
    if row in TREE_ROWS and side == CP:
        return False
    return row in ("large", "append") or side not in (NO_SPARES, ALL_SPARES)


def _remove_large_files(directory: Path) -> None:
    """Small files stay until the end: ext4 without a journal creates files slowly after many were removed."""
    for path in list(directory.rglob("*")):
        if path.is_file() and path.stat().st_size > MAX_KEPT_FILE_BYTES:
            path.unlink()

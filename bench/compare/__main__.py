"""Runs the same work on Lockstep and on its installed peers (bench/README.md): python3 bench/compare --help"""

import os
import platform
import signal
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

import disks
import failover
import plot
import sides
import table
import turns
from options import FAILOVER_ROWS, TREE_ROWS, Options, parse, size_text
from processes import Failure
from results import HEADLINES, OWN_SIDES, P99_SAMPLES_MIN, Measure, Results


def measure(options: Options) -> Results:
    sizes = {name: size_text(getattr(options, name)) for name in ("small", "large", "base", "appended")}
    results = Results({each: each.value.format(**sizes, copies=options.copies) for each in Measure})
    if set(options.rows) & set(TREE_ROWS):
        results.notes.append(f"the tree: {options.tree}")
    if set(options.rows) & {"small", "saves", "beside"}:
        results.notes.append(f"a p99 needs {P99_SAMPLES_MIN} samples")
    if set(options.rows) & set(FAILOVER_ROWS):
        results.notes.append(f"failovers of each side: {options.failovers}; all sides have {failover.TIMEOUTS}")
    try:
        take_all_turns(options, results)
    except KeyboardInterrupt:
        results.failures.append("the run was interrupted")
    except Failure as failure:
        results.failures.append(str(failure))
    return results


def take_all_turns(options: Options, results: Results) -> None:
    with ExitStack() as stack:

        def new_directory(parent: Path) -> Path:
            return Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="compare-", dir=parent)))

        measured, disk = options.directory, disks.describe(options.directory)
        if options.ext4 is not None:
            measured = stack.enter_context(disks.ext4_with_journal(new_directory(options.directory), options.ext4))
            disk = f"{disks.describe(measured)} (its image is on {disk})"
        machine = f"{len(os.sched_getaffinity(0))} cores, {disk}, Linux {platform.release()}"
        results.notes.insert(0, f"{machine}; turns of each side: {options.turns}")
        found = sides.find(options, new_directory(options.directory), results)
        for row in options.rows:
            if row not in turns.MOUNTED_ROWS:
                parent = options.tmpfs if row in ("tmpfs", "cpu") else measured
                turns.take(row, found, options, new_directory(parent), results)
                continue
            try:
                with disks.mounted(row, new_directory(options.directory), 16 * options.large) as top:
                    turns.take(row, found, options, top, results)
            except Failure as failure:
                results.notes.append(f"{row}: left out, because {failure}")


def main() -> int:
    options = parse(sys.argv[1:])
    for stop in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, signal.default_int_handler)
    try:
        results = measure(options)
        print(table.to_text(results, options.goals), flush=True)
        if options.svg is not None:
            options.svg.write_text(plot.to_svg(results), encoding="utf-8")
        if options.headline_svg is not None:
            options.headline_svg.write_text(plot.to_svg(results.headlines(*HEADLINES)), encoding="utf-8")
    except OSError as error:
        print(f"compare: {error}", file=sys.stderr)
        return 1
    if any(each.lost for by_side in results.samples.values() for side in OWN_SIDES for each in by_side.get(side, [])):
        results.failures.append("an edit on Lockstep never arrived")
    if results.failures:
        print(f"compare: {results.failures[0]}", file=sys.stderr)
    return 1 if results.failures else 0


sys.exit(main())

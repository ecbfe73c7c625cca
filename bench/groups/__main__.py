"""Measures many Raft groups on three hosts, and prints each figure beside its baseline. See bench/README.md."""

import argparse
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

from processes import Failure
from rows import ROWS, Run
from table import markdown

BUILD = Path(__file__).resolve().parents[2] / "build/default/bench"


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/groups", description=__doc__)
    parser.add_argument("--rows", default=",".join(ROWS), help="a list with commas (default: %(default)s)")
    parser.add_argument("--turns", type=int, default=3, help="measurements of each side (default: 3)")
    parser.add_argument("--seconds", type=float, default=2, help="the length of a turn (default: 2)")
    parser.add_argument("--some", type=int, default=100, help="groups in the rows busy and idle (default: 100)")
    parser.add_argument("--many", type=int, default=1000, help="groups in the rows nats and failover (default: 1000)")
    parser.add_argument("--program", type=Path, default=BUILD / "groups_host", help="the host program")
    parser.add_argument("--directory", type=Path, help="on the disk to measure (default: that of the program)")
    parser.add_argument("--goals", action="store_true", help="also print the project's goal for each ratio")
    options = parser.parse_args()
    if unknown := [name for name in options.rows.split(",") if name not in ROWS]:
        parser.error(f"--rows: '{unknown[0]}' is not one of {', '.join(ROWS)}")
    if not all(number > 0 for number in (options.turns, options.seconds, options.some, options.many)):
        parser.error("--turns, --seconds, --some and --many must be more than 0")
    if not options.program.is_file():
        parser.error(f"{options.program} is missing: build the target bench_groups")
    return options


def measure(run: Run, names: list[str], with_goals: bool) -> bool:
    """Prints the table, and returns whether all rows were measured."""
    timers = "a heartbeat every {:g} s, elections after {:g} to {:g} s".format(*run.timers())
    run.notes.append(f"Each figure is the median of {run.turns} turns, with their range")
    run.notes.append(f"Groups and plain clusters: {timers}")
    rows = []
    for name in names:
        began = time.monotonic()
        try:
            rows.append(ROWS[name](run))
        except Failure as failure:
            run.notes.append(f"The row {name} failed: {failure}")
        print(f"{name}: {time.monotonic() - began:.0f} s", file=sys.stderr)
    print(markdown(rows, with_goals), "", *(f"- {note}." for note in run.notes), sep="\n", flush=True)
    return len(rows) == len(names)


def main() -> int:
    options = read_options()
    program = options.program.resolve()
    with TemporaryDirectory(prefix="groups-", dir=options.directory or program.parent) as top:
        run = Run(program, Path(top).resolve(), options.turns, options.seconds, options.some, options.many)
        return 0 if measure(run, options.rows.split(","), options.goals) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, OSError) as error:
        sys.exit(f"bench/groups: {error}")
    except KeyboardInterrupt:
        sys.exit(130)

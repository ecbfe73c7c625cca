"""What a run has measured: the samples of each side, by measure."""

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from enum import Enum

LOCKSTEP = "Lockstep"
CLUSTER = "Lockstep, cluster"
ON_LOOP = "Lockstep, cluster on the loop"
TLS = "Lockstep, cluster with TLS"
KEYS = "Lockstep, keys"
NO_SPARES = "Lockstep, no spares"
ALL_SPARES = "Lockstep, all spares"
OWN_SIDES = (LOCKSTEP, CLUSTER, ON_LOOP, TLS, KEYS, NO_SPARES, ALL_SPARES)
BASELINE = "Lockstep, baseline"
LIBRAFT = "libraft"
TUNED = "libraft, tuned"
CP = "lsyncd, cp"
RSYNC = "lsyncd, rsync"
SYNCTHING = "Syncthing"
FLOOR = "six bare copies"
TREE_FLOOR = "rsync and sync"


class Measure(Enum):
    """The value is the title. Its fields are options."""

    COMMIT = "one client's commit, p50"
    RATE = "256 commits in flight, a second"
    TAIL = "256 commits in flight, p99"
    READ = "one client's linearizable read, p50"
    READ_RATE = "256 linearizable reads in flight, a second"
    SMALL = "a new file of {small}, p50"
    OVERWRITE = "a quick overwrite of {small}, p50"
    LARGE = "a file of {large}"
    TMPFS = "a file of {large}, tmpfs"
    FIRST_COPY = "the first copy of {base}"
    APPEND = "{appended} appended to {base}"
    SECOND_APPEND = "{appended} appended to {base} again"
    TREE = "cp -r of the tree"
    TREE_EDIT = "an edit during cp -r of the tree, longest"
    TREE_REMOVAL = "rm -r of the tree"
    TREES = "cp -r of {copies} × the tree"
    TREES_EDIT = "an edit during cp -r of {copies} × the tree, longest"
    TREES_REMOVAL = "rm -r of {copies} × the tree"
    CPU = "processor time for a file of {small}, tmpfs"
    STORED = "bytes on a node, for each byte of a file"
    WRITTEN = "bytes that a receiver writes, for each byte of a file"
    STORED_XFS = "bytes on a node, for each byte of a file, XFS"
    STORED_BTRFS = "bytes on a node, for each byte of a file, Btrfs"

    @property
    def counts_bytes(self) -> bool:
        return self in (Measure.STORED, Measure.WRITTEN, Measure.STORED_XFS, Measure.STORED_BTRFS)

    @property
    def is_rate(self) -> bool:
        return self in (Measure.RATE, Measure.READ_RATE)


# The measures of the README, for each side that users run.
HEADLINES = {CLUSTER: (Measure.COMMIT, Measure.RATE, Measure.READ_RATE), KEYS: (Measure.SMALL, Measure.LARGE)}


@dataclass(frozen=True)
class Sample:
    """The outcome of one turn. For files, the counts are of edits."""

    measure: Measure
    value: float | None  # seconds, commits a second, or bytes for each byte; None if no edit arrived
    edits: int = 0
    lost: int = 0
    inspected: int = 0  # edits whose copies could be checked for unwritten pages
    durable: int = 0  # those of them that had none


@dataclass
class Results:
    titles: dict[Measure, str]
    samples: dict[Measure, dict[str, list[Sample]]] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)

    def add(self, side: str, sample: Sample) -> None:
        self.samples.setdefault(sample.measure, {}).setdefault(side, []).append(sample)

    def sides(self, measure: Measure) -> list[str]:
        return list(self.samples.get(measure, {}))

    def values(self, measure: Measure, side: str) -> list[float]:
        return [each.value for each in self.samples.get(measure, {}).get(side, []) if each.value is not None]

    def median(self, measure: Measure, side: str) -> float | None:
        values = self.values(measure, side)
        return statistics.median(values) if values else None

    def headlines(self, *own_sides: str) -> "Results":
        """Returns only the headline measures of these sides, with the samples of that side and of the peers."""
        samples = {}
        for own in own_sides:
            hidden = {*OWN_SIDES, BASELINE, FLOOR} - {own}
            for measure in HEADLINES[own]:
                if own in self.sides(measure):
                    samples[measure] = {
                        side: each for side, each in self.samples[measure].items() if side not in hidden
                    }
        return replace(self, samples=samples)


def ratio(dividend: float | None, divisor: float | None) -> float | None:
    return dividend / divisor if dividend is not None and divisor else None


def percentile(values: Sequence[float], percent: int) -> float:
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]


def rounded(value: float, digits: int = 3) -> str:
    """Rounds to significant digits, and never uses an exponent."""
    value = float(f"{value:.{digits}g}")
    decimals = digits - 1 - math.floor(math.log10(value)) if value > 0 else 0
    return f"{value:,.{max(decimals, 0)}f}"


def with_unit(measure: Measure, value: float) -> str:
    if measure.is_rate or measure.counts_bytes:
        return rounded(value)
    factor, unit = (1e6, "µs") if value < 1e-3 else (1e3, "ms") if value < 1 else (1, "s")
    return f"{rounded(value * factor)} {unit}"

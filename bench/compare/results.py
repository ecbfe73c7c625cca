"""What a run has measured: the samples of each side, by measure."""

import itertools
import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from enum import Enum

LOCKSTEP = "Lockstep"
CLUSTER = "Lockstep, cluster"
ON_LOOP = "Lockstep, cluster on the loop"
TLS = "Lockstep, cluster with TLS"
GATHERER = "Lockstep, gatherer"
KEYS = "Lockstep, keys"
NO_SPARES = "Lockstep, no spares"
ALL_SPARES = "Lockstep, all spares"
OWN_SIDES = (LOCKSTEP, CLUSTER, ON_LOOP, TLS, GATHERER, KEYS, NO_SPARES, ALL_SPARES)
BASELINE = "Lockstep, baseline"
LIBRAFT = "libraft"
TUNED = "libraft, tuned"
CP = "lsyncd, cp"
RSYNC = "lsyncd, rsync"
SYNCTHING = "Syncthing"
FLOOR = "six bare copies"
TREE_FLOOR = "rsync and sync"

P99_SAMPLES_MIN = 500  # with fewer, a p99 would rest on less than five samples


class Measure(Enum):
    """The value is the title. Its fields are options."""

    COMMIT = "one client's commit, p50"
    RATE = "256 commits in flight, single calls, a second"
    TAIL = "256 commits in flight, single calls, p99"
    BATCH_RATE = "256 commits in flight, batches, a second"
    BATCH_TAIL = "256 commits in flight, batches, p99"
    READ = "one client's linearizable read, p50"
    READ_RATE = "256 linearizable reads in flight, a second"
    KILLED = "a command's longest wait, leader killed"
    FROZEN = "a command's longest wait, leader frozen"
    SMALL = "a new file of {small}, p50"
    OVERWRITE = "a quick overwrite of {small}, p50"
    SAVE = "saves of {small} at rest, p50"
    BESIDE = "saves of {small} beside cp -r, p50"
    LARGE = "a file of {large}"
    TMPFS = "a file of {large}, tmpfs"
    FIRST_COPY = "the first copy of {base}"
    APPEND = "{appended} appended to {base}"
    SECOND_APPEND = "{appended} appended to {base} again"
    TREE = "cp -r of the tree"
    TREE_REMOVAL = "rm -r of the tree"
    TREES = "cp -r of {copies} × the tree"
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
        return self in (Measure.RATE, Measure.BATCH_RATE, Measure.READ_RATE)


COMMITS = (Measure.COMMIT, Measure.RATE, Measure.TAIL, Measure.BATCH_RATE, Measure.BATCH_TAIL)
FAILOVERS = (Measure.KILLED, Measure.FROZEN)
SAVES = (Measure.SAVE, Measure.BESIDE)
SMALL_FILES = (Measure.SMALL, Measure.OVERWRITE, *SAVES)
# The two tables of peers in docs/performance.md, and the sides that users run. No measure has two of these sides.
HEADLINES = ((*COMMITS, Measure.READ_RATE, *FAILOVERS), (Measure.SMALL, *SAVES, Measure.LARGE, Measure.TREE))
HEADLINE_SIDES = (CLUSTER, GATHERER, KEYS)


@dataclass(frozen=True)
class Sample:
    """The outcome of one turn. For files, the counts are of edits."""

    measure: Measure
    value: float | None  # seconds, commits a second, or bytes for each byte; None if no edit arrived
    edits: int = 0
    lost: int = 0
    inspected: int = 0  # edits whose copies could be checked for unwritten pages
    durable: int = 0  # those of them that had none
    times: Sequence[float] = ()  # the seconds of each edit that arrived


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

    def times(self, measure: Measure, side: str) -> list[float]:
        """Returns the seconds of each edit, over all turns."""
        return [seconds for each in self.samples.get(measure, {}).get(side, []) for seconds in each.times]

    def median(self, measure: Measure, side: str) -> float | None:
        """For small files, this is the median of all edits. Otherwise it is that of the turns."""
        if measure in SMALL_FILES and (times := self.times(measure, side)):
            return percentile(times, 50)
        values = self.values(measure, side)
        return statistics.median(values) if values else None

    def subject(self, measure: Measure) -> str:
        return self.titles[measure].removesuffix(", p50")

    def headlines(self, *tables: Sequence[Measure]) -> "Results":
        """Returns only these measures, for the peers and for the side that users run, which it names Lockstep."""
        samples = {}
        for measure in itertools.chain(*tables):
            by_side = self.samples.get(measure, {})
            if own := {LOCKSTEP: each for side, each in by_side.items() if side in HEADLINE_SIDES}:
                hidden = (*OWN_SIDES, BASELINE, FLOOR)
                samples[measure] = own | {side: each for side, each in by_side.items() if side not in hidden}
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

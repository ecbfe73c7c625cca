"""The project's goals, which --goals prints."""

from collections.abc import Iterator
from dataclasses import dataclass

from results import BASELINE, FLOOR, GATHERER, KEYS, LOCKSTEP, NO_SPARES, RSYNC, SYNCTHING, TREE_FLOOR, TUNED
from results import Measure, Results, ratio, rounded


@dataclass(frozen=True)
class Goal:
    """A bound on Lockstep's figure, as a multiple of the figure `beside` if there is one."""

    text: str
    measure: Measure
    bound: float
    beside: tuple[Measure, str] | None
    side: str = LOCKSTEP


GOALS = (
    Goal("at least 1.2 × tuned libraft", Measure.BATCH_RATE, 1.2, (Measure.BATCH_RATE, TUNED), GATHERER),
    Goal("a third of tuned libraft", Measure.BATCH_TAIL, 1 / 3, (Measure.BATCH_TAIL, TUNED), GATHERER),
    Goal("at most 25 × a save at rest", Measure.BESIDE, 25, (Measure.SAVE, KEYS), KEYS),
    Goal("at most the bare copies", Measure.LARGE, 1, (Measure.LARGE, FLOOR)),
    Goal("at most 2 × lsyncd with rsync", Measure.LARGE, 2, (Measure.LARGE, RSYNC)),
    Goal("at most 0.7 × Syncthing", Measure.LARGE, 0.7, (Measure.LARGE, SYNCTHING)),
    Goal("no spares: at most 1.5 × lsyncd with rsync", Measure.LARGE, 1.5, (Measure.LARGE, RSYNC), NO_SPARES),
    Goal("at most 2 × the bare copies", Measure.TMPFS, 2, (Measure.TMPFS, FLOOR)),
    Goal("under 0.2 × the first copy", Measure.SECOND_APPEND, 0.2, (Measure.FIRST_COPY, LOCKSTEP)),
    Goal("no spares: the same", Measure.SECOND_APPEND, 0.2, (Measure.FIRST_COPY, NO_SPARES), NO_SPARES),
    Goal("no spares: at most 1.05", Measure.STORED, 1.05, None, NO_SPARES),
    Goal("no spares: at most 1.1", Measure.WRITTEN, 1.1, None, NO_SPARES),
    Goal("at most 1.05", Measure.STORED_XFS, 1.05, None),
    Goal("at most 1.05", Measure.STORED_BTRFS, 1.05, None),
    Goal("at most 1.05 × the baseline", Measure.CPU, 1.05, (Measure.CPU, BASELINE)),
    Goal("at most 2.5 × rsync and sync", Measure.TREE, 2.5, (Measure.TREE, TREE_FLOOR)),
    Goal("ahead of lsyncd with rsync", Measure.TREE, 1, (Measure.TREE, RSYNC)),
    Goal("ahead of Syncthing", Measure.TREE, 1, (Measure.TREE, SYNCTHING)),
    Goal("at most 0.6 × the copy by rsync and sync", Measure.TREE_REMOVAL, 0.6, (Measure.TREE, TREE_FLOOR)),
    Goal("up to ten trees: at most 12 × one tree", Measure.TREES, 12, (Measure.TREE, LOCKSTEP)),
)


def rows(results: Results) -> Iterator[list[str]]:
    for goal in (goal for goal in GOALS if goal.measure in results.samples):
        value = ratio(results.median(goal.measure, goal.side), results.median(*goal.beside) if goal.beside else 1)
        if value is None:
            yield [results.titles[goal.measure], goal.text, "not measured", ""]
            continue
        is_met = value >= goal.bound if goal.measure.is_rate else value <= goal.bound
        shown = f"{rounded(value)} ×"
        yield [results.titles[goal.measure], goal.text, shown, "yes" if is_met else "no"]

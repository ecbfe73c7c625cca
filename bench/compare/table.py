"""The results as Markdown: tables of all figures, of Lockstep's goals, and of the README's headline figures."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from results import BASELINE, CLUSTER, FLOOR, HEADLINES, LOCKSTEP, ON_LOOP, SYNCTHING, TLS, TUNED
from results import NO_SPARES, RSYNC, TREE_FLOOR, Measure, Results, Sample, ratio, rounded, with_unit

COMMITS = (Measure.COMMIT, Measure.RATE, Measure.TAIL)


@dataclass(frozen=True)
class Goal:
    """A bound on Lockstep's figure, as a multiple of the figure `beside` if there is one."""

    text: str
    measure: Measure
    bound: float
    beside: tuple[Measure, str] | None
    side: str = LOCKSTEP


GOALS = (
    Goal("cluster: at most 1.35 × tuned libraft", Measure.COMMIT, 1.35, (Measure.COMMIT, TUNED), CLUSTER),
    Goal("on the loop: at most 1.05 × tuned libraft", Measure.COMMIT, 1.05, (Measure.COMMIT, TUNED), ON_LOOP),
    Goal("cluster: at least 1.2 × tuned libraft", Measure.RATE, 1.2, (Measure.RATE, TUNED), CLUSTER),
    Goal("with TLS: ahead of tuned libraft", Measure.RATE, 1, (Measure.RATE, TUNED), TLS),
    Goal("cluster: a third of tuned libraft", Measure.TAIL, 1 / 3, (Measure.TAIL, TUNED), CLUSTER),
    Goal("at most 1.1 × the bare copies", Measure.LARGE, 1.1, (Measure.LARGE, FLOOR)),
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


def durability(measure: Measure, samples: Sequence[Sample]) -> str:
    if measure in COMMITS:
        return "by design"
    if measure in (Measure.READ, Measure.READ_RATE, Measure.TMPFS, Measure.CPU) or measure.counts_bytes:
        return ""
    inspected, durable = sum(each.inspected for each in samples), sum(each.durable for each in samples)
    if inspected == 0:
        return "unknown"
    return "yes" if durable == inspected else "no"


def label(results: Results, measure: Measure, side: str) -> str:
    samples, median = results.samples[measure][side], results.median(measure, side)
    parts = [] if median is None else [with_unit(measure, median)]
    if durability(measure, samples) == "no":
        parts.append("not durable")
    if lost := sum(each.lost for each in samples):
        parts.append(f"{lost} lost")
    return ", ".join(parts)


def _figures(results: Results) -> Iterator[list[str]]:
    for measure, by_side in results.samples.items():
        own = CLUSTER if CLUSTER in by_side else LOCKSTEP
        for number, (side, samples) in enumerate(by_side.items()):
            median, values = results.median(measure, side), results.values(measure, side)
            relative = ratio(results.median(measure, own), median)
            edits, lost = sum(each.edits for each in samples), sum(each.lost for each in samples)
            yield [
                results.titles[measure] if number == 0 else "",
                side,
                "none arrived" if median is None else with_unit(measure, median),
                f"{with_unit(measure, min(values))} to {with_unit(measure, max(values))}" if len(values) > 1 else "",
                "" if relative is None or side == own else rounded(relative, 2),
                durability(measure, samples),
                f"{lost:,} of {edits:,}" if edits and side != FLOOR else "",
            ]


def _goals(results: Results) -> Iterator[list[str]]:
    for goal in (goal for goal in GOALS if goal.measure in results.samples):
        value = ratio(results.median(goal.measure, goal.side), results.median(*goal.beside) if goal.beside else 1)
        if value is None:
            yield [results.titles[goal.measure], goal.text, "not measured", ""]
            continue
        is_met = value >= goal.bound if goal.measure.is_rate else value <= goal.bound
        shown = f"{rounded(value)} ×"
        yield [results.titles[goal.measure], goal.text, shown, "yes" if is_met else "no"]


def _side_by_side(results: Results) -> str:
    sides = list(dict.fromkeys(side for by_side in results.samples.values() for side in by_side))
    rows = [
        [results.titles[measure], *(label(results, measure, side) if side in by_side else "" for side in sides)]
        for measure, by_side in results.samples.items()
    ]
    return _markdown(["work", *sides], rows)


def _markdown(head: list[str], rows: list[list[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(head, *rows)]
    lines = [head, ["-" * width for width in widths], *rows]
    return "\n".join("| " + " | ".join(map(str.ljust, line, widths)) + " |" for line in lines)


def to_text(results: Results) -> str:
    head = ["work", "side", "median", "range of the turns", "Lockstep / side", "durable", "never arrived"]
    parts = [_markdown(head, list(_figures(results)))]
    if goals := list(_goals(results)):
        parts.append(_markdown(["work", "goal", "measured", "met"], goals))
    parts += [_side_by_side(each) for each in map(results.headlines, HEADLINES) if each.samples]
    parts.append("\n".join(f"- {line}" for line in results.notes + [f"failed: {each}" for each in results.failures]))
    return "\n\n".join(parts)

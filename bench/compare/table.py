"""The results as Markdown: tables of all figures, of the tails of small files, and those for docs/performance.md."""

from collections.abc import Iterator, Sequence

import goals
from results import CLUSTER, COMMITS, FLOOR, GATHERER, HEADLINES, KEYS, LOCKSTEP, P99_SAMPLES_MIN, SAVES, SMALL_FILES
from results import FAILOVERS, Measure, Results, Sample, percentile, ratio, rounded, with_unit

TAIL_COLUMNS = ("p50", "p99", "max", "samples")


def durability(measure: Measure, samples: Sequence[Sample]) -> str:
    if measure in (*COMMITS, *FAILOVERS):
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
        own = next((side for side in (CLUSTER, GATHERER, LOCKSTEP) if side in by_side), KEYS)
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


def tail(results: Results, measure: Measure, side: str) -> dict[str, str]:
    """Returns a cell for each of TAIL_COLUMNS."""
    times = results.times(measure, side)
    return {
        "p50": label(results, measure, side),
        "p99": with_unit(measure, percentile(times, 99)) if len(times) >= P99_SAMPLES_MIN else "-",
        "max": with_unit(measure, max(times)) if times else "-",
        "samples": f"{len(times):,}",
    }


def _tails(results: Results) -> Iterator[list[str]]:
    for measure in SMALL_FILES:
        for number, side in enumerate(results.sides(measure)):
            yield [results.subject(measure) if number == 0 else "", side, *tail(results, measure, side).values()]


def _side_by_side(results: Results) -> str:
    sides = list(dict.fromkeys(side for by_side in results.samples.values() for side in by_side))
    rows = []
    for measure, by_side in results.samples.items():
        labels = (label(results, measure, side) if side in by_side else "" for side in sides)
        rows.append([results.titles[measure], *labels])
        if measure in SAVES:
            tails = [tail(results, measure, side) if side in by_side else {} for side in sides]
            rows += [[f"… {column}", *(each.get(column, "") for each in tails)] for column in TAIL_COLUMNS[1:]]
        if measure in FAILOVERS:
            waits = (results.values(measure, side) for side in sides)
            rows.append(["… the worst", *(with_unit(measure, max(each)) if each else "" for each in waits)])
    return _markdown(["work", *sides], rows)


def _markdown(head: list[str], rows: list[list[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(head, *rows)]
    lines = [head, ["-" * width for width in widths], *rows]
    return "\n".join("| " + " | ".join(map(str.ljust, line, widths)) + " |" for line in lines)


def to_text(results: Results, with_goals: bool = False) -> str:
    head = ["work", "side", "median", "range of the turns", "Lockstep / side", "durable", "never arrived"]
    parts = [_markdown(head, list(_figures(results)))]
    if tails := list(_tails(results)):
        parts.append(_markdown(["work", "side", *TAIL_COLUMNS], tails))
    if with_goals:
        parts.append(_markdown(["work", "goal", "measured", "met"], list(goals.rows(results))))
    parts += [_side_by_side(each) for each in map(results.headlines, HEADLINES) if each.samples]
    parts.append("\n".join(f"- {line}" for line in results.notes + [f"failed: {each}" for each in results.failures]))
    return "\n\n".join(parts)

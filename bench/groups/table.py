"""The table of figures, as Markdown."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median
from typing import Literal


@dataclass
class Goal:
    """A bound on the ratio of two medians. Each side has one value for each turn."""

    unit: str
    groups: Sequence[float]
    baseline: Sequence[float]
    relation: Literal["≥", "≤"]
    bound: float
    missing: str = ""  # why there is no baseline

    def cells(self) -> list[str]:
        wanted = f"{self.relation} {self.bound:g} ×"
        if self.missing:
            return [self.unit, spread(self.groups), self.missing, "", wanted, ""]
        ratio = median(self.groups) / median(self.baseline)
        is_met = ratio >= self.bound if self.relation == "≥" else ratio <= self.bound
        figures = [spread(self.groups), spread(self.baseline), f"{rounded(ratio)} ×"]
        return [self.unit, *figures, wanted, "yes" if is_met else "no"]


def rounded(value: float) -> str:
    """Shows at least three significant digits."""
    return f"{value:,.{max(0, 2 - math.floor(math.log10(value or 1)))}f}"


def spread(values: Sequence[float]) -> str:
    low, middle, high = (rounded(value) for value in (min(values), median(values), max(values)))
    return middle if low == high else f"{middle} ({low} to {high})"


def markdown(rows: Sequence[tuple[str, Sequence[Goal]]], with_goals: bool) -> str:
    lines = [["three hosts", "figure", "groups", "baseline", "ratio", "goal", "met"]]
    for title, goals in rows:
        lines += [[title if goal is goals[0] else "", *goal.cells()] for goal in goals]
    if not with_goals:
        lines = [line[: lines[0].index("goal")] for line in lines]
    widths = [max(map(len, column)) for column in zip(*lines)]
    lines.insert(1, ["-" * width for width in widths])
    return "\n".join("| " + " | ".join(map(str.ljust, line, widths)) + " |" for line in lines)

"""The results as SVG: a panel for each measure, and in it a bar for each side. Each panel has its own linear scale.

For saves, each side has a histogram instead. All histograms share one logarithmic axis.
"""

import math
from collections import Counter
from collections.abc import Iterator
from xml.sax.saxutils import escape

from results import FLOOR, OWN_SIDES, SAVES, TREE_FLOOR, Measure, Results
from table import label, tail

COLUMNS, PANEL_WIDTH, NAME_WIDTH, BAR_WIDTH, LINE_HEIGHT, MARGIN = 2, 490, 185, 170, 20, 16
COLOURS = dict.fromkeys(OWN_SIDES, "#0b62d6") | dict.fromkeys((FLOOR, TREE_FLOOR), "#d0d4da")
PEER_COLOUR = "#8a929c"
DECADES = ("100 µs", "1 ms", "10 ms", "100 ms", "1 s", "10 s", "100 s")
AXIS_MIN_SECONDS, BINS_A_DECADE, BIN_WIDTH, HISTOGRAM_HEIGHT = 1e-4, 20, 4, 36
BIN_HEIGHT_MIN, BIN_HEIGHT_MAX = 3, 28  # a single slow sample must show
LAST_BIN = BINS_A_DECADE * (len(DECADES) - 1)


def _text(x: float, y: float, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{escape(text)}</text>'


def _panel(results: Results, measure: Measure, left: int, top: int) -> Iterator[str]:
    hint = " (more is better)" if measure.is_rate else ""
    yield _text(left, top + 12, results.titles[measure] + hint, 'font-weight="bold"')
    medians = {side: results.median(measure, side) or 0 for side in results.sides(measure)}
    scale = BAR_WIDTH / (max(medians.values()) or 1)
    for line, (side, median) in enumerate(medians.items(), start=1):
        x, y, width = left + NAME_WIDTH, top + line * LINE_HEIGHT, max(median * scale, 1)
        yield _text(x - 8, y + 11, side, 'text-anchor="end"')
        yield f'<rect x="{x}" y="{y}" width="{width:.1f}" height="14" fill="{COLOURS.get(side, PEER_COLOUR)}"/>'
        yield _text(x + width + 6, y + 11, label(results, measure, side))


def _bin(seconds: float) -> int:
    return min(int(BINS_A_DECADE * math.log10(max(seconds / AXIS_MIN_SECONDS, 1))), LAST_BIN)


def _histograms(results: Results, measure: Measure, top: int) -> Iterator[str]:
    yield _text(MARGIN, top + 12, results.subject(measure) + ": the distribution", 'font-weight="bold"')
    left, first = MARGIN + NAME_WIDTH, top + LINE_HEIGHT
    bottom = first + len(results.sides(measure)) * HISTOGRAM_HEIGHT
    for decade, name in enumerate(DECADES):
        x = left + decade * BINS_A_DECADE * BIN_WIDTH
        yield f'<line x1="{x}" y1="{first}" x2="{x}" y2="{bottom}" stroke="#d0d4da"/>'
        yield _text(x, bottom + 16, name, 'text-anchor="middle" fill="#57606a"')
    for line, side in enumerate(results.sides(measure), start=1):
        y, counts = first + line * HISTOGRAM_HEIGHT, Counter(map(_bin, results.times(measure, side)))
        outline = ""
        for place, count in sorted(counts.items()):
            height = max(BIN_HEIGHT_MIN, BIN_HEIGHT_MAX * count // max(counts.values()))
            outline += f"M{left + place * BIN_WIDTH} {y}v-{height}h{BIN_WIDTH}v{height}z"
        yield _text(left - 8, y - 8, side, 'text-anchor="end"')
        yield f'<path d="{outline}" fill="{COLOURS.get(side, PEER_COLOUR)}"/>'
        right, cells = left + LAST_BIN * BIN_WIDTH + MARGIN, tail(results, measure, side)
        yield _text(right, y - 16, "p50 {p50}".format_map(cells))
        yield _text(right, y - 2, "p99 {p99}, max {max}, {samples} samples".format_map(cells))


def to_svg(results: Results) -> str:
    measures = [measure for measure in results.samples if measure not in SAVES]
    shapes: list[str] = []
    top = MARGIN
    for first in range(0, len(measures), COLUMNS):
        row = measures[first : first + COLUMNS]
        for column, measure in enumerate(row):
            shapes += _panel(results, measure, MARGIN + column * PANEL_WIDTH, top)
        top += (max(len(results.sides(measure)) for measure in row) + 2) * LINE_HEIGHT
    for measure in filter(results.sides, SAVES):
        shapes += _histograms(results, measure, top)
        top += len(results.sides(measure)) * HISTOGRAM_HEIGHT + 3 * LINE_HEIGHT
    for note in results.notes + [f"failed: {each}" for each in results.failures]:
        shapes.append(_text(MARGIN, top, note, 'fill="#57606a" font-size="11"'))
        top += 15
    width = COLUMNS * PANEL_WIDTH + 2 * MARGIN
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{top}" viewBox="0 0 {width} {top}"'
    style = 'font-family="sans-serif" font-size="12" fill="#1f2328">'
    background = f'<rect width="{width}" height="{top}" fill="white"/>'
    return "\n".join([f"{head} {style}", "<title>Lockstep and its peers</title>", background, *shapes, "</svg>\n"])

"""The results as SVG: a panel for each measure, and in it a bar for each side. Each panel has its own linear scale."""

from collections.abc import Iterator
from xml.sax.saxutils import escape

from results import FLOOR, OWN_SIDES, TREE_FLOOR, Measure, Results
from table import label

COLUMNS, PANEL_WIDTH, NAME_WIDTH, BAR_WIDTH, LINE_HEIGHT, MARGIN = 2, 490, 185, 170, 20, 16
COLOURS = dict.fromkeys(OWN_SIDES, "#0b62d6") | dict.fromkeys((FLOOR, TREE_FLOOR), "#d0d4da")
PEER_COLOUR = "#8a929c"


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


def to_svg(results: Results) -> str:
    measures = list(results.samples)
    shapes: list[str] = []
    top = MARGIN
    for first in range(0, len(measures), COLUMNS):
        row = measures[first : first + COLUMNS]
        for column, measure in enumerate(row):
            shapes += _panel(results, measure, MARGIN + column * PANEL_WIDTH, top)
        top += (max(len(results.sides(measure)) for measure in row) + 2) * LINE_HEIGHT
    for note in results.notes + [f"failed: {each}" for each in results.failures]:
        shapes.append(_text(MARGIN, top, note, 'fill="#57606a" font-size="11"'))
        top += 15
    width = COLUMNS * PANEL_WIDTH + 2 * MARGIN
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{top}" viewBox="0 0 {width} {top}"'
    style = 'font-family="sans-serif" font-size="12" fill="#1f2328">'
    background = f'<rect width="{width}" height="{top}" fill="white"/>'
    return "\n".join([f"{head} {style}", "<title>Lockstep and its peers</title>", background, *shapes, "</svg>\n"])

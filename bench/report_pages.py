"""The tables and the chart of bench/report."""

import html
import itertools
import math
import statistics
from collections.abc import Iterator
from typing import NamedTuple

from nodes import table_row
from ratio import ratio_text, round_ratios
from report_rows import DURABLE, GENERATOR, LATENCY, ROWS, SLOW, TOOL, Figures

HEADINGS = {TOOL: "`nats bench`", DURABLE: "`nats bench`, equal durability", SLOW: "`nats bench`, slow syncs",
            GENERATOR: "our generator", LATENCY: "publish to delivery, 3 replicas"}
PERCENTILES = {"p50_us": "p50", "p99_us": "p99", "p999_us": "p99.9"}
UNITS = {"rate": " /s", "bytes": " B", "cpu_us": " µs", "disk": "", "disk_mb_s": "", **dict.fromkeys(PERCENTILES, " µs")}
COSTS = {"cpu_us": "server CPU per message", "disk": "disk bytes per payload byte", "disk_mb_s": "MB/s written"}
Rounds = list[list[Figures]]  # each with the figures of A and of B; none for a server that failed


class Line(NamedTuple):
    heading: str
    title: str
    medians: list[str]
    ratios: list[float]  # of the rounds; above 1, A is better
    costs: list[str]


def medians(rounds: Rounds, figure: str) -> list[str]:
    def text(values: list[float]) -> str:
        if not values:
            return "-"
        value = statistics.median(values)
        return format(value, ",.0f" if value >= 100 else ".3g") + UNITS[figure]

    return [text([figures[figure] for figures in side if figure in figures]) for side in zip(*rounds, strict=True)]


def lines_of(results: dict[str, Rounds]) -> Iterator[Line]:
    for name, rounds in results.items():
        row = ROWS[name]
        for figure in row.compared:
            title = f"{row.title}, {PERCENTILES[figure]}" if len(row.compared) > 1 else row.title
            ratios = round_ratios(((a.get(figure, 0), b.get(figure, 0)) for a, b in rounds), figure == "rate")
            costs = [" / ".join(medians(rounds, cost)).replace("- / -", "") if figure == row.compared[0] else "" for cost in COSTS]
            yield Line(HEADINGS[row.group], title, medians(rounds, figure), ratios, costs)


def tables(lines: list[Line], names: list[str]) -> str:
    rows = []
    for heading, group in itertools.groupby(lines, lambda line: line.heading):
        titles = [heading, *names, "times better (rounds)", *COSTS.values()]
        rows += [table_row(*titles), table_row(*["---"] * len(titles))]
        for line in group:
            rows.append(table_row(line.title, *line.medians, ratio_text(line.ratios), *line.costs))
        rows.append("")
    return "\n".join(rows)


def chart(lines: list[Line], title: str) -> str:
    """Bars start at 1 on a logarithmic axis, so that half as good is as long as twice as good."""
    left, right, width, step = 380, 830, 900, 22
    powers = [math.log2(ratio) for line in lines for ratio in line.ratios]
    low, high = math.floor(min([-1, *powers])), math.ceil(max([1, *powers]))

    def x(ratio: float) -> int:
        return round(left + (math.log2(ratio) - low) / (high - low) * (right - left))

    def text(at: int, y: int, words: str, style: str = "") -> str:
        return f'<text x="{at}" y="{y}" {style}>{html.escape(words.replace("`", ""))}</text>'

    marks, y = [text(12, 24, title, 'font-size="15" font-weight="bold"')], 30
    for heading, group in itertools.groupby(lines, lambda line: line.heading):
        y += step + 6
        marks.append(text(12, y, heading, 'font-weight="bold"'))
        for line in group:
            y += step
            marks.append(text(12, y, line.title))
            if line.ratios:
                ratio = statistics.median(line.ratios)
                marks += [f'<path d="M{x(1)} {y - 4}H{x(ratio)}" stroke-width="14" stroke="{"#5b9bd5" if ratio >= 1 else "#e8833a"}"/>',
                          f'<path d="M{x(min(line.ratios))} {y - 4}H{x(max(line.ratios))}" stroke="#222"/>',
                          text(x(max(1, *line.ratios)) + 6, y, f"{ratio:.2f}")]
            else:
                marks.append(text(x(1) + 6, y, "no figure"))
    grid = [f'<path d="M{x(2**power)} 50V{y + 10}" stroke="{"#ddd" if power else "#222"}"/>'
            + text(x(2**power), y + 26, f"1/{2**-power}" if power < 0 else str(2**power), 'text-anchor="middle"')
            for power in range(low, high + 1)]
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{y + 40}" viewBox="0 0 {width} {y + 40}"'
                      ' font-family="sans-serif" font-size="13">', f"<title>{html.escape(title)}</title>",
                      '<rect width="100%" height="100%" fill="white"/>', *grid, *marks, "</svg>\n"])

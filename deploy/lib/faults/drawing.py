"""The report as one HTML file without scripts: faults, leaders and latency on one axis of time."""

import math
from html import escape

from .expectations import Event
from .run import Result
from .text import plain, seconds
from .timeline import Slot, Timeline

WIDTH, LEFT, RIGHT = 1100, 250, 20
ROW, PLOT = 22, 100
LABEL_MAX = 36
DECADES = {-4: "0.1 ms", -3: "1 ms", -2: "10 ms", -1: "100 ms", 0: "1 s", 1: "10 s"}
NODE_COLOURS = ("#1f6fb2", "#20805a", "#8250b5", "#a3610a", "#0e7c8c", "#b03f7a", "#5c6675", "#6b7412")
TITLES = {"core": "core NATS", "jetstream": "stream", "work_queue": "work queue", "kv": "key-value", "objects": "objects"}
STYLE = """
body { font: 15px system-ui, sans-serif; color: #1c2330; background: #fff; max-width: 1100px; margin: 2em auto; padding: 0 1em }
h1 { font-size: 1.4em; margin-bottom: .2em } pre { white-space: pre-wrap; background: #f4f5f7; padding: 1em; font-size: 13px }
.good { color: #17703f } .bad { color: #b3261e } svg { width: 100%; font-size: 12px } text { fill: #1c2330 }
.head { font-weight: 600; font-size: 14px } .label, .scale { text-anchor: end } .scale, .tick { fill: #5c6675; font-size: 11px }
.tick { text-anchor: middle } .node { fill: #fff } .grid { fill: #e2e5ea } .fault { fill: #d98a1f } .shade { fill: #d98a1f; opacity: .1 }
.median { fill: #1f6fb2 } .slowest { fill: #b5d2ec } .failed { fill: #c9342a }
"""


def safe(text: str) -> str:
    return escape(plain(text))


class Chart:
    """Draws from the top down."""

    def __init__(self, timeline: Timeline, events: list[Event], began: float) -> None:
        self.timeline = timeline
        self.spans = [(event, event.began - began, event.ended - began if event.ended else timeline.seconds) for event in events]
        self.parts: list[str] = []
        self.y = 0.0

    def x(self, at: float) -> float:
        return LEFT + (WIDTH - LEFT - RIGHT) * min(at / self.timeline.seconds, 1)

    def text(self, style: str, x: float, y: float, text: str) -> None:
        self.parts.append(f'<text class="{style}" x="{x:.1f}" y="{y:.1f}">{safe(text)}</text>')

    def bar(self, style: str, span: tuple[float, float], y: float, height: float, tip: str = "") -> None:
        """`style` is a class or a colour."""
        left, right = map(self.x, span)
        self.parts.append(f'<rect {"fill" if style.startswith("#") else "class"}="{style}" x="{left:.1f}" y="{y:.1f}" '
                          f'width="{max(right - left, 2):.1f}" height="{height:.1f}">' + (f"<title>{safe(tip)}</title>" if tip else "") + "</rect>")

    def heading(self, text: str) -> None:
        self.text("head", 0, self.y + 24, text)
        self.y += 34

    def row(self, label: str) -> float:
        self.text("label", LEFT - 10, self.y + 13, label if len(label) <= LABEL_MAX else label[:LABEL_MAX - 1] + "…")
        self.bar("grid", (0, self.timeline.seconds), self.y + 8, 1)
        self.y += ROW
        return self.y - ROW

    def axis(self) -> None:
        step = next((s for s in (1, 2, 5, 10, 30, 60, 300, 600) if self.timeline.seconds / s <= 16), 1800)
        for at in range(0, int(self.timeline.seconds) + 1, step):
            self.text("tick", self.x(at), self.y + 10, f"{at} s")
        self.y += 14

    def faults(self) -> None:
        self.heading("Faults and steps")
        for event, began, ended in self.spans:
            self.bar("fault", (began, ended), self.row(event.name), ROW - 5, f"{event.name}, {began:.1f} to {ended:.1f} s. {event.detail}")
        self.axis()

    def leaders(self) -> None:
        self.heading("Leaders")
        nodes = sorted({term.node for terms in self.timeline.leaders.values() for term in terms})
        for workload, terms in self.timeline.leaders.items():
            y = self.row(TITLES[workload])
            for term in terms:
                self.bar(NODE_COLOURS[nodes.index(term.node) % len(NODE_COLOURS)], (term.began, term.ended), y, ROW - 5,
                         f"{term.node}, {term.began:.1f} to {term.ended:.1f} s")
                if self.x(term.ended) - self.x(term.began) > 8 * len(term.node) + 4:
                    self.text("node", self.x(term.began) + 4, y + 13, term.node)

    def level(self, latency: float) -> float:
        low, high = min(DECADES), max(DECADES)
        return self.y + PLOT * (high - min(math.log10(max(latency, 10.0**low)), high)) / (high - low)

    def latency(self, workload: str, slots: list[Slot]) -> None:
        self.heading(f"Latency: {TITLES[workload]}")
        for _, began, ended in self.spans:
            self.bar("shade", (began, ended), self.y, PLOT)
        for power, label in DECADES.items():
            self.bar("grid", (0, self.timeline.seconds), self.level(10.0**power), 1)
            self.text("scale", LEFT - 10, self.level(10.0**power) + 4, label)
        self.text("scale", LEFT - 10, self.y + PLOT + 21, "failed")
        for slot in slots:
            span = (slot.at, slot.at + self.timeline.slot_seconds)
            if slot.median is not None and slot.slowest is not None:
                tip = f"{slot.at:.1f} s: {slot.served:,} served, median {seconds(slot.median)}, slowest {seconds(slot.slowest)}"
                self.bar("slowest", span, self.level(slot.slowest), self.level(slot.median) - self.level(slot.slowest), tip)
                self.bar("median", span, self.level(slot.median) - 1, 2.5, tip)
            if slot.failed:
                height = max(2, 16 * slot.failed / (slot.failed + slot.served))
                self.bar("failed", span, self.y + PLOT + 22 - height, height, f"{slot.failed:,} of {slot.failed + slot.served:,} failed")
        self.y += PLOT + 26
        self.axis()


def page(title: str, result: Result, failed: list[str], text: str) -> str:
    chart = Chart(result.timeline, [outcome.event for outcome in result.verdict.outcomes if outcome.event], result.verdict.began)
    chart.faults()
    if any(result.timeline.leaders.values()):
        chart.leaders()
    for workload, slots in result.timeline.latency.items():
        chart.latency(workload, slots)
    verdict = "".join(f'<p class="bad">Failed: {safe(failure.splitlines()[0])}</p>' for failure in failed)
    return f"""<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>{safe(title)}</title>
<style>{STYLE}</style>
<h1>{safe(title)}</h1>
{verdict or '<p class="good">All expectations hold.</p>'}
<svg viewBox="0 0 {WIDTH} {chart.y:.0f}" role="img" aria-label="Faults, leaders and latency over time">{"".join(chart.parts)}</svg>
<p>Requests stand at the time they were sent. Dark blue is their median latency, light blue reaches to the slowest, and red is the share that failed.</p>
<pre>{safe(text)}</pre>
</html>
"""

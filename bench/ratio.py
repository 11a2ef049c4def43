"""The ratio of two servers, as all tools print it. Both run in each round, so a round's ratio cancels the machine's drift."""

import statistics
from collections.abc import Iterable


def round_ratios(rounds: Iterable[tuple[float, float]], more_is_better: bool) -> list[float]:
    """Returns how many times better the first figure of each round is. A round that lacks a positive figure has no ratio."""
    return [a / b if more_is_better else b / a for a, b in rounds if a > 0 and b > 0]


def ratio_text(ratios: list[float]) -> str:
    """Returns the median of the rounds' ratios, with their range."""
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})" if ratios else "-"

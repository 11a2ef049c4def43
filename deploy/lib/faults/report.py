"""What a run showed, as text for people and as JSON for programs."""

import json
from collections import Counter
from dataclasses import asdict
from typing import Any

from .expectations import Loss, Outcome, Verdict
from .jetstream.trial import Tally
from .run import Result
from .scenario import Expect, Scenario
from .service import Outage
from .text import Problem, count, plain, seconds

PATHS_SHOWN = 6
CONTRADICTIONS_SHOWN = 100


def check(scenario: Scenario, result: Result) -> list[str]:
    """The expectations that failed, each with what was seen."""
    verdict, expect = result.verdict, scenario.expect
    every: Counter[str] = Counter()
    for outcome in verdict.outcomes:
        every.update({path: loss.lost for path, loss in outcome.losses.items()})
    seen = [("duplicates", verdict.duplicates, expect.duplicates),
            ("out_of_order", verdict.out_of_order, expect.out_of_order),
            ("lost_without_fault", {p: x.lost for p, x in verdict.outcomes[-1].losses.items()}, expect.lost_without_fault),
            ("lost", every, expect.lost)]
    failed = [f"{name} = {limit}: there were {sum(paths.values()):,}, most on {named(max(paths, key=lambda p: paths[p]))}"
              for name, paths, limit in seen if limit is not None and sum(paths.values()) > limit]
    if expect.recovery_within is not None:
        limit = expect.recovery_within
        failed += [f"recovery_within = {seconds(limit)}: after {o.event.name} it took {recovery(o)}"
                   for o in verdict.outcomes if o.event and (o.recovery > limit or not o.recovered)]
    if expect.full_service_within is not None:
        failed += [f"full_service_within = {seconds(expect.full_service_within)}: {outage_text(outage, verdict.began)}"
                   for outage in result.outages if outage.seconds > expect.full_service_within]
    return failed + check_jetstream(expect, list(result.tallies.values())) + result.failures


def check_jetstream(expect: Expect, tallies: list[Tally]) -> list[str]:
    counts = [("lost_pubacks", expect.lost_pubacks, sum(len(t.lost) for t in tallies)),
              ("repeated_after_ack", expect.repeated_after_ack, sum(len(t.came_again) for t in tallies)),
              ("redeliveries", expect.redeliveries, sum(t.redeliveries for t in tallies)),
              ("failed_requests", expect.failed_requests, sum(t.requests - t.served for t in tallies))]
    failed = [f"{name} = {limit}: there were {seen:,}" for name, limit, seen in counts if limit is not None and seen > limit]
    for t in tallies:
        contradictions = [found for found in t.contradictions if not (expect.stale_gets and found in t.stale)]
        if expect.linearizable and contradictions:
            failed.append(f"linearizable: {t.title} has {count(len(contradictions), 'contradiction')}, such as: {contradictions[0]}")
        if expect.in_order and t.overtaken:
            failed.append(f"in_order: {t.title} has stored {count(len(t.overtaken), 'message')} out of order, such as: {t.overtaken[0]}")
        if expect.replicas_agree and t.differences:
            failed.append(f"replicas_agree: {'; '.join(t.differences)}")
        if expect.served_within is not None and t.gap > expect.served_within:
            failed.append(f"served_within = {seconds(expect.served_within)}: {t.title} served nothing for {seconds(t.gap)}")
        failed += [f"{t.title}: {cause}" for cause in t.unread]
    return failed


def named(path: str) -> str:
    """For people, who would take "stream" for JetStream. The JSON keeps that word."""
    return "core" + path.removeprefix("stream") if path.startswith("stream ") else path


def recovery(outcome: Outcome) -> str:
    return seconds(outcome.recovery) if outcome.recovered else "longer than the run"


def outage_text(outage: Outage, began: float) -> str:
    return f"{seconds(outage.seconds)} after {outage.change} at {outage.at - began:.1f} s (last: {named(outage.calls)})"


def ranges(loss: Loss) -> str:
    text = ", ".join(str(a) if a == b else f"{a}-{b}" for a, b in loss.ranges[:4])
    return text + (" ..." if len(loss.ranges) > 4 else "")


def text(scenario: Scenario, result: Result, failed: list[str]) -> str:
    verdict = result.verdict
    lines = [f"{count(verdict.sent, 'message')} in {scenario.seconds:g} s; {verdict.lost:,} lost, "
             f"{sum(verdict.duplicates.values()):,} duplicates, {sum(verdict.out_of_order.values()):,} out of order"] if verdict.sent else []
    for outcome in verdict.outcomes:
        event = outcome.event
        if event is None:
            if not outcome.losses:
                continue
            lines.append(f"\nwithout a fault: {outcome.lost:,} lost")
        else:
            length = f" for {seconds(event.ended - event.began)}" if event.ended else ""
            if not outcome.recovered:
                after = "some paths do not work again until the end"
            elif outcome.recovery:
                after = f"messages pass again after {seconds(outcome.recovery)}"
            else:
                after = "no loss after it" if event.ended else "the others go on"
            what = f"{event.began - verdict.began:.1f} s  {event.name}{length}"
            lines.append(f"\n{what}: {outcome.lost:,} lost, {after}" if verdict.sent else what)
            lines += [f"       {event.detail}"] if event.detail else []
        lines += losses(outcome)
    if scenario.expect.full_service_within is not None:
        lines += ["", "clients of healthy nodes had full service" + ("" if result.outages else " throughout")]
        lines += [f"       {outage_text(outage, verdict.began)}" for outage in result.outages]
    lines += ["", *map(str, result.tallies.values()), ""] if result.tallies else [""]
    lines += [f"FAILED  {failure}" for failure in failed] or ["all expectations hold"]
    return plain("\n".join(lines))


def upgrade_text(verdict: Verdict) -> str:
    """Each step of an upgrade, and what its clients noticed."""
    lines = [f"{count(verdict.sent, 'core message')} meanwhile, {verdict.lost:,} lost; longest gap {seconds(verdict.gap.seconds)}"
             + (f" ({named(verdict.gap.path)})" if verdict.gap.path else "")]
    for outcome in verdict.outcomes:
        if outcome.lost:
            lines.append(f"  {outcome.event.name if outcome.event else 'between the steps'}: {outcome.lost:,} lost, "
                         f"{outcome.away:,} of them while a client went to another node")
            if outcome.away < outcome.lost:
                lines += losses(outcome)
    return plain("\n".join(lines))


def losses(outcome: Outcome) -> list[str]:
    found = sorted(outcome.losses.values(), key=lambda loss: -loss.lost)
    lines = []
    for loss in found[:PATHS_SHOWN]:
        parts = [f"{loss.lost:,} lost (numbers {ranges(loss)})"] if loss.lost else []
        parts += [f"{loss.late:,} more than a second late"] if loss.late else []
        lines.append(f"       {named(loss.path)}: {', '.join(parts)}")
    if len(found) > PATHS_SHOWN:
        lines.append(f"       and {len(found) - PATHS_SHOWN} more paths; --out has all")
    return lines


def to_json(scenario: Scenario, result: Result, failed: list[str]) -> dict[str, Any]:
    verdict: Verdict = result.verdict

    def outcome(o: Outcome) -> dict[str, Any]:
        event = o.event
        return {"fault": event.name if event else None, "detail": event.detail if event else "",
                "at": round(event.began - verdict.began, 3) if event else None,
                "seconds": round(event.ended - event.began, 3) if event and event.ended else None,
                "lost": o.lost, "recovery_seconds": round(o.recovery, 3) if o.recovered else None,
                "paths": [{"path": p.path, "lost": p.lost, "while_reconnecting": p.away, "late": p.late, "ranges": p.ranges}
                          for p in o.losses.values()]}

    stored = {workload: tally_json(tally) for workload, tally in result.tallies.items()}
    return {"ok": not failed, "failed": failed, "seconds": scenario.seconds, "messages": verdict.sent, "lost": verdict.lost,
            "duplicates": verdict.duplicates, "out_of_order": verdict.out_of_order,
            "longest_gap": {"seconds": round(verdict.gap.seconds, 3), "path": verdict.gap.path},
            "faults": [outcome(o) for o in verdict.outcomes[:-1]], "without_fault": outcome(verdict.outcomes[-1]), **stored,
            "full_service": [{"after": o.change, "at": round(o.at - verdict.began, 3), "seconds": round(o.seconds, 3), "last": o.calls}
                             for o in result.outages],
            "timeline": asdict(result.timeline)}


def tally_json(tally: Tally) -> dict[str, Any]:
    return {"messages": tally.requests, "pubacks": tally.served, "lost_pubacks": len(tally.lost), "failed": tally.failed,
            "longest_gap_seconds": round(tally.gap, 3), "replicas_read": tally.replicas, "differences": tally.differences,
            "redeliveries": tally.redeliveries, "repeated_after_ack": len(tally.came_again), "stored_out_of_order": len(tally.overtaken),
            "contradictions": tally.contradictions[:CONTRADICTIONS_SHOWN]}


def write(path: str, report: dict[str, Any] | str) -> None:
    try:
        with open(path, "w", encoding="utf-8", errors="replace") as f:
            f.write(report if isinstance(report, str) else json.dumps(report, indent=1) + "\n")
    except OSError as e:
        raise Problem(f"the report cannot be written to {path}: {e.strerror}") from None

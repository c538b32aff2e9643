"""Formats failure details and the summary of a run."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby

from harness.spans import Span

from .checks.history import max_downtime_error
from .log import Interpretation, LogEntry
from .rounds import MonitorComparison, Round

STATE_LABELS = {"up": "ok", "degraded": "slow", "down": "failed"}


def describe_failure(test_round: Round, comparison: MonitorComparison) -> Iterator[str]:
    """Yields the full context of a failure. Times are seconds after the start of the round."""
    truth = comparison.truth
    observations = comparison.observations
    origin = test_round.span.start
    plan = test_round.plan
    log = truth.log
    yield (
        f"\nWRONG: {comparison.plan.settings.name}, seed {plan.seed}, "
        f"round {plan.number} ({plan.event})"
    )
    yield from (f"  {check}: {problem}" for check, problem in comparison.problems)
    yield f"  events (0 is the Unix time {origin:.3f}; the tolerance is {truth.tolerance:.1f} s):"

    faults = [
        LogEntry(fault.span, f"fault {fault.kind} {' '.join(fault.regions or ())}")
        for fault in log.faults
    ]
    for entry in sorted(
        [*faults, *log.entries, *test_round.log.entries], key=lambda entry: entry.span.start
    ):
        yield f"    {entry.span.describe(origin)}: {entry.text}"

    yield "  what the target saw:"
    for region in sorted({request.region for request in log.requests}):
        requests = [request for request in log.requests if request.region == region]
        runs = [list(run) for _, run in groupby(requests, lambda request: request.state)]
        texts = (
            f"{len(run)} {STATE_LABELS[run[0].state]} {Span(run[0].at, run[-1].at).describe(origin)}"
            for run in runs
        )
        yield f"    {region}: {', '.join(texts)}"

    if truth.is_job:
        yield f"    accepted reports: {' '.join(f'{call.end - origin:.1f}' for call in log.pings)}"
    for interpretation, track in zip(Interpretation, truth.history):
        segments_text = ", ".join(
            f"{state} {span.describe(origin)}" for span, state in track.segments(test_round.span)
        )
        yield f"  truth, {interpretation.value} reading: {segments_text}"

    yield from (f"  history {section.describe(origin)}" for section in observations.history)
    if observations.report:
        yield f"  report {observations.report.describe(origin)}"
    if observations.emailed_report:
        yield f"  mailed report {observations.emailed_report.describe(origin)}"

    for incident in observations.incidents:
        yield f"  incident {incident.describe(origin)}"
        yield from (f"    {event}" for event in observations.timelines.get(incident.id, ()))
    yield from (
        f"  notification {notification.describe(origin)}"
        for notification in observations.notifications
    )
    if view := observations.page:
        yield f"  status page at {view.page.at - origin:.1f}: {view.page.headline!r}, {view.part}"


def summary_categories(test_round: Round, comparison: MonitorComparison) -> Iterator[str]:
    """Yields a summary category for each of the monitor's outages and events."""
    yield from (
        f"monitor: {scheduled_event.event}" for scheduled_event in comparison.plan.scheduled_events
    )
    for fault in comparison.truth.log.faults:
        yield f"outage: {fault.kind}"
        yield f"installation: {test_round.plan.event}"
        for downtime in test_round.log.downtimes:
            starts_in_downtime = downtime.contains(fault.span.start)
            ends_in_downtime = downtime.contains(fault.span.end)
            if starts_in_downtime and ends_in_downtime:
                yield "absence: outage lies in it"
            elif starts_in_downtime:
                yield "absence: outage begins in it"
            elif ends_in_downtime:
                yield "absence: outage ends in it"
    if not comparison.plan.faults:
        yield "outage: none, a punctual job"


def summarise_rounds(rounds: Sequence[Round]) -> Iterator[str]:
    """Yields a Markdown table of results by category, followed by totals."""
    comparisons = [
        (test_round, comparison)
        for test_round in rounds
        for comparison in test_round.comparisons.values()
    ]
    totals = Counter(category for pair in comparisons for category in summary_categories(*pair))
    failures = Counter(
        category
        for test_round, comparison in comparisons
        if comparison.problems
        for category in summary_categories(test_round, comparison)
    )
    yield "\n| event | drawn | on a monitor with a wrong answer |\n|---|---|---|"
    yield from (
        f"| {category} | {count} | {failures[category]} |"
        for category, count in sorted(totals.items())
    )

    outages = [outage for _, comparison in comparisons for outage in comparison.truth.outages]
    error = max(
        (
            max_downtime_error(comparison.truth, comparison.observations)
            for _, comparison in comparisons
        ),
        default=0.0,
    )
    yield f"\n{len(comparisons)} monitors in {len(rounds)} rounds were down {len(outages)} times."
    yield (
        f"{sum(outage.has_clear_bounds for outage in outages)} of these outages have one "
        "clear beginning and end."
    )
    yield f"The largest error of a down time is {error:.2f} intervals."

    failures_by_check = Counter(
        check
        for _, comparison in comparisons
        for check in {check for check, _ in comparison.problems}
    )
    yield from (
        f"The check {check!r} fails for {count} monitors."
        for check, count in sorted(failures_by_check.items())
    )

"""Describes failures, and sums up a run."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby

from harness.spans import Span

from .checks.history import largest_error
from .log import Note, Reading
from .rounds import Finding, Round

LETTERS = {"up": "ok", "degraded": "slow", "down": "failed"}


def failure(played: Round, finding: Finding) -> Iterator[str]:
    """Everything that led to a failure. Times are seconds after the start of the round."""
    truth, answers, origin = finding.truth, finding.answers, played.span.start
    plan, log = played.plan, truth.log
    yield f"\nWRONG: {finding.plan.settings.name}, seed {plan.seed}, round {plan.number} ({plan.event})"
    yield from (f"  {check}: {problem}" for check, problem in finding.problems)
    yield f"  events (0 is the Unix time {origin:.3f}; the tolerance is {truth.tolerance:.1f} s):"
    faults = [
        Note(one.span, f"fault {one.kind} {' '.join(one.regions or ())}") for one in log.faults
    ]
    for note in sorted([*faults, *log.notes, *played.log.notes], key=lambda note: note.span.start):
        yield f"    {note.span.text(origin)}: {note.text}"
    yield "  what the target saw:"
    for region in sorted({request.region for request in log.requests}):
        requests = [one for one in log.requests if one.region == region]
        runs = [list(run) for _, run in groupby(requests, lambda request: request.answer)]
        texts = (
            f"{len(run)} {LETTERS[run[0].answer]} {Span(run[0].at, run[-1].at).text(origin)}"
            for run in runs
        )
        yield f"    {region}: {', '.join(texts)}"
    if truth.is_job:
        yield f"    accepted reports: {' '.join(f'{call.end - origin:.1f}' for call in log.reports)}"
    for reading, track in zip(Reading, truth.history):
        pieces = ", ".join(
            f"{state} {span.text(origin)}" for span, state in track.pieces(played.span)
        )
        yield f"  truth, {reading.value} reading: {pieces}"
    yield from (f"  history {section.text(origin)}" for section in answers.history)
    if answers.report:
        yield f"  report {answers.report.text(origin)}"
    if answers.mailed:
        yield f"  mailed report {answers.mailed.text(origin)}"
    for incident in answers.incidents:
        yield f"  incident {incident.text(origin)}"
        yield from (f"    {event}" for event in answers.timelines.get(incident.id, ()))
    yield from (
        f"  notification {notification.text(origin)}" for notification in answers.notifications
    )
    if view := answers.page:
        yield f"  status page at {view.page.at - origin:.1f}: {view.page.headline!r}, {view.part}"


def topics(played: Round, finding: Finding) -> Iterator[str]:
    """The rows of the summary that a monitor counts for: one for each of its outages and events."""
    yield from (f"monitor: {cue.event}" for cue in finding.plan.cues)
    for fault in finding.truth.log.faults:
        yield f"outage: {fault.kind}"
        yield f"installation: {played.plan.event}"
        for absence in played.log.absences:
            begins, ends = absence.contains(fault.span.start), absence.contains(fault.span.end)
            if begins or ends:
                yield f"absence: outage {'lies' if begins and ends else 'begins' if begins else 'ends'} in it"
    if not finding.plan.faults:
        yield "outage: none, a punctual job"


def summary(rounds: Sequence[Round]) -> Iterator[str]:
    """A table in Markdown, ready for docs/."""
    findings = [(played, finding) for played in rounds for finding in played.findings.values()]
    drawn = Counter(topic for pair in findings for topic in topics(*pair))
    wrong = Counter(
        topic for played, one in findings if one.problems for topic in topics(played, one)
    )
    yield "\n| event | drawn | on a monitor with a wrong answer |\n|---|---|---|"
    yield from (f"| {topic} | {count} | {wrong[topic]} |" for topic, count in sorted(drawn.items()))
    outages = [outage for _, one in findings for outage in one.truth.outages]
    error = max((largest_error(one.truth, one.answers) for _, one in findings), default=0.0)
    yield f"\n{len(findings)} monitors in {len(rounds)} rounds were down {len(outages)} times."
    yield f"{sum(one.is_distinct for one in outages)} of these outages have one clear beginning and end."
    yield f"The largest error of a down time is {error:.2f} intervals."
    failed = Counter(check for _, one in findings for check in {check for check, _ in one.problems})
    yield from (
        f"The check {check!r} fails for {count} monitors."
        for check, count in sorted(failed.items())
    )

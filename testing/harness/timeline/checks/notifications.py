"""Checks what the webhook received."""

import re
from collections.abc import Iterator

from harness.answers import Answers, Incident
from harness.limits import GROUP_WAIT
from harness.spans import Span, time_in

from ..limits import MIN_NOTIFIED_OUTAGE, SAME_FIGURE
from ..truth import DELIVERY, Outage, Truth
from .incidents import incidents_of

OPENED, RESOLVED = "incident.opened", "incident.resolved"
# Releases up to 0.4.0 use the second wording.
BELOW_QUORUM = re.compile(
    "too few regions were still failing|fell below its quorum before the notification was due"
)
# The type and `opening_included` of each notification of an incident, without `incident.widened`.
SEQUENCES = ([(OPENED, False), (RESOLVED, False)], [(RESOLVED, True)])


def each_outage_is_notified_once(truth: Truth, answers: Answers) -> Iterator[str]:
    for outage in truth.outages:
        found = incidents_of(outage, answers)
        if outage.is_distinct and len(found) == 1:
            for problem in problems_of(truth, outage, found[0], answers):
                yield f"the outage from {outage.span.text(truth.span.start)} {problem}"


def problems_of(
    truth: Truth, outage: Outage, incident: Incident, answers: Answers
) -> Iterator[str]:
    received = answers.notifications
    own = [
        one for one in received if one.incident == incident.id and one.type in (OPENED, RESOLVED)
    ]
    of_group = [one for one in received if incident.group and one.group == incident.group]
    # The incident stays open until every region has seen enough good checks.
    suppressed = truth.suppressed_during(
        Span(outage.span.start, outage.span.end + truth.tolerance + DELIVERY)
    )
    absences = [
        one
        for one in truth.installation.absences
        if one.overlap(outage.span.widened(GROUP_WAIT + DELIVERY))
    ]
    if suppressed == {True}:
        if own:
            yield "is notified, although it was suppressed"
    elif not own and not of_group:
        if (
            outage.is_certain
            and suppressed == {False}
            and not is_dropped(truth, outage, answers.timelines.get(incident.id, []))
        ):
            yield "is not notified"
    elif of_group or any(one.group for one in own):
        # The times in the notifications of a group are those of all its members.
        is_due = suppressed == {False} and incident.group not in answers.open_groups
        if is_due and not any(one.type == RESOLVED for one in [*own, *of_group]):
            yield "is in a group whose end is not notified"
    elif [(one.type, one.opening_included) for one in own] not in SEQUENCES:
        yield f"has the notifications {', '.join(one.type for one in own)}"
    else:
        end = own[-1]
        # A pause ends an incident at once. If results are still on their way, its notification knows no recovery.
        is_cut_short = absences and re.search(
            "was (paused|disabled|deleted) (after|while)", end.summary
        )
        if outage.length.error(end.span.length) > truth.tolerance and not is_cut_short:
            yield f"is notified as {end.span.length:.1f} s instead of {outage.length}"
        if (
            end.opening_included
            and is_found_late(truth, outage)
            and not re.search(r"\blate\b", end.summary)
        ):
            yield "is notified late, but the summary does not say so"


def is_dropped(truth: Truth, outage: Outage, timeline: list[str]) -> bool:
    """Nobody is notified of a brief overlap of failing regions that is over before the group wait ends."""
    is_short = (
        outage.length.least < max(truth.interval, MIN_NOTIFIED_OUTAGE) + SAME_FIGURE + truth.stalled
    )
    return (
        is_short
        and not is_found_late(truth, outage)
        and any(BELOW_QUORUM.search(event) for event in timeline)
    )


def is_found_late(truth: Truth, outage: Outage) -> bool:
    """Whether it lies wholly in an absence, and was long over when the control plane returned."""
    gap = max(one.settings.longest_gap for one in truth.log.revisions)
    return any(
        Span(one.start + 1, one.end - gap).covers(outage.span)
        for one in truth.installation.absences
    )


def no_notification_is_invented(truth: Truth, answers: Answers) -> Iterator[str]:
    for notification in answers.notifications:
        near = notification.span.widened(truth.tolerance)
        if notification.group or notification.verdict == "unknown":
            continue
        within = Span(max(near.start, truth.span.start), min(near.end, notification.arrived_at))
        if not any(
            time_in(state, truth.verdicts, within).most > 0 for state in ("down", "degraded")
        ):
            yield f"nothing was wrong for the notification {notification.text(truth.span.start)}"


def all_clear_follows_a_good_check(truth: Truth, answers: Answers) -> Iterator[str]:
    for one in answers.notifications:
        if (
            one.is_all_clear
            and not one.group
            and not truth.log.was_good(Span(one.span.start, one.arrived_at))
        ):
            yield f"no good check came before the all-clear {one.text(truth.span.start)}"

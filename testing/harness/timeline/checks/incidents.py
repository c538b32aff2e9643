"""Checks the incidents with the verdict `down`."""

from collections.abc import Iterator

from harness.answers import Answers, Incident
from harness.spans import time_in

from ..limits import SAME_FIGURE
from ..truth import DELIVERY, Outage, Truth


def incidents_of(outage: Outage, answers: Answers) -> list[Incident]:
    return [
        one
        for one in answers.incidents
        if one.verdict == "down" and one.span.overlap(outage.span) > 0
    ]


def closing_delay(truth: Truth, incident: Incident) -> float:
    """Older programs have only `resolved_at`, which waits for `recover_after` good checks in every region."""
    streak = max(one.settings.recover_after for one in truth.log.revisions) * truth.interval
    return 0.0 if incident.has_recovered_at else streak + DELIVERY


def each_outage_has_its_incident(truth: Truth, answers: Answers) -> Iterator[str]:
    for outage in truth.outages:
        found, name = (
            incidents_of(outage, answers),
            f"the outage from {outage.span.text(truth.span.start)}",
        )
        if not found and outage.is_certain:
            yield f"{name} has no incident"
        if not found or not outage.is_distinct:
            continue
        if len(found) > 1:
            yield f"{name} has {len(found)} incidents"
        elif not found[0].is_resolved:
            yield f"the incident of {name} is still open"
        elif outage.length.error(found[0].span.length) > max(
            truth.tolerance, closing_delay(truth, found[0])
        ):
            yield f"the incident of {name} lasts {found[0].span.length:.1f} s instead of {outage.length}"


def no_incident_is_invented(truth: Truth, answers: Answers) -> Iterator[str]:
    for incident in answers.incidents:
        near = incident.span.widened(truth.tolerance)
        if incident.verdict == "down" and not any(
            near.overlap(outage.span) for outage in truth.outages
        ):
            yield f"the monitor was not down during the incident from {incident.span.text(truth.span.start)}"


def length_equals_history(truth: Truth, answers: Answers) -> Iterator[str]:
    for section in answers.history:
        outages = [
            one for one in truth.outages if one.span.widened(truth.interval).overlap(section.span)
        ]
        found = [incidents_of(outage, answers) for outage in outages]
        is_comparable = all(
            outage.is_distinct
            and section.span.covers(outage.span.widened(truth.interval))
            and time_in("maintenance", truth.history, outage.span.widened(truth.tolerance)).most
            == 0
            and [one.is_resolved for one in incidents] == [True]
            for outage, incidents in zip(outages, found)
        )
        if outages and is_comparable:
            length, down = sum(one.span.length for [one] in found), section.seconds["down"]
            if abs(length - down) > SAME_FIGURE + sum(closing_delay(truth, one) for [one] in found):
                yield f"{section.span.text(truth.span.start)} has {down:.2f} s down, and incidents of {length:.2f} s"

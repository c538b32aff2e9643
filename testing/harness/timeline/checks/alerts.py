"""Checks the alerts that PagerDuty, Opsgenie and Alertmanager hold for the monitor's team."""

from collections.abc import Iterator, Sequence
from math import inf

from harness.alerting import ALERTMANAGER_POLL, SERVICES, Alert
from harness.answers import Answers

from ..truth import DELIVERY, Truth
from .incidents import incidents_of
from .notifications import OPENED, RESOLVED


def problems(truth: Truth, answers: Answers, alerts: Sequence[Alert]) -> Iterator[str]:
    """`alerts` are those of the monitor's team. Whether a notification was due, the webhook's checks decide."""
    for outage in truth.outages:
        for incident in incidents_of(outage, answers):
            own = [
                one
                for one in answers.notifications
                if one.incident == incident.id and not one.group
            ]
            opened_at = min((one.arrived_at for one in own if one.type == OPENED), default=inf)
            ended_at = min((one.arrived_at for one in own if one.type == RESOLVED), default=inf)
            # A shorter alert may end before it is delivered or seen.
            if opened_at == inf or ended_at - opened_at < DELIVERY + 2 * ALERTMANAGER_POLL:
                continue
            for service in SERVICES:
                held = [
                    one for one in alerts if (one.service, one.incident) == (service, incident.id)
                ]
                if not any(
                    one.is_critical and one.closed_at > outage.span.end - truth.tolerance
                    for one in held
                ):
                    yield f"{service} held no critical alert for the outage from {outage.span.text(truth.span.start)}"
    over = {
        one.id
        for one in answers.incidents
        if one.is_resolved and one.group not in answers.open_groups
    }
    for alert in alerts:
        if alert.incident in over and alert.closed_at == inf:
            yield f"{alert.service} still holds an alert for the resolved incident {alert.incident}"

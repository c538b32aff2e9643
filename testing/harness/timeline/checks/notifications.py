"""Checks that the webhook received the expected notifications for each outage."""

import re
from collections.abc import Iterator

from harness.limits import GROUP_WAIT_SECONDS
from harness.responses import Incident, Observations
from harness.spans import Span, time_in_state

from ..limits import CONSISTENCY_TOLERANCE_SECONDS, MIN_NOTIFIED_OUTAGE_SECONDS
from ..truth import RESULT_DELIVERY_SECONDS, GroundTruth, Outage
from .incidents import matching_incidents

INCIDENT_OPENED = "incident.opened"
INCIDENT_RESOLVED = "incident.resolved"
# The control plane drops a pending alert if too few regions are still failing. This pattern matches
# the timeline entry that says so.
BELOW_QUORUM_MESSAGE = re.compile("too few regions were still failing")
# An incident's notifications must follow one of these sequences. Each notification is written as
# (type, `opening_included`). The comparison ignores `incident.widened` notifications.
VALID_NOTIFICATION_SEQUENCES = (
    [(INCIDENT_OPENED, False), (INCIDENT_RESOLVED, False)],
    [(INCIDENT_RESOLVED, True)],
)


def check_each_outage_notified_once(
    truth: GroundTruth, observations: Observations
) -> Iterator[str]:
    for outage in truth.outages:
        incidents = matching_incidents(outage, observations)
        if outage.has_clear_bounds and len(incidents) == 1:
            for problem in check_outage_notifications(truth, outage, incidents[0], observations):
                yield f"the outage from {outage.span.describe(truth.span.start)} {problem}"


def check_outage_notifications(
    truth: GroundTruth, outage: Outage, incident: Incident, observations: Observations
) -> Iterator[str]:
    notifications = observations.notifications
    incident_notifications = [
        notification
        for notification in notifications
        if notification.incident == incident.id
        and notification.type in (INCIDENT_OPENED, INCIDENT_RESOLVED)
    ]
    group_notifications = [
        notification
        for notification in notifications
        if incident.group and notification.group == incident.group
    ]
    # Look for silences and maintenance slightly beyond the end of the outage. The incident stays
    # open until enough checks have passed in every region.
    suppression_states = truth.suppression_states_during(
        Span(outage.span.start, outage.span.end + truth.tolerance + RESULT_DELIVERY_SECONDS)
    )
    downtimes = [
        downtime
        for downtime in truth.installation.downtimes
        if downtime.overlap(outage.span.widened(GROUP_WAIT_SECONDS + RESULT_DELIVERY_SECONDS))
    ]

    if suppression_states == {True}:
        if incident_notifications:
            yield "is notified, although it was suppressed"
    elif not incident_notifications and not group_notifications:
        if (
            outage.requires_incident
            and suppression_states == {False}
            and not was_alert_dropped(truth, outage, observations.timelines.get(incident.id, []))
        ):
            yield "is not notified"
    elif group_notifications or any(notification.group for notification in incident_notifications):
        # The times in a group notification describe the whole group, not this monitor. Don't
        # compare those times. Only check that a recovery notification was sent.
        is_recovery_due = (
            suppression_states == {False} and incident.group not in observations.open_groups
        )
        if is_recovery_due and not any(
            notification.type == INCIDENT_RESOLVED
            for notification in [*incident_notifications, *group_notifications]
        ):
            yield "is in a group that sent no recovery notification"
    elif [
        (notification.type, notification.opening_included)
        for notification in incident_notifications
    ] not in VALID_NOTIFICATION_SEQUENCES:
        yield (
            f"has the notifications {', '.join(notification.type for notification in incident_notifications)}"
        )
    else:
        recovery = incident_notifications[-1]
        # Pausing a monitor closes its incident immediately. After control plane downtime, some
        # results may not have arrived by then. The notification can't show the real recovery time
        # in that case.
        is_cut_short = downtimes and re.search(
            "was (paused|disabled|deleted) (after|while)", recovery.summary
        )
        if outage.length.error(recovery.span.length) > truth.tolerance and not is_cut_short:
            yield f"is notified as {recovery.span.length:.1f} s instead of {outage.length}"
        if (
            recovery.opening_included
            and was_detected_late(truth, outage)
            and not re.search(r"\blate\b", recovery.summary)
        ):
            yield "is notified late, but the summary does not say so"


def was_alert_dropped(truth: GroundTruth, outage: Outage, timeline: list[str]) -> bool:
    """Returns whether the control plane rightly dropped the alert for a very short outage.

    Alerts wait briefly to be grouped. An alert is dropped if its outage ends during that wait.
    """
    is_short = (
        outage.length.lower
        < max(truth.interval, MIN_NOTIFIED_OUTAGE_SECONDS)
        + CONSISTENCY_TOLERANCE_SECONDS
        + truth.stalled_seconds
    )
    return (
        is_short
        and not was_detected_late(truth, outage)
        and any(BELOW_QUORUM_MESSAGE.search(event) for event in timeline)
    )


def was_detected_late(truth: GroundTruth, outage: Outage) -> bool:
    """Returns whether the outage started and ended while the control plane was down."""
    max_stale_after = max(
        revision.settings.effective_stale_after for revision in truth.log.revisions
    )
    return any(
        Span(downtime.start + 1, downtime.end - max_stale_after).covers(outage.span)
        for downtime in truth.installation.downtimes
    )


def check_no_spurious_notification(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    for notification in observations.notifications:
        span_with_tolerance = notification.span.widened(truth.tolerance)
        if notification.group or notification.verdict == "unknown":
            continue
        search_span = Span(
            max(span_with_tolerance.start, truth.span.start),
            min(span_with_tolerance.end, notification.arrived_at),
        )
        if not any(
            time_in_state(state, truth.verdicts, search_span).upper > 0
            for state in ("down", "degraded")
        ):
            yield f"no outage explains the notification {notification.describe(truth.span.start)}"


def check_no_premature_recovery(truth: GroundTruth, observations: Observations) -> Iterator[str]:
    for notification in observations.notifications:
        if (
            notification.is_recovery
            and not notification.group
            and not truth.log.had_success(Span(notification.span.start, notification.arrived_at))
        ):
            yield f"no check passed before the recovery notification {notification.describe(truth.span.start)}"

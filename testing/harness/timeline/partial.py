"""Tests for partial outages, in which only some of the requests to a target fail."""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

from harness.clock import format_timestamp, sleep
from harness.installation import Installation
from harness.responses import Notification
from harness.spans import Span

from .limits import POLL_INTERVAL_SECONDS
from .log import Fault, InstallationLog, MonitorSettings
from .monitor import Monitor

# These rates are high enough that HyperVerge reliably detects the outage before it ends.
FAILURE_RATES = (1 / 3, 0.5, 0.8)
FAULT_SECONDS = 50.0
# Requests fail at random, so HyperVerge can't tell exactly when the fault starts or ends. The test
# ignores the history within this margin of either end.
FAULT_BOUNDARY_MARGIN_SECONDS = 12.0
# The target and the control plane may count slightly different numbers of checks. A check at the
# very start or end of the period may be counted by only one of them. With three regions and two
# ends, the counts can differ by six.
CHECK_COUNT_TOLERANCE = 6


@dataclass(frozen=True)
class PartialOutage:
    monitor: Monitor
    fault: Fault


def create_monitor(installation: Installation, name: str) -> Monitor:
    return Monitor(installation, MonitorSettings(name, interval=1, timeout=1))


def start_outage(monitor: Monitor, rng: Random, start: float) -> PartialOutage:
    fault = Fault(
        "partial",
        Span(start, start + FAULT_SECONDS),
        "down",
        failure_rate=rng.choice(FAILURE_RATES),
    )
    monitor.log.faults = [fault]
    return PartialOutage(monitor, fault)


def verify_and_retire(outage: PartialOutage, log: InstallationLog, seconds: float) -> list[str]:
    """Waits up to `seconds` for correct results, and then pauses the monitor.

    Returns any problems.
    """
    deadline = time.monotonic() + seconds
    while (problems := find_problems(outage, log)) and time.monotonic() < deadline:
        sleep(POLL_INTERVAL_SECONDS)
    outage.monitor.retire()
    return [
        f"{outage.monitor.original_name}, {outage.fault.failure_rate:.0%} failing: {problem}"
        for problem in problems
    ]


def find_problems(outage: PartialOutage, log: InstallationLog) -> list[str]:
    monitor = outage.monitor
    span = outage.fault.span
    problems = []
    # Skip these assertions if an agent was stopped or revoked. The remaining checks may be too few
    # to reveal a partial outage.
    if not log.agent_stops and not log.revocations:
        inner_span = span.widened(-FAULT_BOUNDARY_MARGIN_SECONDS)
        if up_seconds := monitor.api.history(monitor.id, inner_span).seconds["up"]:
            problems.append(f"history has {up_seconds:.1f} s up")
        problems += check_failure_counts(monitor, inner_span)

    if not log.agent_stops and not log.revocations and not log.downtimes:
        received_notifications = list(monitor.installation.notifications.values())
        problems += check_notifications(
            monitor_notifications(monitor.id, monitor.original_name, received_notifications), span
        )
    return problems


def monitor_notifications(
    monitor_id: str, name: str, received_notifications: Sequence[Notification]
) -> list[tuple[float, str]]:
    """Returns (arrival time, type) for each notification about the monitor.

    A monitor may first appear in an update about a group. That update counts as `incident.opened`.
    """
    matches = []
    seen_incidents: set[str] = set()
    for notification in sorted(
        received_notifications, key=lambda notification: notification.arrived_at
    ):
        if notification.monitor == monitor_id or name in notification.members:
            has_joined_group = (
                notification.group
                and notification.type == "incident.widened"
                and notification.incident not in seen_incidents
            )
            matches.append(
                (
                    notification.arrived_at,
                    "incident.opened" if has_joined_group else notification.type,
                )
            )
            seen_incidents.add(notification.incident)
    return matches


def check_failure_counts(monitor: Monitor, span: Span) -> list[str]:
    query = f"history?monitor={monitor.id}&from={format_timestamp(span.start)}&to={format_timestamp(span.end)}"
    checks = monitor.api.call("GET", query)["items"][0].get("checks")
    if checks is None:
        return ["the history has no share of good checks"]
    failed_count = sum(
        request.state == "down" for request in monitor.log.requests if span.contains(request.at)
    )
    # History may show fewer failures than the target saw. The target also counts confirmation
    # checks, and history doesn't.
    is_correct = (
        0 < checks["failed"] <= failed_count + CHECK_COUNT_TOLERANCE
        and abs(checks["total"] - 3 * span.length) <= span.length
    )
    return (
        []
        if is_correct
        else [f"history has the checks {checks}, and the target failed {failed_count}"]
    )


def check_notifications(notifications: Sequence[tuple[float, str]], span: Span) -> list[str]:
    types_during_outage = [kind for at, kind in notifications if at < span.end]
    if (
        not 1 <= types_during_outage.count("incident.opened") <= 2
        or "incident.resolved" in types_during_outage
    ):
        return [f"the notifications during the fault are {types_during_outage}"]
    return (
        []
        if max(notifications)[1] == "incident.resolved"
        else ["no recovery notification was sent"]
    )

"""Targets that fail a share of their requests during a round. Promise 12 says what must follow."""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

from harness.answers import Notification
from harness.clock import sleep, to_text
from harness.installation import Installation
from harness.spans import Span

from .limits import SETTLE_POLL
from .log import Fault, InstallationLog, Settings
from .monitor import Monitor

# Shares that are surely a rate within the time of the fault.
SHARES = (1 / 3, 0.5, 0.8)
SECONDS = 50.0
# The first and the last failure may be this far from the ends of the fault.
MARGIN = 12.0
# A check near the end of a range may count on either side, in each region.
EDGE_CHECKS = 6


@dataclass(frozen=True)
class PartialOutage:
    monitor: Monitor
    fault: Fault


def create(installation: Installation, name: str) -> Monitor:
    return Monitor(installation, Settings(name, interval=1, timeout=1))


def begin(monitor: Monitor, random: Random, start: float) -> PartialOutage:
    fault = Fault("partial", Span(start, start + SECONDS), "down", share=random.choice(SHARES))
    monitor.log.faults = [fault]
    return PartialOutage(monitor, fault)


def settle(outage: PartialOutage, log: InstallationLog, seconds: float) -> list[str]:
    """Asks until the answers are right or the time is over. Then it retires the monitor."""
    deadline = time.monotonic() + seconds
    while (found := problems(outage, log)) and time.monotonic() < deadline:
        sleep(SETTLE_POLL)
    outage.monitor.retire()
    return [
        f"{outage.monitor.first_name}, {outage.fault.share:.0%} failing: {one}" for one in found
    ]


def problems(outage: PartialOutage, log: InstallationLog) -> list[str]:
    monitor, span = outage.monitor, outage.fault.span
    found = []
    # Without checks nothing is known, and a few seconds of them cannot show a rate.
    if not log.agent_stops and not log.revocations:
        inner = span.widened(-MARGIN)
        if up := monitor.api.history(monitor.id, inner).seconds["up"]:
            found.append(f"history has {up:.1f} s up")
        found += share_problems(monitor, inner)
    if not log.agent_stops and not log.revocations and not log.absences:
        received = list(monitor.installation.notifications.values())
        found += notification_problems(
            notifications_of(monitor.id, monitor.first_name, received), span
        )
    return found


def notifications_of(
    monitor_id: str, name: str, received: Sequence[Notification]
) -> list[tuple[float, str]]:
    """The time and type of each message about the monitor. The update that adds it to a group counts as an opening."""
    found = []
    alerts: set[str] = set()
    for one in sorted(received, key=lambda notification: notification.arrived_at):
        if one.monitor == monitor_id or name in one.members:
            has_joined = one.group and one.type == "incident.widened" and one.incident not in alerts
            found.append((one.arrived_at, "incident.opened" if has_joined else one.type))
            alerts.add(one.incident)
    return found


def share_problems(monitor: Monitor, span: Span) -> list[str]:
    query = f"history?monitor={monitor.id}&from={to_text(span.start)}&to={to_text(span.end)}"
    checks = monitor.api.call("GET", query)["items"][0].get("checks")
    if checks is None:
        return ["the history has no share of good checks"]
    failed = sum(one.answer == "down" for one in monitor.log.requests if span.contains(one.at))
    # The target also saw confirmation checks, which history leaves out.
    is_right = (
        0 < checks["failed"] <= failed + EDGE_CHECKS
        and abs(checks["total"] - 3 * span.length) <= span.length
    )
    return [] if is_right else [f"history has the checks {checks}, and the target failed {failed}"]


def notification_problems(notifications: Sequence[tuple[float, str]], span: Span) -> list[str]:
    during = [kind for at, kind in notifications if at < span.end]
    if not 1 <= during.count("incident.opened") <= 2 or "incident.resolved" in during:
        return [f"the notifications during the fault are {during}"]
    return [] if max(notifications)[1] == "incident.resolved" else ["its end is not notified"]

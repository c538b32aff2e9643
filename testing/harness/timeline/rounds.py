"""Runs one round of simulated outages, then polls the API until it reports the expected results."""

import functools
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from math import inf

from harness.alerting import AlertReceivers
from harness.clock import sleep, sleep_until, wait_for
from harness.installation import Installation
from harness.limits import START_TIMEOUT
from harness.responses import (
    History,
    Incident,
    Observations,
    StatusPage,
    StatusPageObservation,
    UptimeReportRow,
)
from harness.spans import Span

from . import checks, installation_events, mailed_report, monitor_events, partial
from .checks import alerts
from .controller import InstallationController
from .limits import POLL_INTERVAL_SECONDS
from .monitor import WARM_UP_CHECK_COUNT, Monitor
from .plan import MonitorPlan, RoundPlan
from .truth import GroundTruth

# Time reserved before the round starts, for preparing events such as maintenance windows.
SETUP_SECONDS_PER_MONITOR = 0.05


@dataclass(frozen=True)
class MonitorComparison:
    """The expected and reported results for one monitor."""

    plan: MonitorPlan
    truth: GroundTruth
    observations: Observations
    # Pairs of check name and problem description.
    problems: list[tuple[str, str]]


class Round:
    def __init__(
        self, installation: Installation, alert_receivers: AlertReceivers, plan: RoundPlan
    ) -> None:
        self.installation = installation
        self.api = installation.api
        self.plan = plan
        self.alerting = alert_receivers
        self.controller = InstallationController(installation, plan.pace)
        self.log = self.controller.log
        self.prefix = f"r{plan.number}"
        self.monitors: dict[Monitor, MonitorPlan] = {}
        self.page_names: dict[Monitor, str] = {}
        self.page_ids: list[str] = []
        self.span = Span(inf, inf)
        self.email_requested = False
        self.comparisons: dict[Monitor, MonitorComparison] = {}
        self.final_history: dict[Monitor, list[History]] = {}
        self.partial_outage: partial.PartialOutage | None = None
        self.partial_outage_problems: list[str] = []

    def run(self) -> None:
        self.create_monitors([plan for plan in self.plan.monitors if not plan.settings.is_job])
        partial_outage_monitor = partial.create_monitor(self.installation, f"{self.prefix}-partial")
        warm_up_timeout = START_TIMEOUT + WARM_UP_CHECK_COUNT * self.plan.pace.interval
        wait_for(
            "the first checks",
            lambda: all(monitor.is_warmed_up() for monitor in self.monitors),
            warm_up_timeout,
        )

        # Create heartbeat monitors last. Otherwise, they could miss their first ping deadline
        # before the round even starts.
        self.create_monitors([plan for plan in self.plan.monitors if plan.settings.is_job])
        self.publish_pages()
        start = time.time() + SETUP_SECONDS_PER_MONITOR * len(self.monitors)
        self.partial_outage = partial.start_outage(
            partial_outage_monitor, self.plan.rng("partial"), start
        )
        actions = self.prepare(start)
        with ThreadPoolExecutor(len(actions)) as pool:
            for future in [pool.submit(run_at, at, action) for at, action in actions]:
                future.result()

        logs = [monitor.log for monitor in self.monitors]
        cooldown = self.plan.pace.cooldown
        fault_ends = [
            fault.span.end + cooldown
            for log in logs
            for fault in log.faults
            if fault.span.end < inf
        ]
        window_ends = [suppression.span.end for log in logs for suppression in log.suppressions]
        self.span = Span(start, max([time.time() + cooldown / 2, *fault_ends, *window_ends]))
        sleep_until(self.span.end)
        mailed_report.enqueue(self.installation, self.prefix, self.span)
        self.email_requested = True

    def create_monitors(self, plans: Sequence[MonitorPlan]) -> None:
        plan_by_monitor = {Monitor(self.installation, plan.settings): plan for plan in plans}
        self.monitors.update(plan_by_monitor)
        for monitor in plan_by_monitor:
            objective = {
                "name": monitor.original_name,
                "title": monitor.id,
                "monitors": [monitor.original_name],
            }
            self.api.create("objectives", {**objective, "target": 99.9, "alerts": False})

    def publish_pages(self) -> None:
        """Publishes status pages that cover all monitors.

        Deleting a monitor changes the headline of its status page. Monitors that the round will
        delete therefore go on a second page. That page also shows one healthy monitor.
        """
        healthy_monitor = next(
            monitor for monitor, plan in self.monitors.items() if not plan.faults
        )
        for monitor, plan in self.monitors.items():
            on_second_page = monitor is healthy_monitor or any(
                monitor_events.ALL_EVENTS[scheduled_event.event].deletes_monitor
                for scheduled_event in plan.scheduled_events
            )
            self.page_names[monitor] = (
                f"round-{self.plan.number}{'-deleted' if on_second_page else ''}"
            )

        for name in sorted(set(self.page_names.values())):
            members = [
                monitor.original_name for monitor, page in self.page_names.items() if page == name
            ]
            groups = [
                {
                    "name": "All",
                    "parts": [{"name": member, "monitors": [member]} for member in members],
                }
            ]
            body = {"name": name, "title": name, "published": True, "groups": groups}
            self.page_ids.append(self.api.create("status-pages", body))

    def prepare(self, start: float) -> list[tuple[float, Callable[[], None]]]:
        """Schedules the faults and starts the heartbeat pings.

        Returns (time, action) pairs to run.
        """
        installation_event = functools.partial(
            installation_events.EVENTS[self.plan.event],
            self.controller,
            self.plan.rng("installation"),
        )
        actions: list[tuple[float, Callable[[], None]]] = [
            (start + self.plan.event_at, installation_event)
        ]
        for monitor, plan in self.monitors.items():
            monitor.log.faults = [
                replace(fault, span=fault.span.shifted(start)) for fault in plan.faults
            ]
            if plan.settings.is_job:
                monitor.start_heartbeat_pings(plan.first_ping_interval)

        for monitor, plan in self.monitors.items():
            for scheduled_event in plan.scheduled_events:
                event = monitor_events.ALL_EVENTS[scheduled_event.event]
                rng = self.plan.rng(f"{monitor.original_name} {scheduled_event.event}")
                context = monitor_events.EventContext(
                    monitor, scheduled_event.outage.shifted(start), rng, self.plan.pace
                )
                event.prepare(context)
                actions.append((start + scheduled_event.at, functools.partial(event.run, context)))
        return actions

    def verify_and_retire(self, seconds: float) -> None:
        """Waits up to `seconds` for HyperVerge to report correct results.

        Then pauses the monitors.
        """
        self.poll_until_correct(list(self.monitors), seconds)
        if self.partial_outage:
            sleep_until(self.partial_outage.fault.span.end)
            self.partial_outage_problems = partial.verify_and_retire(
                self.partial_outage, self.log, seconds
            )
        for page in self.page_ids:
            self.api.call("DELETE", f"status-pages/{page}")
        self.page_names = {}
        for monitor in self.monitors:
            monitor.retire()

    def recheck(self, seconds: float) -> None:
        """Verifies a finished round again.

        Its results must still be correct, and its history unchanged.
        """
        passing_monitors = [
            monitor for monitor, comparison in self.comparisons.items() if not comparison.problems
        ]
        self.poll_until_correct(passing_monitors, seconds)
        for monitor in passing_monitors:
            comparison = self.comparisons[monitor]
            if comparison.problems:
                comparison.problems.append(
                    ("past", "the answers were right before the monitor was retired")
                )

            earlier_history = self.final_history.setdefault(
                monitor, comparison.observations.history
            )
            if earlier_history != comparison.observations.history:
                description = "; ".join(
                    section.describe(self.span.start) for section in earlier_history
                )
                comparison.problems.append(("past", f"history was {description}"))

    def poll_until_correct(self, monitors: list[Monitor], seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while monitors:
            self.installation.require_alive()
            incidents = self.api.incidents(self.span)
            pages = {name: self.api.page(name) for name in set(self.page_names.values())}
            report = self.api.report([monitor.settings.name for monitor in monitors], self.span)
            states = {
                objective["title"]: objective["state"]
                for objective in self.api.items("objectives")
                if objective["state"]
            }
            emailed_report = (
                mailed_report.read_rows(self.installation, self.prefix, self.span) or {}
            )
            for monitor in monitors:
                page = pages.get(self.page_names.get(monitor, ""))
                objective = states[monitor.id]["budget"]["status"] if monitor.id in states else None
                report_data = (
                    report.get(monitor.id),
                    objective,
                    emailed_report.get(monitor.target),
                )
                self.comparisons[monitor] = self.compare(monitor, incidents, page, report_data)
            monitors = [monitor for monitor in monitors if self.comparisons[monitor].problems]
            if not monitors or time.monotonic() > deadline:
                return
            sleep(POLL_INTERVAL_SECONDS)

    def compare(
        self,
        monitor: Monitor,
        all_incidents: Sequence[Incident],
        page: StatusPage | None,
        report_data: tuple[UptimeReportRow | None, str | None, History | None],
    ) -> MonitorComparison:
        truth = GroundTruth(
            monitor.log, self.log, self.span, self.installation.servers.stalls, time.time()
        )
        monitor_exists = not monitor.log.deleted
        history = [
            self.api.history(monitor.id, section) for section in truth.sections() if monitor_exists
        ]
        incidents = [incident for incident in all_incidents if incident.monitor == monitor.id]
        groups = {incident.group for incident in incidents if incident.group}
        open_groups = groups & {
            incident.group for incident in all_incidents if not incident.is_resolved
        }

        received_notifications = list(self.installation.notifications.values())
        notifications = [
            notification
            for notification in received_notifications
            if notification.monitor == monitor.id or notification.group in groups
        ]
        notified_incident_ids = {notification.incident for notification in notifications}
        timelines = {
            incident.id: self.api.timeline(incident.id)
            for incident in incidents
            if incident.verdict == "down" and incident.id not in notified_incident_ids
        }

        view = None
        if page is not None:
            lifetime = Span(monitor.log.revisions[0].api_call.start - 1, page.at)
            view = StatusPageObservation(
                page,
                page.parts[monitor.original_name],
                self.api.history(monitor.id, lifetime) if monitor_exists else None,
            )

        observations = Observations(
            history, incidents, notifications, open_groups, timelines, view, *report_data
        )
        team_alerts = [alert for alert in list(self.alerting.alerts) if alert.team == monitor.team]
        problems = [
            ("alert", problem) for problem in alerts.find_problems(truth, observations, team_alerts)
        ]
        if self.email_requested and not observations.emailed_report:
            problems.append(("mailed report", "no mailed report has the monitor"))

        return MonitorComparison(
            self.monitors[monitor],
            truth,
            observations,
            checks.find_problems(truth, observations) + problems,
        )


def run_at(at: float, action: Callable[[], None]) -> None:
    sleep_until(at)
    action()

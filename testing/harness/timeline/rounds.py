"""Plays a round on an installation, and asks the product about it until the answers are right."""

import functools
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from math import inf

from harness.alerting import Alerting
from harness.answers import Answers, History, Incident, Page, PageView, ReportedMonitor
from harness.clock import sleep, sleep_until, wait_for
from harness.installation import Installation
from harness.limits import START_DEADLINE
from harness.spans import Span

from . import checks, installation_events, mailed_report, monitor_events, partial
from .checks import alerts
from .draw import MonitorPlan, RoundPlan
from .limits import SETTLE_POLL
from .monitor import WARM_UP_CHECKS, Monitor
from .stage import Stage
from .truth import Truth

# The time for each monitor to prepare its events, such as windows, before the round begins.
PREPARATION = 0.05


@dataclass(frozen=True)
class Finding:
    """The comparison for one monitor."""

    plan: MonitorPlan
    truth: Truth
    answers: Answers
    # The name of a check, and what it found.
    problems: list[tuple[str, str]]


class Round:
    def __init__(self, installation: Installation, alerting: Alerting, plan: RoundPlan) -> None:
        self.installation, self.api, self.plan = installation, installation.api, plan
        self.alerting, self.stage = alerting, Stage(installation, plan.pace)
        self.log, self.prefix = self.stage.log, f"r{plan.number}"
        self.monitors: dict[Monitor, MonitorPlan] = {}
        self.page_names: dict[Monitor, str] = {}
        self.page_ids: list[str] = []
        self.span = Span(inf, inf)
        self.is_mailed = False
        self.findings: dict[Monitor, Finding] = {}
        self.final_history: dict[Monitor, list[History]] = {}
        self.partial: partial.PartialOutage | None = None
        self.partial_problems: list[str] = []

    def play(self) -> None:
        self.create([one for one in self.plan.monitors if not one.settings.is_job])
        partly_failing = partial.create(self.installation, f"{self.prefix}-partial")
        warm_up = START_DEADLINE + WARM_UP_CHECKS * self.plan.pace.interval
        wait_for("the first checks", lambda: all(one.is_warm() for one in self.monitors), warm_up)
        # Jobs come last, so that the round covers the time before their first deadline.
        self.create([one for one in self.plan.monitors if one.settings.is_job])
        self.publish_pages()
        start = time.time() + PREPARATION * len(self.monitors)
        self.partial = partial.begin(partly_failing, self.plan.random("partial"), start)
        actions = self.prepare(start)
        with ThreadPoolExecutor(len(actions)) as threads:
            for running in [threads.submit(run_at, at, action) for at, action in actions]:
                running.result()
        logs = [monitor.log for monitor in self.monitors]
        quiet_end = self.plan.pace.quiet_end
        fault_ends = [
            one.span.end + quiet_end for log in logs for one in log.faults if one.span.end < inf
        ]
        window_ends = [one.span.end for log in logs for one in log.suppressions]
        self.span = Span(start, max([time.time() + quiet_end / 2, *fault_ends, *window_ends]))
        sleep_until(self.span.end)
        mailed_report.request(self.installation, self.prefix, self.span)
        self.is_mailed = True

    def create(self, plans: Sequence[MonitorPlan]) -> None:
        created = {Monitor(self.installation, plan.settings): plan for plan in plans}
        self.monitors.update(created)
        for monitor in created:
            objective = {
                "name": monitor.first_name,
                "title": monitor.id,
                "monitors": [monitor.first_name],
            }
            self.api.create("objectives", {**objective, "target": 99.9, "alerts": False})

    def publish_pages(self) -> None:
        """Monitors that will be deleted change the headline, so they share a second page with one healthy job."""
        healthy = next(monitor for monitor, plan in self.monitors.items() if not plan.faults)
        for monitor, plan in self.monitors.items():
            is_apart = monitor is healthy or any(
                monitor_events.ALL_EVENTS[cue.event].ends_monitor for cue in plan.cues
            )
            self.page_names[monitor] = f"round-{self.plan.number}{'-deleted' if is_apart else ''}"
        for name in sorted(set(self.page_names.values())):
            members = [
                monitor.first_name for monitor, page in self.page_names.items() if page == name
            ]
            groups = [
                {"name": "All", "parts": [{"name": one, "monitors": [one]} for one in members]}
            ]
            body = {"name": name, "title": name, "published": True, "groups": groups}
            self.page_ids.append(self.api.create("status-pages", body))

    def prepare(self, start: float) -> list[tuple[float, Callable[[], None]]]:
        """Sets the faults of targets and jobs, and returns the events with their times."""
        play = functools.partial(
            installation_events.EVENTS[self.plan.event],
            self.stage,
            self.plan.random("installation"),
        )
        actions: list[tuple[float, Callable[[], None]]] = [(start + self.plan.event_at, play)]
        for monitor, plan in self.monitors.items():
            monitor.log.faults = [
                replace(fault, span=fault.span.shifted(start)) for fault in plan.faults
            ]
            if plan.settings.is_job:
                monitor.start_job(plan.first_wait)
        for monitor, plan in self.monitors.items():
            for cue in plan.cues:
                event = monitor_events.ALL_EVENTS[cue.event]
                random = self.plan.random(f"{monitor.first_name} {cue.event}")
                scene = monitor_events.Scene(
                    monitor, cue.outage.shifted(start), random, self.plan.pace
                )
                event.prepare(scene)
                actions.append((start + cue.at, functools.partial(event.play, scene)))
        return actions

    def settle(self, seconds: float) -> None:
        """Asks until all answers are right or the time is over. Then it retires the monitors."""
        self.compare_until_right(list(self.monitors), seconds)
        if self.partial:
            sleep_until(self.partial.fault.span.end)
            self.partial_problems = partial.settle(self.partial, self.log, seconds)
        for page in self.page_ids:
            self.api.call("DELETE", f"status-pages/{page}")
        self.page_names = {}
        for monitor in self.monitors:
            monitor.retire()

    def compare_again(self, seconds: float) -> None:
        """What was right must stay right. From the second call on, history must not change at all."""
        right = [monitor for monitor, finding in self.findings.items() if not finding.problems]
        self.compare_until_right(right, seconds)
        for monitor in right:
            finding = self.findings[monitor]
            if finding.problems:
                finding.problems.append(
                    ("past", "the answers were right before the monitor was retired")
                )
            earlier = self.final_history.setdefault(monitor, finding.answers.history)
            if earlier != finding.answers.history:
                finding.problems.append(
                    (
                        "past",
                        f"history was {'; '.join(one.text(self.span.start) for one in earlier)}",
                    )
                )

    def compare_until_right(self, monitors: list[Monitor], seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while monitors:
            self.installation.require_alive()
            incidents = self.api.incidents(self.span)
            pages = {name: self.api.page(name) for name in set(self.page_names.values())}
            report = self.api.report([monitor.settings.name for monitor in monitors], self.span)
            states = {
                one["title"]: one["state"] for one in self.api.items("objectives") if one["state"]
            }
            mailed = mailed_report.received(self.installation, self.prefix, self.span) or {}
            for monitor in monitors:
                page = pages.get(self.page_names.get(monitor, ""))
                objective = states[monitor.id]["budget"]["status"] if monitor.id in states else None
                reported = (report.get(monitor.id), objective, mailed.get(monitor.target))
                self.findings[monitor] = self.compare(monitor, incidents, page, reported)
            monitors = [monitor for monitor in monitors if self.findings[monitor].problems]
            if not monitors or time.monotonic() > deadline:
                return
            sleep(SETTLE_POLL)

    def compare(
        self,
        monitor: Monitor,
        all_incidents: Sequence[Incident],
        page: Page | None,
        reported: tuple[ReportedMonitor | None, str | None, History | None],
    ) -> Finding:
        truth = Truth(
            monitor.log, self.log, self.span, self.installation.servers.stalls, time.time()
        )
        exists = not monitor.log.deleted
        history = [self.api.history(monitor.id, section) for section in truth.sections() if exists]
        incidents = [one for one in all_incidents if one.monitor == monitor.id]
        groups = {one.group for one in incidents if one.group}
        open_groups = groups & {one.group for one in all_incidents if not one.is_resolved}
        received = list(self.installation.notifications.values())
        notifications = [
            one for one in received if one.monitor == monitor.id or one.group in groups
        ]
        notified = {one.incident for one in notifications}
        timelines = {
            one.id: self.api.timeline(one.id)
            for one in incidents
            if one.verdict == "down" and one.id not in notified
        }
        view = None
        if page is not None:
            lifetime = Span(monitor.log.revisions[0].call.start - 1, page.at)
            view = PageView(
                page,
                page.parts[monitor.first_name],
                self.api.history(monitor.id, lifetime) if exists else None,
            )
        answers = Answers(
            history, incidents, notifications, open_groups, timelines, view, *reported
        )
        of_team = [one for one in list(self.alerting.alerts) if one.team == monitor.team]
        problems = [("alert", problem) for problem in alerts.problems(truth, answers, of_team)]
        if self.is_mailed and not answers.mailed:
            problems.append(("mailed report", "no mailed report has the monitor"))
        return Finding(
            self.monitors[monitor], truth, answers, checks.problems(truth, answers) + problems
        )


def run_at(at: float, action: Callable[[], None]) -> None:
    sleep_until(at)
    action()

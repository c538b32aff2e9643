"""Checks the generator itself: what it refuses, and that all places report the events of its checks."""

from dataclasses import replace

from harness.api import Api
from harness.benchmarks.past import DAY, Checks, MonitorPlan, Plan, generate
from harness.clock import Broken, from_text
from harness.installation import Installation
from harness.spans import Span

# Times in the API have milliseconds.
SAME_TIME = 0.01


def require_refusal(installation: Installation, plan: Plan, words: str) -> None:
    try:
        generate(installation, plan)
    except Broken as refusal:
        assert words in str(refusal), f"the refusal lacks `{words}`: {refusal}"
    else:
        raise AssertionError(f"generate-past did not refuse with `{words}`")


def refuse_unlabelled_monitor(installation: Installation, plan: Plan) -> None:
    """The refusal must also leave the monitors before it without results."""
    target = f"http://{installation.webhook}/"
    monitor = installation.api.create("monitors", {"name": "real", "target": target})
    monitors = [*plan.monitors, replace(plan.monitors[0], name="real")]
    require_refusal(
        installation, replace(plan, monitors=monitors), "monitor real: it must have the label"
    )
    installation.api.call("DELETE", f"monitors/{monitor}")


def check_outage(api: Api, monitor: MonitorPlan, checks: Checks) -> None:
    """An outage lasts while most regions fail. Each fails from its first failed check until its next good one."""
    starts, ends = [], []
    for region in monitor.regions:
        series = checks[monitor.name, region]
        failed = [place for place, check in enumerate(series) if not check.is_good]
        starts.append(series[failed[0]].at)
        ends.append(series[failed[-1] + 1].at)
    quorum = len(starts) // 2 + 1
    outage = Span(sorted(starts)[quorum - 1], sorted(ends)[-quorum])
    monitor_id, around = api.call("GET", f"monitors/{monitor.name}")["id"], outage.widened(DAY / 4)
    [incident] = [one for one in api.incidents(around) if one.monitor == monitor_id]
    assert (
        incident.is_resolved and incident.verdict == "down" and "generated" in incident.summary
    ), incident
    assert outage.widened(SAME_TIME).covers(incident.span), f"{incident} is not {outage}"
    assert incident.span.widened(SAME_TIME).covers(outage), f"{incident} is not {outage}"
    seconds = api.history(monitor_id, around).seconds
    assert abs(seconds["down"] - outage.length) < 1, f"{seconds} for {outage}"
    assert abs(seconds["up"] + seconds["down"] - around.length) < 1, f"{seconds} for {around}"


def check_slowdown(api: Api, monitor: MonitorPlan, checks: Checks) -> None:
    assert monitor.slowdown is not None
    region, slow_ms = monitor.slowdown.region, sum(monitor.slowdown.phases) / 2
    series = checks[monitor.name, region]
    slow = [place for place, check in enumerate(series) if check.ms > slow_ms]
    [item] = api.items("region-comparison", monitor=monitor.name)
    [(shown_region, shown)] = [
        (cell["region"], one) for cell in item["regions"] for one in cell["slowdowns"]
    ]
    assert (shown_region, shown["phase"]) == (region, "tls"), shown
    assert abs(from_text(shown["started_at"]) - series[slow[0]].at) < SAME_TIME, shown
    assert abs(from_text(shown["ended_at"]) - series[slow[-1] + 1].at) < SAME_TIME, shown


def check_events(api: Api, plan: Plan, checks: Checks) -> None:
    for monitor in plan.monitors:
        if monitor.outage:
            check_outage(api, monitor, checks)
        if monitor.slowdown:
            check_slowdown(api, monitor, checks)

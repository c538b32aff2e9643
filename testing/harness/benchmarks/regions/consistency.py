"""Consistency checks for generated history.

The generator must not touch real data. The API must report the events that were generated.
"""

from dataclasses import replace

from harness.api import Api
from harness.benchmarks.generated_history import (
    DAY,
    ChecksBySeries,
    HistoryPlan,
    MonitorPlan,
    generate_history,
)
from harness.clock import HarnessError, parse_timestamp
from harness.installation import Installation
from harness.spans import Span

# The API rounds timestamps to milliseconds.
TIME_TOLERANCE_SECONDS = 0.01


def assert_generation_rejected(
    installation: Installation, plan: HistoryPlan, expected_error: str
) -> None:
    try:
        generate_history(installation, plan)
    except HarnessError as error:
        assert expected_error in str(error), f"the refusal lacks `{expected_error}`: {error}"
    else:
        raise AssertionError(f"generate-past did not refuse with `{expected_error}`")


def check_unlabelled_monitor_rejected(installation: Installation, plan: HistoryPlan) -> None:
    """Checks that history generation fails if a monitor lacks the `past: generated` label.

    The unlabelled monitor comes last in the plan. Even so, the generator must write no results for
    the monitors before it.
    """
    target = f"http://{installation.webhook}/"
    monitor = installation.api.create("monitors", {"name": "real", "target": target})
    monitors = [*plan.monitors, replace(plan.monitors[0], name="real")]
    assert_generation_rejected(
        installation, replace(plan, monitors=monitors), "monitor real: it must have the label"
    )
    installation.api.call("DELETE", f"monitors/{monitor}")


def check_outage(api: Api, monitor: MonitorPlan, checks: ChecksBySeries) -> None:
    """Checks the start and end of a generated outage, in both the incident and the history.

    The outage is the period in which most regions were failing.
    """
    start_times = []
    end_times = []
    for region in monitor.regions:
        series = checks[monitor.name, region]
        failed_indexes = [index for index, check in enumerate(series) if not check.succeeded]
        start_times.append(series[failed_indexes[0]].at)
        end_times.append(series[failed_indexes[-1] + 1].at)

    quorum = len(start_times) // 2 + 1
    outage = Span(sorted(start_times)[quorum - 1], sorted(end_times)[-quorum])
    monitor_id = api.call("GET", f"monitors/{monitor.name}")["id"]
    query_span = outage.widened(DAY / 4)
    [incident] = [
        incident for incident in api.incidents(query_span) if incident.monitor == monitor_id
    ]
    assert (
        incident.is_resolved and incident.verdict == "down" and "generated" in incident.summary
    ), incident
    assert outage.widened(TIME_TOLERANCE_SECONDS).covers(incident.span), (
        f"{incident} is not {outage}"
    )
    assert incident.span.widened(TIME_TOLERANCE_SECONDS).covers(outage), (
        f"{incident} is not {outage}"
    )

    seconds = api.history(monitor_id, query_span).seconds
    assert abs(seconds["down"] - outage.length) < 1, f"{seconds} for {outage}"
    assert abs(seconds["up"] + seconds["down"] - query_span.length) < 1, (
        f"{seconds} for {query_span}"
    )


def check_slowdown(api: Api, monitor: MonitorPlan, checks: ChecksBySeries) -> None:
    assert monitor.slowdown is not None
    region = monitor.slowdown.region
    slow_threshold_ms = sum(monitor.slowdown.phases) / 2
    series = checks[monitor.name, region]
    slow_indexes = [
        index for index, check in enumerate(series) if check.duration_ms > slow_threshold_ms
    ]
    [item] = api.items("region-comparison", monitor=monitor.name)
    [(reported_region, reported_slowdown)] = [
        (cell["region"], slowdown) for cell in item["regions"] for slowdown in cell["slowdowns"]
    ]
    assert (reported_region, reported_slowdown["phase"]) == (region, "tls"), reported_slowdown
    assert (
        abs(parse_timestamp(reported_slowdown["started_at"]) - series[slow_indexes[0]].at)
        < TIME_TOLERANCE_SECONDS
    ), reported_slowdown
    recovered_at = series[slow_indexes[-1] + 1].at
    assert (
        abs(parse_timestamp(reported_slowdown["ended_at"]) - recovered_at) < TIME_TOLERANCE_SECONDS
    ), reported_slowdown


def check_outages_and_slowdowns(api: Api, plan: HistoryPlan, checks: ChecksBySeries) -> None:
    for monitor in plan.monitors:
        if monitor.outage:
            check_outage(api, monitor, checks)
        if monitor.slowdown:
            check_slowdown(api, monitor, checks)

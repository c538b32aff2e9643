"""Tests that no data is lost or duplicated when servers crash during an outage.

The test kills control plane replicas and the PostgreSQL primary while targets are failing. It then
uses `harness.timeline` to verify the history, incidents, notifications, reports and SLOs.
"""

import time
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from math import ceil
from pathlib import Path
from random import Random

from harness.alerting import AlertReceivers
from harness.clock import HarnessError, sleep, sleep_until, wait_for
from harness.limits import REGIONS, SETTLE_TIMEOUT, START_TIMEOUT
from harness.postgres_pair import PostgresPair, postgres_pair
from harness.programs import ControlPlane
from harness.spans import Span
from harness.timeline.checks.history import max_downtime_error
from harness.timeline.limits import COOLDOWN_SECONDS, MAX_PRINTED_FAILURES
from harness.timeline.log import Fault, MonitorSettings
from harness.timeline.plan import MonitorPlan, RoundPlan
from harness.timeline.report import describe_failure
from harness.timeline.rounds import Round

from . import ledger
from .database import query_int
from .large_installation import large_installation, start_replicas

SECONDS_BETWEEN_KILLS = 1.2
# The fraction of targets that start failing at each kill or failover.
FAILING_TARGET_FRACTION = 0.01
# Even the shortest outage must be long enough to trigger a notification.
OUTAGE_SECONDS_RANGE = (15.0, 25.0)
MIN_SECONDS_BETWEEN_OUTAGES = 20.0


def start_random_outages(test_round: Round, rng: Random) -> None:
    now = time.time()
    logs = [monitor.log for monitor in test_round.monitors]
    healthy_logs = [
        log
        for log in logs
        if all(fault.span.end + MIN_SECONDS_BETWEEN_OUTAGES < now for fault in log.faults)
    ]
    for log in rng.sample(
        healthy_logs, min(len(healthy_logs), ceil(FAILING_TARGET_FRACTION * len(logs)))
    ):
        log.faults.append(
            Fault("all-regions", Span(now, now + rng.uniform(*OUTAGE_SECONDS_RANGE)), "down")
        )


def inject_failures(
    test_round: Round,
    replicas: list[ControlPlane],
    pair: PostgresPair,
    kill_count: int,
    failover_count: int,
) -> None:
    installation = test_round.installation
    rng = test_round.plan.rng("events")
    start = time.time()
    event_count = kill_count + failover_count
    failover_steps = {
        int((index + 0.5) * event_count / failover_count) for index in range(failover_count)
    }
    for event in range(event_count):
        start_random_outages(test_round, rng)
        # Agents send their results once a second. Add a random delay, so that the kills hit
        # different moments within that second.
        sleep_until(start + (event + rng.random()) * SECONDS_BETWEEN_KILLS)
        started_at = time.time()
        if event in failover_steps:
            pair.fail_over()
        else:
            victim = rng.choice(replicas)
            victim.require_alive()
            victim.stop(kill=True)
            victim.start()

        wait_for(
            "all replicas", lambda: all(replica.is_ready() for replica in replicas), START_TIMEOUT
        )
        if event in failover_steps:
            print(
                "failover: all replicas are ready after "
                f"{test_round.controller.log_action(started_at, 'failover').length:.1f} s",
                flush=True,
            )

    session_count = len(list(ledger.agent_log_entries(installation, "session established")))
    acknowledged_count = ledger.acknowledged_results(installation).total()
    print(f"{kill_count} kills and {failover_count} failovers took {time.time() - start:.0f} s")
    print(
        f"until then: {session_count} sessions, {acknowledged_count} results acknowledged, "
        f"{len(installation.notifications)} notifications",
        flush=True,
    )

    fault_end_times = [
        fault.span.end for monitor in test_round.monitors for fault in monitor.log.faults
    ]
    test_round.span = Span(start, max([time.time(), *fault_end_times]) + COOLDOWN_SECONDS)
    sleep_until(test_round.span.end)


def wait_for_backlog(test_round: Round) -> None:
    """Waits until the control plane has stored all results and updated the uptime history.

    This function polls the database instead of the API. Polling every monitor through the API would
    keep this process busy, and stall the target servers that it runs.
    """
    end = int(test_round.span.end * 1000)
    backlog_sql = f"""SELECT (SELECT count(*) FROM agents WHERE complete_through < {end})
        + (SELECT count(*) FROM outdated_records WHERE from_at < {end})"""
    while (
        query_int(test_round.installation, backlog_sql)
        and time.time() < test_round.span.end + SETTLE_TIMEOUT
    ):
        sleep(1)
    print(
        f"waited {time.time() - test_round.span.end:.0f} s for the backlog and its history",
        flush=True,
    )


def compare_with_injected_outages(test_round: Round) -> Iterator[str]:
    wait_for_backlog(test_round)
    test_round.poll_until_correct(list(test_round.monitors), SETTLE_TIMEOUT)
    comparisons = test_round.comparisons.values()
    failed_comparisons = [comparison for comparison in comparisons if comparison.problems]
    for comparison in failed_comparisons[:MAX_PRINTED_FAILURES]:
        print("\n".join(describe_failure(test_round, comparison)))

    fault_count = sum(len(comparison.truth.log.faults) for comparison in comparisons)
    observed_outages = sum(
        outage.requires_incident and outage.has_clear_bounds
        for comparison in comparisons
        for outage in comparison.truth.outages
    )
    error = max(
        max_downtime_error(comparison.truth, comparison.observations) for comparison in comparisons
    )
    print(f"{fault_count} outages, {len(test_round.installation.notifications)} notifications")
    print(f"the largest error of a down time is {error:.2f} intervals", flush=True)

    # The agents must have seen the start and end of every outage. Otherwise, the comparison would
    # silently skip that outage.
    if observed_outages != fault_count:
        yield (
            f"the agents see each of the {fault_count} outages from beginning to end, "
            f"not {observed_outages}"
        )
    failures_by_check = Counter(
        check for comparison in comparisons for check in {check for check, _ in comparison.problems}
    )
    yield from (
        f"the check {check!r} holds: {count} monitors are wrong"
        for check, count in sorted(failures_by_check.items())
    )


def find_missed_goals(test_round: Round) -> list[str]:
    installation = test_round.installation
    missed_goals = list(compare_with_injected_outages(test_round))
    # A killed replica may still hold leases on notifications that it was sending. Another replica
    # can only retry those notifications after the leases expire, so wait for the retries.
    with suppress(HarnessError):
        wait_for(
            "the deliveries",
            lambda: not any(ledger.compare_deliveries(installation)),
            SETTLE_TIMEOUT,
        )
    missed_goals += ledger.compare_deliveries(installation)
    for agent in installation.agents.values():
        agent.stop(kill=False)
    return [*missed_goals, *ledger.compare_results(installation, test_round.monitors)]


def run(
    bin_dir: Path,
    monitor_count: int,
    replica_count: int,
    kill_count: int,
    failover_count: int,
    seed: int,
) -> list[str]:
    """Runs the benchmark, and returns a description of each missed goal."""
    with postgres_pair() as pair, large_installation(bin_dir, pair.url, REGIONS) as installation:
        alert_receivers = AlertReceivers(installation)
        replicas = start_replicas(installation, replica_count)
        for agent in installation.agents.values():
            ledger.enable_acknowledgement_logging(agent)
            agent.start()

        plans = [
            MonitorPlan(MonitorSettings(f"m{index}"), faults=()) for index in range(monitor_count)
        ]
        test_round = Round(
            installation,
            alert_receivers,
            RoundPlan(seed, number=0, event="failover", event_at=0, monitors=plans),
        )
        test_round.create_monitors(plans)
        wait_for(
            "the first checks",
            lambda: all(monitor.is_warmed_up() for monitor in test_round.monitors),
            START_TIMEOUT,
        )
        inject_failures(test_round, replicas, pair, kill_count, failover_count)
        return find_missed_goals(test_round)

"""Kills replicas and crashes PostgreSQL's primary while targets fail and recover. Nothing may be lost or doubled.

The run is one round of the timeline, so all its checks apply: history, incidents, notifications, reports and objectives.
"""

import time
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from math import ceil
from pathlib import Path
from random import Random

from harness.alerting import Alerting
from harness.clock import Broken, sleep, sleep_until, wait_for
from harness.limits import REGIONS, SETTLE_DEADLINE, START_DEADLINE
from harness.postgres_pair import PostgresPair, postgres_pair
from harness.programs import ControlPlane
from harness.spans import Span
from harness.timeline.checks.history import largest_error
from harness.timeline.draw import MonitorPlan, RoundPlan
from harness.timeline.limits import PRINTED_FAILURES, QUIET_END
from harness.timeline.log import Fault, Settings
from harness.timeline.report import failure
from harness.timeline.rounds import Round

from . import ledger
from .database import number
from .large import large_installation, start_replicas

SECONDS_PER_EVENT = 1.2
# At each event, this share of the targets begins to fail.
FAILING_SHARE = 0.01
# Every outage of this length must be notified.
FAULT_SECONDS = (15.0, 25.0)
BETWEEN_FAULTS = 20.0


def break_targets(played: Round, chance: Random) -> None:
    now, logs = time.time(), [monitor.log for monitor in played.monitors]
    healthy = [
        log for log in logs if all(fault.span.end + BETWEEN_FAULTS < now for fault in log.faults)
    ]
    for log in chance.sample(healthy, min(len(healthy), ceil(FAILING_SHARE * len(logs)))):
        log.faults.append(
            Fault("all-regions", Span(now, now + chance.uniform(*FAULT_SECONDS)), "down")
        )


def play(
    played: Round, running: list[ControlPlane], pair: PostgresPair, kills: int, failovers: int
) -> None:
    site, chance, start, events = (
        played.installation,
        played.plan.random("events"),
        time.time(),
        kills + failovers,
    )
    crashes = {int((place + 0.5) * events / failovers) for place in range(failovers)}
    for event in range(events):
        break_targets(played, chance)
        # Agents send once a second. The random pause lets events hit each phase of that.
        sleep_until(start + (event + chance.random()) * SECONDS_PER_EVENT)
        began = time.time()
        if event in crashes:
            pair.fail_over()
        else:
            victim = chance.choice(running)
            victim.require_alive()
            victim.stop(kill=True)
            victim.start()
        wait_for("all replicas", lambda: all(one.is_ready() for one in running), START_DEADLINE)
        if event in crashes:
            print(
                f"failover: all replicas are ready after {played.stage.note(began, 'failover').length:.1f} s",
                flush=True,
            )
    sessions, results = (
        len(list(ledger.logged(site, "session established"))),
        ledger.acknowledged(site).total(),
    )
    print(f"{kills} kills and {failovers} failovers took {time.time() - start:.0f} s")
    print(
        f"until then: {sessions} sessions, {results} results acknowledged, {len(site.notifications)} notifications",
        flush=True,
    )
    ends = [fault.span.end for monitor in played.monitors for fault in monitor.log.faults]
    played.span = Span(start, max([time.time(), *ends]) + QUIET_END)
    sleep_until(played.span.end)


def wait_for_backlog(played: Round) -> None:
    """Comparing all monitors again and again would stall the targets, which run in this process."""
    end = int(played.span.end * 1000)
    behind = f"""SELECT (SELECT count(*) FROM agents WHERE complete_through < {end})
        + (SELECT count(*) FROM outdated_records WHERE from_at < {end})"""
    while number(played.installation, behind) and time.time() < played.span.end + SETTLE_DEADLINE:
        sleep(1)
    print(
        f"waited {time.time() - played.span.end:.0f} s for the backlog and its history", flush=True
    )


def compare_with_truth(played: Round) -> Iterator[str]:
    wait_for_backlog(played)
    played.compare_until_right(list(played.monitors), SETTLE_DEADLINE)
    findings = played.findings.values()
    for finding in [one for one in findings if one.problems][:PRINTED_FAILURES]:
        print("\n".join(failure(played, finding)))
    faults = sum(len(one.truth.log.faults) for one in findings)
    clear = sum(
        outage.is_certain and outage.is_distinct for one in findings for outage in one.truth.outages
    )
    error = max(largest_error(one.truth, one.answers) for one in findings)
    print(f"{faults} outages, {len(played.installation.notifications)} notifications")
    print(f"the largest error of a down time is {error:.2f} intervals", flush=True)
    # The checks excuse an outage whose beginning or end no agent saw.
    if clear != faults:
        yield f"the agents see each of the {faults} outages from beginning to end, not {clear}"
    failed = Counter(check for one in findings for check in {check for check, _ in one.problems})
    yield from (
        f"the check {check!r} holds: {count} monitors are wrong"
        for check, count in sorted(failed.items())
    )


def judge(played: Round) -> list[str]:
    site, missed = played.installation, list(compare_with_truth(played))
    # A delivery that a killed replica had claimed waits for the end of its lease.
    with suppress(Broken):
        wait_for(
            "the deliveries", lambda: not any(ledger.compare_deliveries(site)), SETTLE_DEADLINE
        )
    missed += ledger.compare_deliveries(site)
    for agent in site.agents.values():
        agent.stop(kill=False)
    return [*missed, *ledger.compare_results(site, played.monitors)]


def run(
    programs: Path, count: int, planes: int, kills: int, failovers: int, seed: int
) -> list[str]:
    """Returns the goals that it missed."""
    with postgres_pair() as pair, large_installation(programs, pair.url, REGIONS) as site:
        alerting, running = Alerting(site), start_replicas(site, planes)
        for agent in site.agents.values():
            ledger.log_acknowledgements(agent)
            agent.start()
        plans = [MonitorPlan(Settings(f"m{place}"), faults=()) for place in range(count)]
        played = Round(
            site, alerting, RoundPlan(seed, number=0, event="failover", event_at=0, monitors=plans)
        )
        played.create(plans)
        wait_for(
            "the first checks",
            lambda: all(one.is_warm() for one in played.monitors),
            START_DEADLINE,
        )
        play(played, running, pair, kills, failovers)
        return judge(played)

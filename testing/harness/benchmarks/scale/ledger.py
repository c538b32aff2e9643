"""Finds lost or duplicate results and notifications.

It compares the database with the logs of the agents, the targets and the webhook receiver.
"""

import json
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from harness.installation import Installation
from harness.programs import Program
from harness.timeline.monitor import Monitor

from .database import query_rows

RowCounts = Counter[tuple[str, ...]]

ACKNOWLEDGED_LOG_MESSAGE = "batch acknowledged"
CHECKS_JOIN_SQL = "checks c JOIN series s ON s.id = c.series JOIN regions r ON r.id = s.region_id"
# Agents log only scheduled checks, not confirmation checks. This query selects the same checks, so
# that the database can be compared with the agent logs.
SCHEDULED_CHECKS_SQL = (
    f"SELECT s.monitor_id, r.name, c.revision, c.slot FROM {CHECKS_JOIN_SQL} "
    "WHERE c.burst_index = 0"
)
CHECK_OUTCOMES_SQL = (
    "SELECT s.monitor_id, r.name, CASE c.status WHEN 200 THEN 'up' WHEN 500 THEN 'down' END "
    f"FROM {CHECKS_JOIN_SQL}"
)
UNSENT_DELIVERIES_SQL = "SELECT id, state FROM deliveries WHERE state IN ('pending', 'dead')"
SENT_DELIVERIES_SQL = (
    "SELECT d.id FROM deliveries d JOIN channels c ON c.id = d.channel_id "
    "WHERE c.name = 'hook' AND d.state = 'delivered'"
)


def enable_acknowledgement_logging(agent: Program) -> None:
    agent.configure({"log.level": "info,hyperverge_agent::spool=debug"})


def agent_log_entries(installation: Installation, message: str) -> Iterator[tuple[str, Any]]:
    """Searches the agent logs for `message`. Yields (region, parsed log entry) for each match."""
    for region, agent in installation.agents.items():
        with agent.log.open() as lines:
            yield from (
                (region, json.loads(line))
                for line in lines
                if f'"{message}"' in line and line.endswith("\n")
            )


def acknowledged_results(installation: Installation) -> RowCounts:
    batches = (
        (region, json.loads(line["slots"]))
        for region, line in agent_log_entries(installation, ACKNOWLEDGED_LOG_MESSAGE)
    )
    return Counter(
        (monitor, region, str(revision), str(slot))
        for region, slots in batches
        for monitor, revision, slot in slots
    )


def report_violations(goal: str, violations: Collection[object]) -> Iterator[str]:
    if violations:
        yield f"{goal}: {len(violations)} exceptions, such as {next(iter(violations))}"


def compare_results(installation: Installation, monitors: Iterable[Monitor]) -> Iterator[str]:
    """Compares the stored results with the agent and target logs. Yields each missed goal.

    Call this function only after the agents have sent all their results and stopped.
    """
    acknowledged_counts = acknowledged_results(installation)
    slots = Counter(query_rows(installation, SCHEDULED_CHECKS_SQL))
    stored_outcomes = Counter(query_rows(installation, CHECK_OUTCOMES_SQL))
    target_outcomes: RowCounts = Counter(
        (monitor.id, request.region, request.state)
        for monitor in monitors
        for request in monitor.log.requests
    )
    print(f"slots: {acknowledged_counts.total()} acknowledged, {slots.total()} stored")
    print(
        f"with confirmation checks: {target_outcomes.total()} seen by the targets, "
        f"{stored_outcomes.total()} stored",
        flush=True,
    )
    yield from report_violations(
        "each agent logs acknowledged results",
        installation.agents.keys() - {slot[1] for slot in acknowledged_counts},
    )
    yield from report_violations("each acknowledged result is stored", acknowledged_counts - slots)
    yield from report_violations(
        "no result is stored twice", [slot for slot, count in slots.items() if count > 1]
    )
    yield from report_violations(
        "each answer of a target is stored", list((target_outcomes - stored_outcomes).elements())
    )
    yield from report_violations(
        "each stored result is an answer of a target",
        list((stored_outcomes - target_outcomes).elements()),
    )


def compare_deliveries(installation: Installation) -> Iterator[str]:
    yield from report_violations(
        "no notification waits or is a dead letter", query_rows(installation, UNSENT_DELIVERIES_SQL)
    )
    sent_delivery_ids = {delivery for (delivery,) in query_rows(installation, SENT_DELIVERIES_SQL)}
    yield from report_violations(
        "the receiver has each notification that counts as delivered",
        sent_delivery_ids - set(installation.notifications),
    )

"""Compares stored results and deliveries, one by one, with the logs of the agents, the targets and the receiver."""

import json
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from harness.installation import Installation
from harness.programs import Program
from harness.timeline.monitor import Monitor

from .database import rows

Tally = Counter[tuple[str, ...]]

ACKNOWLEDGED = "batch acknowledged"
CHECKS = "checks c JOIN series s ON s.id = c.series JOIN regions r ON r.id = s.region_id"
# The own check of each slot. Agents do not log confirmation checks.
SLOTS = f"SELECT s.monitor_id, r.name, c.revision, c.slot FROM {CHECKS} WHERE c.burst_index = 0"
ANSWERS = f"SELECT s.monitor_id, r.name, CASE c.status WHEN 200 THEN 'up' WHEN 500 THEN 'down' END FROM {CHECKS}"
UNSENT = "SELECT id, state FROM deliveries WHERE state IN ('pending', 'dead')"
SENT = "SELECT d.id FROM deliveries d JOIN channels c ON c.id = d.channel_id WHERE c.name = 'hook' AND d.state = 'delivered'"


def log_acknowledgements(agent: Program) -> None:
    agent.configure({"log.level": "info,hyperverge_agent::spool=debug"})


def logged(site: Installation, message: str) -> Iterator[tuple[str, Any]]:
    """The agents' log lines with this message, each with its region."""
    for region, agent in site.agents.items():
        with agent.log.open() as lines:
            yield from (
                (region, json.loads(line))
                for line in lines
                if f'"{message}"' in line and line.endswith("\n")
            )


def acknowledged(site: Installation) -> Tally:
    batches = ((region, json.loads(line["slots"])) for region, line in logged(site, ACKNOWLEDGED))
    return Counter(
        (monitor, region, str(revision), str(slot))
        for region, slots in batches
        for monitor, revision, slot in slots
    )


def missed(goal: str, exceptions: Collection[object]) -> Iterator[str]:
    if exceptions:
        yield f"{goal}: {len(exceptions)} exceptions, such as {next(iter(exceptions))}"


def compare_results(site: Installation, monitors: Iterable[Monitor]) -> Iterator[str]:
    """Yields the goals that are missed. The agents must have sent everything, and stopped."""
    promised, slots, answers = (
        acknowledged(site),
        Counter(rows(site, SLOTS)),
        Counter(rows(site, ANSWERS)),
    )
    seen: Tally = Counter(
        (monitor.id, one.region, one.answer) for monitor in monitors for one in monitor.log.requests
    )
    print(f"slots: {promised.total()} acknowledged, {slots.total()} stored")
    print(
        f"with confirmation checks: {seen.total()} seen by the targets, {answers.total()} stored",
        flush=True,
    )
    yield from missed(
        "each agent logs acknowledged results", site.agents.keys() - {slot[1] for slot in promised}
    )
    yield from missed("each acknowledged result is stored", promised - slots)
    yield from missed(
        "no result is stored twice", [slot for slot, count in slots.items() if count > 1]
    )
    yield from missed("each answer of a target is stored", list((seen - answers).elements()))
    yield from missed(
        "each stored result is an answer of a target", list((answers - seen).elements())
    )


def compare_deliveries(site: Installation) -> Iterator[str]:
    yield from missed("no notification waits or is a dead letter", rows(site, UNSENT))
    sent = {delivery for (delivery,) in rows(site, SENT)}
    yield from missed(
        "the receiver has each notification that counts as delivered",
        sent - set(site.notifications),
    )

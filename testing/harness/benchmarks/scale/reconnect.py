"""Measures how quickly many agents reconnect after a control plane outage.

Each agent has a result backlog to upload, and new monitors to download.
"""

import os
import tempfile
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from itertools import count as count_up
from math import ceil, inf
from pathlib import Path

from harness.clock import HarnessError, sleep
from harness.installation import Installation
from harness.limits import START_TIMEOUT

from .database import query_int
from .large_installation import large_installation
from .storm import serve_nginx_targets
from .usage import peak_memory_megabytes, server_cpu_seconds

MAX_RECOVERY_SECONDS = 30.0
REGION_COUNT = 10
STARTUP_CONCURRENCY = 8
# In production, agents don't share a host with the control plane. Here they do, so they run at low
# priority and keep their state on a RAM disk.
AGENT_NICENESS = 19
AGENT_STATE_ROOT = "/dev/shm"
MONITORS_PER_AGENT = 7
# The control plane stays down this long, so that the agents reach their longest retry delay.
DOWNTIME_SECONDS = 60.0
POLL_INTERVAL_SECONDS = 1.0
POLLS_PER_PROGRESS_LINE = 5

CONNECTED_AGENTS_SQL = (
    "SELECT count(*) FROM agents WHERE lost_at IS NULL AND last_heartbeat_at > {since_ms}"
)
AGENTS_WITH_MONITORS_SQL = "SELECT count(DISTINCT agent_id) FROM assignments WHERE ended_at IS NULL"
# Counts the agents that have accepted their latest monitor assignments. The count is 0 until every
# monitor is assigned in every region.
UP_TO_DATE_AGENTS_SQL = """SELECT count(*) FROM agents a JOIN assignment_sets s ON s.agent_id = a.id WHERE a.accepted_version >= s.version
    AND (SELECT count(*) FROM assignments WHERE ended_at IS NULL)
        = (SELECT count(*) FROM monitors) * (SELECT count(*) FROM regions)"""
REPORTING_AGENTS_SQL = "SELECT count(DISTINCT agent) FROM checks WHERE due_us / 1000 > {since_ms}"
RECOVERY_STAGES = {
    "are connected": CONNECTED_AGENTS_SQL,
    "have their newest assignments": UP_TO_DATE_AGENTS_SQL,
    "have a fresh result stored": REPORTING_AGENTS_SQL,
}


def start_agents(installation: Installation, state_root: Path, count: int) -> None:
    tokens = [
        installation.create_enrolment_token(f"region-{region}", uses=count)
        for region in range(min(count, REGION_COUNT))
    ]

    def start_agent(index: int) -> None:
        state_dir = state_root / f"agent-{index}"
        agent = installation.agents[state_dir.name] = installation.new_agent(
            {"state_dir": str(state_dir), "server.listen": "127.0.0.1:0"}
        )
        agent.enrol(tokens[index % len(tokens)])
        agent.start()

    # Lower the priority of the pool's threads. Each agent process inherits that priority.
    with ThreadPoolExecutor(
        STARTUP_CONCURRENCY, initializer=os.nice, initargs=(AGENT_NICENESS,)
    ) as pool:
        list(pool.map(start_agent, range(count)))


def measure_time_to_stages(
    installation: Installation, stages: Mapping[str, str], since: float
) -> dict[str, float]:
    """Measures how many seconds the agents need to reach each stage. A timeout gives infinity.

    `stages` maps a stage name to an SQL query. The query counts the agents that reached the stage.
    """
    seconds_by_stage = dict.fromkeys(stages, inf)
    for poll in count_up(1):
        installation.require_alive()
        pending_stages = [name for name in stages if seconds_by_stage[name] == inf]
        counts = {
            name: query_int(installation, stages[name].format(since_ms=int(since * 1000)))
            for name in pending_stages
        }
        elapsed = time.time() - since
        seconds_by_stage |= {
            name: elapsed for name in pending_stages if counts[name] == len(installation.agents)
        }
        if inf not in seconds_by_stage.values() or elapsed > START_TIMEOUT:
            break

        if poll % POLLS_PER_PROGRESS_LINE == 0:
            print(
                f"  after {elapsed:.0f} s: "
                f"{', '.join(f'{count} {name}' for name, count in counts.items())}",
                flush=True,
            )
        sleep(POLL_INTERVAL_SECONDS)
    return seconds_by_stage


def wait_for_stage(installation: Installation, stage: str, sql: str) -> None:
    if measure_time_to_stages(installation, {stage: sql}, time.time())[stage] == inf:
        raise HarnessError(f"not all agents {stage}")


def run(bin_dir: Path, postgres_url: str | None, agent_count: int, interval: int) -> list[str]:
    """Runs the benchmark, and returns a description of each missed goal."""
    with (
        tempfile.TemporaryDirectory(
            prefix="hyperverge-agents-", dir=AGENT_STATE_ROOT
        ) as state_root,
        large_installation(bin_dir, postgres_url, ()) as installation,
        serve_nginx_targets(installation) as addresses,
    ):
        started_at = time.time()
        monitor_numbers = count_up()

        def add_monitors(per_agent: int) -> None:
            new_numbers = [
                next(monitor_numbers) for _ in range(ceil(per_agent * agent_count / REGION_COUNT))
            ]
            common_fields = {"kind": "Monitor", "interval": f"{interval}s"}
            monitors = [
                common_fields
                | {"name": f"m{index}", "target": f"http://{addresses[index % len(addresses)]}/up/"}
                for index in new_numbers
            ]
            response = installation.api.call(
                "POST", "apply", {"source": "return", "resources": monitors}
            )
            assert response["applied"]

        start_agents(installation, Path(state_root), agent_count)
        wait_for_stage(installation, "have started", CONNECTED_AGENTS_SQL.format(since_ms=0))
        # Monitors are assigned to agents by hash, so an agent may get none. Keep adding monitors
        # until every agent has at least one.
        for per_agent in MONITORS_PER_AGENT, 1, 1, 2, 4:
            add_monitors(per_agent)
            wait_for_stage(installation, "have their first assignments", UP_TO_DATE_AGENTS_SQL)
            if query_int(installation, AGENTS_WITH_MONITORS_SQL) == agent_count:
                break
        else:
            raise HarnessError("an agent gets no monitor")

        print(
            f"{len(installation.api.items('monitors'))} monitors in each region, "
            f"set up in {time.time() - started_at:.0f} s",
            flush=True,
        )

        with installation.control_plane_stopped(kill=False):
            sleep(DOWNTIME_SECONDS)
            restarted_at = time.time()
        cpu_before = server_cpu_seconds(installation, postgres_url)
        add_monitors(1)

        seconds_by_stage = measure_time_to_stages(installation, RECOVERY_STAGES, restarted_at)
        for stage, seconds in seconds_by_stage.items():
            print(f"all {agent_count} agents {stage} after {seconds:.1f} s")
        print(
            f"CPU {server_cpu_seconds(installation, postgres_url) - cpu_before:.1f} s, "
            f"{peak_memory_megabytes(installation.control_plane)} MB",
            flush=True,
        )

    return [
        f"all agents {stage} within {MAX_RECOVERY_SECONDS:.0f} s"
        for stage, seconds in seconds_by_stage.items()
        if seconds > MAX_RECOVERY_SECONDS
    ]

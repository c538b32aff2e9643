"""Many agents return at once after the control plane was away. Each has a backlog, and new monitors wait for them."""

import os
import tempfile
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from itertools import count as count_up
from math import ceil, inf
from pathlib import Path

from harness.clock import Broken, sleep
from harness.installation import Installation
from harness.limits import START_DEADLINE

from .database import number
from .large import large_installation
from .storm import targets
from .usage import cpu_seconds, peak_megabytes

GOAL = 30.0
REGION_COUNT = 10
STARTED_AT_ONCE = 8
# Real agents have their own hosts. Here they leave the CPU and the disk to the control plane.
AGENT_NICENESS = 19
AGENT_DISK = "/dev/shm"
MONITORS_PER_AGENT = 7
# The agents' pause between attempts reaches its limit within this time.
AWAY = 60.0
LOOK_EVERY = 1.0
PRINT_EVERY = 5

CONNECTED = "SELECT count(*) FROM agents WHERE lost_at IS NULL AND last_heartbeat_at > {since_ms}"
BUSY = "SELECT count(DISTINCT agent_id) FROM assignments WHERE ended_at IS NULL"
# No set counts as the newest until all monitors are planned.
ASSIGNED = """SELECT count(*) FROM agents a JOIN assignment_sets s ON s.agent_id = a.id WHERE a.accepted_version >= s.version
    AND (SELECT count(*) FROM assignments WHERE ended_at IS NULL)
        = (SELECT count(*) FROM monitors) * (SELECT count(*) FROM regions)"""
FRESH = "SELECT count(DISTINCT agent) FROM checks WHERE due_us / 1000 > {since_ms}"
SERVED = {
    "are connected": CONNECTED,
    "have their newest assignments": ASSIGNED,
    "have a fresh result stored": FRESH,
}


def start_agents(site: Installation, states: Path, count: int) -> None:
    tokens = [
        site.token(f"region-{region}", uses=count) for region in range(min(count, REGION_COUNT))
    ]

    def start(place: int) -> None:
        state = states / f"agent-{place}"
        agent = site.agents[state.name] = site.new_agent(
            {"state_dir": str(state), "server.listen": "127.0.0.1:0"}
        )
        agent.enrol(tokens[place % len(tokens)])
        agent.start()

    # A process inherits the niceness of the thread that starts it.
    with ThreadPoolExecutor(
        STARTED_AT_ONCE, initializer=os.nice, initargs=(AGENT_NICENESS,)
    ) as pool:
        list(pool.map(start, range(count)))


def watch(site: Installation, stages: Mapping[str, str], since: float) -> dict[str, float]:
    """The seconds after which all agents had reached each stage. A stage is a query that counts them."""
    reached = dict.fromkeys(stages, inf)
    for look in count_up(1):
        site.require_alive()
        waiting = [name for name in stages if reached[name] == inf]
        counts = {
            name: number(site, stages[name].format(since_ms=int(since * 1000))) for name in waiting
        }
        took = time.time() - since
        reached |= {name: took for name in waiting if counts[name] == len(site.agents)}
        if inf not in reached.values() or took > START_DEADLINE:
            break
        if look % PRINT_EVERY == 0:
            print(
                f"  after {took:.0f} s: {', '.join(f'{count} {name}' for name, count in counts.items())}",
                flush=True,
            )
        sleep(LOOK_EVERY)
    return reached


def require(site: Installation, stage: str, sql: str) -> None:
    if watch(site, {stage: sql}, time.time())[stage] == inf:
        raise Broken(f"not all agents {stage}")


def run(programs: Path, postgres: str | None, count: int, interval: int) -> list[str]:
    """Returns the goals that it missed."""
    with (
        tempfile.TemporaryDirectory(prefix="hyperverge-agents-", dir=AGENT_DISK) as states,
        large_installation(programs, postgres, ()) as site,
        targets(site) as addresses,
    ):
        began, numbers = time.time(), count_up()

        def add_monitors(per_agent: int) -> None:
            new = [next(numbers) for _ in range(ceil(per_agent * count / REGION_COUNT))]
            shared = {"kind": "Monitor", "interval": f"{interval}s"}
            monitors = [
                shared | {"name": f"m{n}", "target": f"http://{addresses[n % len(addresses)]}/up/"}
                for n in new
            ]
            assert site.api.call("POST", "apply", {"source": "return", "resources": monitors})[
                "applied"
            ]

        start_agents(site, Path(states), count)
        require(site, "have started", CONNECTED.format(since_ms=0))
        # Hashing places the monitors, so the first ones can leave an agent idle.
        for per_agent in MONITORS_PER_AGENT, 1, 1, 2, 4:
            add_monitors(per_agent)
            require(site, "have their first assignments", ASSIGNED)
            if number(site, BUSY) == count:
                break
        else:
            raise Broken("an agent gets no monitor")
        print(
            f"{len(site.api.items('monitors'))} monitors in each region, set up in {time.time() - began:.0f} s",
            flush=True,
        )
        with site.control_plane_absent(kill=False):
            sleep(AWAY)
            returned = time.time()
        before = cpu_seconds(site, postgres)
        add_monitors(1)
        reached = watch(site, SERVED, returned)
        for stage, seconds in reached.items():
            print(f"all {count} agents {stage} after {seconds:.1f} s")
        print(
            f"CPU {cpu_seconds(site, postgres) - before:.1f} s, {peak_megabytes(site.control_plane)} MB",
            flush=True,
        )
    return [
        f"all agents {stage} within {GOAL:.0f} s"
        for stage, seconds in reached.items()
        if seconds > GOAL
    ]

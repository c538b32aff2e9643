"""Measures how soon the comparison opens, and the CPU time of learning, while real agents check."""

import signal
import time
from statistics import median
from urllib.parse import urlencode

from ..api import STORED, Api
from ..clock import sleep, to_text, wait_for
from ..installation import Installation
from ..limits import SETTLE_DEADLINE, START_DEADLINE
from .past import DAY, Plan, create_monitors, generate

OPENING_GOAL = 1.0
LEARNING_GOAL = 0.1
OPENINGS = 5
# In this order, a steady drift of the machine cancels out.
LEARNS = (True, False, False, True)
# After a change of the setting: longer than a round of the task that learns.
WARM_UP = 12
RELOADED = "latency.learn"


def prepare(installation: Installation, plan: Plan, interval: int) -> None:
    """Generates the past, starts the agents, and waits until each series has a real result and a band."""
    api, series = installation.api, sum(len(monitor.regions) for monitor in plan.monitors)
    create_monitors(installation, plan, interval)
    # Otherwise it would wait for SQLite's only writer.
    with installation.control_plane_absent(kill=False):
        generate(installation, plan)
    for agent in installation.agents.values():
        agent.start()
    api.log_in()
    wait_for("the first results", lambda: api.metric(STORED) >= series, START_DEADLINE + interval)
    last = plan.monitors[-1].name

    def has_bands() -> bool:
        return all(cell["band"] for item in api.items("region-comparison", monitor=last) for cell in item["regions"])

    wait_for("the bands", has_bands, SETTLE_DEADLINE)


def measure_opening(api: Api, plan: Plan, days: int) -> bool:
    """Each request has another range, so that no cache can answer it."""

    def read(most_pages: float) -> tuple[float, int, int]:
        """Returns the seconds, the pages and the cells with checks."""
        query = {"from": to_text(time.time() - days * DAY)}
        began, pages, cells = time.monotonic(), 0, 0
        while pages < most_pages:
            page = api.call("GET", f"region-comparison?{urlencode(query)}")
            pages += 1
            cells += sum(bool(cell["p99"]) for item in page["items"] for cell in item["regions"])
            if not page.get("next_cursor"):
                break
            query["cursor"] = page["next_cursor"]
        return time.monotonic() - began, pages, cells

    firsts = [read(1) for _ in range(OPENINGS)]
    times, cells = [took for took, _, _ in firsts], min(cells for _, _, cells in firsts)
    assert cells, "the first page has no figures"
    what = f"the first page, {cells} cells: median and slowest of {OPENINGS}"
    print(f"| {what} | {median(times):.2f} s and {max(times):.2f} s | {OPENING_GOAL:.0f} s |")
    took, pages, cells = read(float("inf"))
    assert cells == sum(len(monitor.regions) for monitor in plan.monitors), f"all pages have {cells} cells"
    print(f"| all {pages} pages, {cells:,} cells | {took:.2f} s | |", flush=True)
    return max(times) <= OPENING_GOAL


def set_learning(installation: Installation, learns: bool) -> None:
    """Changes the setting without a restart, whose work would count too."""
    config, process = installation.control_plane.config, installation.control_plane.process
    assert process is not None
    log = config.with_suffix(".log")
    reloads = log.read_text().count(RELOADED)
    others = [line for line in config.read_text().splitlines() if not line.startswith(RELOADED)]
    config.write_text("\n".join([*others, f"{RELOADED} = {str(learns).lower()}"]))
    process.send_signal(signal.SIGHUP)
    wait_for("the new setting", lambda: log.read_text().count(RELOADED) > reloads, START_DEADLINE)
    sleep(WARM_UP)


def measure_learning(installation: Installation, seconds: int) -> bool:
    def sample() -> tuple[float, float]:
        return installation.control_plane.cpu_seconds(), installation.api.metric(STORED)

    samples: dict[bool, list[tuple[float, float]]] = {True: [], False: []}
    is_learning = True
    for learns in LEARNS:
        if learns != is_learning:
            set_learning(installation, is_learning := learns)
        before = sample()
        sleep(seconds)
        after = sample()
        samples[learns].append((after[0] - before[0], after[1] - before[1]))
    installation.require_alive()
    costs = {}
    for learns, found in samples.items():
        cpu, results = map(sum, zip(*found, strict=True))
        costs[learns] = cpu / results
        each = " and ".join(f"{1e6 * cpu / results:.0f}" for cpu, results in found)
        what = f"CPU time for a result with `learn = {str(learns).lower()}`, {results:,.0f} results"
        print(f"| {what} | {each} µs | |")
    added = costs[True] / costs[False] - 1
    print(f"| learning adds | {added:+.1%} | {LEARNING_GOAL:+.0%} |")
    return added <= LEARNING_GOAL

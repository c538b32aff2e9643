"""Measures how soon the comparison opens, and the CPU time of learning, while real agents check."""

import time
from statistics import median
from urllib.parse import urlencode

from harness.api import STORED, Api
from harness.benchmarks.past import DAY, Plan, create_monitors, generate
from harness.clock import sleep, to_text, wait_for
from harness.installation import Installation
from harness.limits import SETTLE_DEADLINE, START_DEADLINE

OPENING_GOAL = 1.0
LEARNING_GOAL = 0.1
OPENINGS = 5
ROUNDS = 3


def prepare(installation: Installation, plan: Plan, interval: int, learns: bool = True) -> None:
    """Generates the past, starts the agents, and waits until each series has a real result and a band."""
    api, series = installation.api, sum(len(monitor.regions) for monitor in plan.monitors)
    create_monitors(installation, plan, interval)
    # Otherwise it would wait for SQLite's only writer.
    with installation.control_plane_absent(kill=False):
        generate(installation, plan)
        installation.control_plane.configure({"latency.learn": learns})
    for agent in installation.agents.values():
        agent.start()
    api.log_in()
    wait_for("the first results", lambda: api.metric(STORED) >= series, START_DEADLINE + interval)
    last = plan.monitors[-1].name

    def has_bands() -> bool:
        return all(
            cell["band"]
            for item in api.items("region-comparison", monitor=last)
            for cell in item["regions"]
        )

    wait_for("the bands", lambda: has_bands() == learns, SETTLE_DEADLINE)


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
    assert cells == sum(len(monitor.regions) for monitor in plan.monitors), (
        f"all pages have {cells} cells"
    )
    print(f"| all {pages} pages, {cells:,} cells | {took:.2f} s | |", flush=True)
    return max(times) <= OPENING_GOAL


def measure_learning(learning: Installation, other: Installation, seconds: int) -> bool:
    """Both run side by side, so that the machine's load affects them alike."""

    def sample() -> list[tuple[float, float]]:
        return [
            (one.control_plane.cpu_seconds(), one.api.metric(STORED)) for one in (learning, other)
        ]

    shares = []
    for _ in range(ROUNDS):
        before = sample()
        sleep(seconds)
        on, off = (
            1e6 * (new[0] - old[0]) / (new[1] - old[1])
            for old, new in zip(before, sample(), strict=True)
        )
        print(
            f"| CPU time for a result, with and without learning | {on:.0f} µs and {off:.0f} µs | |",
            flush=True,
        )
        shares.append(on / off - 1)
    print(f"| learning adds, median of {ROUNDS} | {median(shares):+.1%} | {LEARNING_GOAL:+.0%} |")
    return median(shares) <= LEARNING_GOAL

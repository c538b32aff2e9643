"""Measures how fast the region comparison loads, and how much CPU baseline learning uses."""

import time
from statistics import median
from urllib.parse import urlencode

from harness.api import STORED_RESULTS_METRIC, Api
from harness.benchmarks.generated_history import DAY, HistoryPlan, create_monitors, generate_history
from harness.clock import format_timestamp, sleep, wait_for
from harness.installation import Installation
from harness.limits import SETTLE_TIMEOUT, START_TIMEOUT

MAX_PAGE_LOAD_SECONDS = 1.0
MAX_LEARNING_CPU_OVERHEAD = 0.1
PAGE_LOAD_COUNT = 5
CPU_MEASUREMENT_ROUNDS = 3


def start_with_history(
    installation: Installation, plan: HistoryPlan, interval: int, learn_baselines: bool = True
) -> None:
    """Generates history, starts the agents, and waits for live results and baselines."""
    api = installation.api
    series_count = sum(len(monitor.regions) for monitor in plan.monitors)
    create_monitors(installation, plan, interval)
    # SQLite allows only one writer, so a running control plane would block the generator.
    with installation.control_plane_stopped(kill=False):
        generate_history(installation, plan)
        installation.control_plane.configure({"latency.learn": learn_baselines})

    for agent in installation.agents.values():
        agent.start()
    api.log_in()
    wait_for(
        "the first results",
        lambda: api.metric(STORED_RESULTS_METRIC) >= series_count,
        START_TIMEOUT + interval,
    )

    last_monitor = plan.monitors[-1].name

    def has_baselines() -> bool:
        return all(
            cell["band"]
            for item in api.items("region-comparison", monitor=last_monitor)
            for cell in item["regions"]
        )

    wait_for("the bands", lambda: has_baselines() == learn_baselines, SETTLE_TIMEOUT)


def measure_page_load(api: Api, plan: HistoryPlan, days: int) -> bool:
    """Times `GET /region-comparison`. Each load uses a new time range, to avoid cache hits."""

    def fetch_pages(max_pages: float) -> tuple[float, int, int]:
        """Returns (elapsed seconds, number of pages, number of table cells with data)."""
        query = {"from": format_timestamp(time.time() - days * DAY)}
        started_at = time.monotonic()
        page_count = 0
        cell_count = 0
        while page_count < max_pages:
            page = api.call("GET", f"region-comparison?{urlencode(query)}")
            page_count += 1
            cell_count += sum(
                bool(cell["p99"]) for item in page["items"] for cell in item["regions"]
            )
            if not page.get("next_cursor"):
                break
            query["cursor"] = page["next_cursor"]
        return time.monotonic() - started_at, page_count, cell_count

    first_page_loads = [fetch_pages(1) for _ in range(PAGE_LOAD_COUNT)]
    times = [elapsed for elapsed, _, _ in first_page_loads]
    cell_count = min(cell_count for _, _, cell_count in first_page_loads)
    assert cell_count, "the first page has no figures"

    label = f"the first page, {cell_count} cells: median and slowest of {PAGE_LOAD_COUNT}"
    print(
        f"| {label} | {median(times):.2f} s and {max(times):.2f} s | "
        f"{MAX_PAGE_LOAD_SECONDS:.0f} s |"
    )
    elapsed, page_count, cell_count = fetch_pages(float("inf"))
    assert cell_count == sum(len(monitor.regions) for monitor in plan.monitors), (
        f"all pages have {cell_count} cells"
    )
    print(f"| all {page_count} pages, {cell_count:,} cells | {elapsed:.2f} s | |", flush=True)
    return max(times) <= MAX_PAGE_LOAD_SECONDS


def measure_learning_overhead(
    with_learning: Installation, without_learning: Installation, seconds: int
) -> bool:
    """Compares the control plane's CPU usage with and without baseline learning.

    The two installations run at the same time, so that background load affects them equally.
    """

    def read_cpu_and_result_counts() -> list[tuple[float, float]]:
        return [
            (
                installation.control_plane.cpu_seconds(),
                installation.api.metric(STORED_RESULTS_METRIC),
            )
            for installation in (with_learning, without_learning)
        ]

    overheads = []
    for _ in range(CPU_MEASUREMENT_ROUNDS):
        usage_before = read_cpu_and_result_counts()
        sleep(seconds)
        cost_with_learning, cost_without_learning = (
            1e6 * (new[0] - old[0]) / (new[1] - old[1])
            for old, new in zip(usage_before, read_cpu_and_result_counts(), strict=True)
        )
        print(
            "| CPU time for a result, with and without learning | "
            f"{cost_with_learning:.0f} µs and {cost_without_learning:.0f} µs | |",
            flush=True,
        )
        overheads.append(cost_with_learning / cost_without_learning - 1)
    print(
        f"| learning adds, median of {CPU_MEASUREMENT_ROUNDS} | {median(overheads):+.1%} | "
        f"{MAX_LEARNING_CPU_OVERHEAD:+.0%} |"
    )
    return median(overheads) <= MAX_LEARNING_CPU_OVERHEAD

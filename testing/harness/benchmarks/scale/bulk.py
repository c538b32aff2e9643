"""Benchmarks applying and pruning many monitors at once.

The time must grow linearly with the number of monitors. Heartbeat pings must not be blocked.
"""

from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from harness.clock import HarnessError

from .large_installation import large_installation
from .usage import server_cpu_seconds, time_request

MAX_GROWTH_FACTOR = 12
MAX_BLOCKED_SECONDS = 1.0
# Shorter measurements are mostly noise, so they are rounded up to this value.
NOISE_FLOOR_SECONDS = 0.1


@dataclass(frozen=True)
class ApplyCost:
    seconds: float
    cpu_seconds: float
    slowest_ping_seconds: float
    slowest_ready_seconds: float


def measure_bulk_operations(
    bin_dir: Path, postgres_url: str | None, count: int
) -> dict[str, ApplyCost]:
    with (
        large_installation(bin_dir, postgres_url, ()) as installation,
        ThreadPoolExecutor(3) as pool,
    ):
        api = installation.api
        heartbeat_id = api.create(
            "monitors", {"name": "job", "kind": "heartbeat", "target": "backup", "interval": "1h"}
        )
        ping_path = urlsplit(api.call("GET", f"monitors/{heartbeat_id}/heartbeat")["url"]).path
        monitors = [
            {"kind": "Monitor", "name": f"m{index}", "target": f"http://{installation.webhook}/"}
            for index in range(count)
        ]

        def require_ok(path: str) -> None:
            if not api.responds_ok(path):
                raise HarnessError(f"{path} is refused")

        def measure_apply(
            resource_count: int, expected_changes: int, dry_run: bool = False
        ) -> ApplyCost:
            def apply() -> None:
                body = {
                    "source": "bulk",
                    "resources": monitors[:resource_count],
                    "prune": True,
                    "dry_run": dry_run,
                }
                response = api.call("POST", "apply", body)
                assert (response["applied"], len(response["items"])) == (
                    not dry_run,
                    expected_changes,
                ), response["items"][:1]

            def slowest_request_during_apply(path: str) -> float:
                longest_seconds = 0.0
                while wait([apply_future], 0.1).not_done:
                    longest_seconds = max(longest_seconds, time_request(lambda: require_ok(path)))
                return longest_seconds

            cpu_before = server_cpu_seconds(installation, postgres_url)
            apply_future = pool.submit(time_request, apply)
            slowest_durations = list(pool.map(slowest_request_during_apply, (ping_path, "/ready")))
            return ApplyCost(
                apply_future.result(),
                server_cpu_seconds(installation, postgres_url) - cpu_before,
                *slowest_durations,
            )

        half_count = count // 2
        costs = {"create": measure_apply(count, count), "unchanged": measure_apply(count, 0)}
        costs |= {
            "prune half, dry run": measure_apply(count - half_count, half_count, dry_run=True),
            "prune half": measure_apply(count - half_count, half_count),
        }

    for name, cost in costs.items():
        print(
            f"{count}, {name}: {cost.seconds:.2f} s, CPU {cost.cpu_seconds:.2f} s; "
            f"ping {cost.slowest_ping_seconds:.2f} s, "
            f"/ready {cost.slowest_ready_seconds:.2f} s"
        )
    return costs


def run(bin_dir: Path, postgres_url: str | None, monitor_count: int) -> list[str]:
    """Runs the benchmark, and returns a description of each missed goal."""
    small_costs = measure_bulk_operations(bin_dir, postgres_url, monitor_count // 10)
    large_costs = measure_bulk_operations(bin_dir, postgres_url, monitor_count)
    goals = {}
    for name, cost in large_costs.items():
        goals[f"{name} takes {MAX_GROWTH_FACTOR} times as long at most"] = (
            cost.seconds < MAX_GROWTH_FACTOR * max(small_costs[name].seconds, NOISE_FLOOR_SECONDS)
        )
        goals[f"{name} takes {MAX_GROWTH_FACTOR} times the CPU at most"] = (
            cost.cpu_seconds
            < MAX_GROWTH_FACTOR * max(small_costs[name].cpu_seconds, NOISE_FLOOR_SECONDS)
        )
        goals[f"{name} holds nothing up for {MAX_BLOCKED_SECONDS} s"] = (
            max(cost.slowest_ping_seconds, cost.slowest_ready_seconds) < MAX_BLOCKED_SECONDS
        )
    return [goal for goal, is_met in goals.items() if not is_met]

"""Applies and prunes monitors in one request, and then ten times as many. A job reports meanwhile."""

from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from harness.clock import Broken

from .large import large_installation
from .usage import cpu_seconds, seconds_of

GROWTH = 12
LONGEST_WAIT = 1.0
# Shorter times are mostly noise.
SHORTEST = 0.1


@dataclass(frozen=True)
class Cost:
    seconds: float
    cpu: float
    ping: float
    ready: float


def measure(programs: Path, postgres: str | None, count: int) -> dict[str, Cost]:
    with large_installation(programs, postgres, ()) as site, ThreadPoolExecutor(3) as pool:
        api = site.api
        job = api.create(
            "monitors", {"name": "job", "kind": "heartbeat", "target": "backup", "interval": "1h"}
        )
        ping = urlsplit(api.call("GET", f"monitors/{job}/heartbeat")["url"]).path
        monitors = [
            {"kind": "Monitor", "name": f"m{n}", "target": f"http://{site.webhook}/"}
            for n in range(count)
        ]

        def get(path: str) -> None:
            if not api.accepts(path):
                raise Broken(f"{path} is refused")

        def cost(kept: int, changes: int, dry_run: bool = False) -> Cost:
            def apply() -> None:
                body = {
                    "source": "bulk",
                    "resources": monitors[:kept],
                    "prune": True,
                    "dry_run": dry_run,
                }
                answer = api.call("POST", "apply", body)
                assert (answer["applied"], len(answer["items"])) == (not dry_run, changes), answer[
                    "items"
                ][:1]

            def slowest(path: str) -> float:
                longest = 0.0
                while wait([applying], 0.1).not_done:
                    longest = max(longest, seconds_of(lambda: get(path)))
                return longest

            before, applying = cpu_seconds(site, postgres), pool.submit(seconds_of, apply)
            waits = list(pool.map(slowest, (ping, "/ready")))
            return Cost(applying.result(), cpu_seconds(site, postgres) - before, *waits)

        half = count // 2
        costs = {"create": cost(count, count), "unchanged": cost(count, 0)}
        costs |= {
            "prune half, dry run": cost(count - half, half, dry_run=True),
            "prune half": cost(count - half, half),
        }
    for name, one in costs.items():
        print(
            f"{count}, {name}: {one.seconds:.2f} s, CPU {one.cpu:.2f} s; ping {one.ping:.2f} s, /ready {one.ready:.2f} s"
        )
    return costs


def run(programs: Path, postgres: str | None, count: int) -> list[str]:
    """Returns the goals that it missed."""
    few, many = measure(programs, postgres, count // 10), measure(programs, postgres, count)
    goals = {}
    for name, cost in many.items():
        goals[f"{name} takes {GROWTH} times as long at most"] = cost.seconds < GROWTH * max(
            few[name].seconds, SHORTEST
        )
        goals[f"{name} takes {GROWTH} times the CPU at most"] = cost.cpu < GROWTH * max(
            few[name].cpu, SHORTEST
        )
        goals[f"{name} holds nothing up for {LONGEST_WAIT} s"] = (
            max(cost.ping, cost.ready) < LONGEST_WAIT
        )
    return [goal for goal, holds in goals.items() if not holds]

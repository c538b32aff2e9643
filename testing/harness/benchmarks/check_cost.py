"""Measures the CPU overhead of a cached OAuth token and of schema validation.

Three agents check the same JSON response in parallel, each with one variant of the check. Exits
with 1 if a variant exceeds its CPU goal or a check fails.
"""

import argparse
import json
import sys
from collections import Counter
from collections.abc import Mapping
from pathlib import Path

from harness.api import Api
from harness.clock import sleep, wait_for
from harness.http_servers import PATH_HEADER, HttpServers
from harness.installation import Installation, new_installation
from harness.limits import START_TIMEOUT

# The CPU limit for each variant of the check, relative to the `plain` variant. Each variant runs on
# a separate agent. The agent's region has the same name as the variant.
MAX_CPU_RATIOS = {"plain": 1.0, "token": 1.1, "schema": 3.0}
WARM_UP_SECONDS = 10
# Batches are small, because a debug build of the control plane compiles JSON schemas slowly.
APPLY_BATCH_SIZE = 50
ACCESS_TOKEN = "made-up." * 100
ORDER_COUNT = 53


def object_schema(**properties: object) -> dict[str, object]:
    return {"type": "object", "required": list(properties), "properties": properties}


ORDER_SCHEMA = object_schema(
    id={"type": "integer", "minimum": 1},
    status={"enum": ["open", "paid", "shipped"]},
    created_at={"type": "string"},
    total={"type": "number", "minimum": 0},
    is_gift={"type": "boolean"},
    customer=object_schema(
        name={"type": "string", "maxLength": 100},
        email={"type": "string", "pattern": "^[^@]+@[^@]+$"},
    ),
    tags={"type": "array", "items": {"type": "string"}},
)
RESPONSE_SCHEMA = {
    **object_schema(orders={"type": "array", "items": {"$ref": "#/$defs/order"}}),
    "$defs": {"order": ORDER_SCHEMA},
}
ORDERS = [
    {
        "id": 100_000 + number,
        "status": ("open", "paid", "shipped")[number % 3],
        "created_at": f"2026-01-01T12:{number:02}:00Z",
        "total": 100.25 + number,
        "is_gift": number % 2 == 0,
        "customer": {"name": f"Customer {number}", "email": f"customer-{number}@example.com"},
        "tags": ["web", "priority"],
    }
    for number in range(ORDER_COUNT)
]
RESPONSE_BODY = json.dumps({"orders": ORDERS}, separators=(",", ":")).encode()


class OAuthProtectedApi:
    """Serves the monitored API and its OAuth token endpoint, and counts their requests."""

    def __init__(self, servers: HttpServers, host: str) -> None:
        self.check_counts: Counter[str] = Counter()
        self.requested_paths: set[str] = set()
        self.rejected_requests = self.issued_tokens = 0
        self.address = servers.listen(host, self.handle_check, RESPONSE_BODY)
        token_response = json.dumps({"access_token": ACCESS_TOKEN, "expires_in": 3_600}).encode()
        self.token_url = f"http://{servers.listen(host, self.issue_token, token_response)}/"

    async def handle_check(self, headers: Mapping[str, str], _body: bytes) -> int:
        variant = headers[PATH_HEADER].split("/")[1]
        self.check_counts[variant] += 1
        self.requested_paths.add(headers[PATH_HEADER])
        is_rejected = (
            variant == "token" and headers.get("authorization") != f"Bearer {ACCESS_TOKEN}"
        )
        self.rejected_requests += is_rejected
        return 401 if is_rejected else 200

    async def issue_token(self, _headers: Mapping[str, str], _body: bytes) -> int:
        self.issued_tokens += 1
        return 200


def apply_monitors(api: Api, target: OAuthProtectedApi, count: int) -> None:
    oauth_client = {
        "token_url": target.token_url,
        "client_id": "monitor",
        "client_secret": "made up",
    }
    variants: dict[str, dict[str, object]] = {
        "schema": {"expect": {"schema": RESPONSE_SCHEMA}},
        "token": {"http": {"auth": {"oauth2": oauth_client}}},
        "plain": {},
    }
    resources = [
        {
            "kind": "Monitor",
            "name": f"{variant}-{index}",
            "target": f"http://{target.address}/{variant}/{index}",
        }
        | {"interval": "1s", "regions": [variant], **options}
        for variant, options in variants.items()
        for index in range(count)
    ]

    for start in range(0, len(resources), APPLY_BATCH_SIZE):
        result = api.call(
            "POST",
            "apply",
            {"source": "orders", "resources": resources[start : start + APPLY_BATCH_SIZE]},
        )
        assert result["applied"], "a monitor is refused"


def start_checks(installation: Installation, target: OAuthProtectedApi, count: int) -> None:
    """Starts `count` passing checks per second on each agent, then kills the control plane."""

    def all_monitors_are_up() -> bool:
        return all(
            monitor["state"]["verdict"] == "up" for monitor in installation.api.items("monitors")
        )

    apply_monitors(installation.api, target, 1)
    wait_for("the first checks", all_monitors_are_up, START_TIMEOUT)
    # Stop the agents before adding the remaining monitors. A debug build of the control plane is
    # too slow to store all of their results.
    for agent in installation.agents.values():
        agent.stop(kill=False)

    apply_monitors(installation.api, target, count)
    for agent in installation.agents.values():
        agent.start()
    wait_for(
        "a check of every monitor",
        lambda: len(target.requested_paths) == count * len(MAX_CPU_RATIOS),
        START_TIMEOUT,
    )
    installation.control_plane.stop(kill=True)


def measure_check_cpu(installation: Installation, monitors: int, seconds: int) -> bool:
    """Prints the CPU time per check, and returns whether every variant meets its goal."""
    target = OAuthProtectedApi(installation.servers, next(installation.target_hosts))

    def read_cpu_and_check_counts() -> dict[str, tuple[float, int]]:
        return {
            variant: (agent.cpu_seconds(), target.check_counts[variant])
            for variant, agent in installation.agents.items()
        }

    start_checks(installation, target, monitors)
    sleep(WARM_UP_SECONDS)
    usage_before = read_cpu_and_check_counts()
    tokens_before = target.issued_tokens
    sleep(seconds)

    usage_after = read_cpu_and_check_counts()
    assert target.issued_tokens == tokens_before, "the agent does not keep its token"
    assert not target.rejected_requests, "a check lacks the token"

    check_counts_by_variant = {
        variant: usage_after[variant][1] - usage_before[variant][1] for variant in MAX_CPU_RATIOS
    }
    # The CPU time per check rises when an agent runs fewer checks. The comparison is therefore only
    # fair if every agent ran nearly all of its checks.
    assert min(check_counts_by_variant.values()) >= 0.95 * monitors * seconds, (
        f"checks are missing: {check_counts_by_variant}"
    )
    cpu_seconds_per_check = {
        variant: (usage_after[variant][0] - usage_before[variant][0])
        / check_counts_by_variant[variant]
        for variant in MAX_CPU_RATIOS
    }
    print(f"The answer has {len(RESPONSE_BODY)} bytes.")

    for variant, cost in cpu_seconds_per_check.items():
        ratio = cost / cpu_seconds_per_check["plain"]
        print(
            f"{variant}: {check_counts_by_variant[variant]} checks of {cost * 1e6:.0f} µs, "
            f"{ratio:.2f} times (goal: {MAX_CPU_RATIOS[variant]})"
        )
    return all(
        cpu_seconds_per_check[variant] <= goal * cpu_seconds_per_check["plain"]
        for variant, goal in MAX_CPU_RATIOS.items()
    )


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.check_cost", description=__doc__
    )
    parser.add_argument(
        "programs",
        type=Path,
        help="the directory that contains the control plane and a release build of the agent",
    )
    parser.add_argument(
        "--monitors", type=int, default=200, help="for each agent, checked every second"
    )
    parser.add_argument("--seconds", type=int, default=30)

    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        installation.connect_agents(list(MAX_CPU_RATIOS))
        return 0 if measure_check_cpu(installation, options.monitors, options.seconds) else 1


sys.exit(main())

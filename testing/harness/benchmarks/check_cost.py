"""Three agents check the same JSON answer side by side: without options, with a kept token, and with a schema.

The exit code is 1 if a check takes more CPU time than its goal, or if a check fails.
"""

import argparse
import json
import sys
from collections import Counter
from collections.abc import Mapping
from pathlib import Path

from harness.api import Api
from harness.clock import sleep, wait_for
from harness.http_servers import PATH, Servers
from harness.installation import Installation, new_installation
from harness.limits import START_DEADLINE

# Each form of the check has a region of its name. A goal is a multiple of the CPU time of `plain`.
GOALS = {"plain": 1.0, "token": 1.1, "schema": 3.0}
WARM_UP = 10
# A development build of the control plane compiles schemas slowly.
APPLY_BATCH = 50
TOKEN = "made-up." * 100
ORDER_COUNT = 53


def record(**properties: object) -> dict[str, object]:
    return {"type": "object", "required": list(properties), "properties": properties}


ORDER = record(
    id={"type": "integer", "minimum": 1},
    status={"enum": ["open", "paid", "shipped"]},
    created_at={"type": "string"},
    total={"type": "number", "minimum": 0},
    is_gift={"type": "boolean"},
    customer=record(
        name={"type": "string", "maxLength": 100},
        email={"type": "string", "pattern": "^[^@]+@[^@]+$"},
    ),
    tags={"type": "array", "items": {"type": "string"}},
)
SCHEMA = {
    **record(orders={"type": "array", "items": {"$ref": "#/$defs/order"}}),
    "$defs": {"order": ORDER},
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
ANSWER = json.dumps({"orders": ORDERS}, separators=(",", ":")).encode()


class Target:
    """The API with its token server."""

    def __init__(self, servers: Servers, host: str) -> None:
        self.checks: Counter[str] = Counter()
        self.paths: set[str] = set()
        self.refusals = self.tokens = 0
        self.address = servers.listen(host, self.answer, ANSWER)
        token = json.dumps({"access_token": TOKEN, "expires_in": 3_600}).encode()
        self.token_url = f"http://{servers.listen(host, self.issue_token, token)}/"

    async def answer(self, headers: Mapping[str, str], _body: bytes) -> int:
        form = headers[PATH].split("/")[1]
        self.checks[form] += 1
        self.paths.add(headers[PATH])
        is_refused = form == "token" and headers.get("authorization") != f"Bearer {TOKEN}"
        self.refusals += is_refused
        return 401 if is_refused else 200

    async def issue_token(self, _headers: Mapping[str, str], _body: bytes) -> int:
        self.tokens += 1
        return 200


def apply_monitors(api: Api, target: Target, count: int) -> None:
    client = {"token_url": target.token_url, "client_id": "monitor", "client_secret": "made up"}
    forms: dict[str, dict[str, object]] = {
        "schema": {"expect": {"schema": SCHEMA}},
        "token": {"http": {"auth": {"oauth2": client}}},
        "plain": {},
    }
    resources = [
        {"kind": "Monitor", "name": f"{form}-{n}", "target": f"http://{target.address}/{form}/{n}"}
        | {"interval": "1s", "regions": [form], **options}
        for form, options in forms.items()
        for n in range(count)
    ]
    for start in range(0, len(resources), APPLY_BATCH):
        result = api.call(
            "POST",
            "apply",
            {"source": "orders", "resources": resources[start : start + APPLY_BATCH]},
        )
        assert result["applied"], "a monitor is refused"


def start_checks(installation: Installation, target: Target, count: int) -> None:
    """Leaves each agent with `count` passing checks a second, and without a control plane."""

    def all_are_up() -> bool:
        return all(one["state"]["verdict"] == "up" for one in installation.api.items("monitors"))

    apply_monitors(installation.api, target, 1)
    wait_for("the first checks", all_are_up, START_DEADLINE)
    # A development build of the control plane cannot store the results of the full rate.
    for agent in installation.agents.values():
        agent.stop(kill=False)
    apply_monitors(installation.api, target, count)
    for agent in installation.agents.values():
        agent.start()
    wait_for(
        "a check of every monitor", lambda: len(target.paths) == count * len(GOALS), START_DEADLINE
    )
    installation.control_plane.stop(kill=True)


def measure(installation: Installation, monitors: int, seconds: int) -> bool:
    """Prints the figures, and returns whether they meet the goals."""
    target = Target(installation.servers, next(installation.target_hosts))

    def sample() -> dict[str, tuple[float, int]]:
        return {
            form: (agent.cpu_seconds(), target.checks[form])
            for form, agent in installation.agents.items()
        }

    start_checks(installation, target, monitors)
    sleep(WARM_UP)
    before, tokens = sample(), target.tokens
    sleep(seconds)
    after = sample()
    assert target.tokens == tokens, "the agent does not keep its token"
    assert not target.refusals, "a check lacks the token"

    checks = {form: after[form][1] - before[form][1] for form in GOALS}
    # An agent with fewer checks wakes up more often for each, so the times would not compare.
    assert min(checks.values()) >= 0.95 * monitors * seconds, f"checks are missing: {checks}"
    costs = {form: (after[form][0] - before[form][0]) / checks[form] for form in GOALS}
    print(f"The answer has {len(ANSWER)} bytes.")
    for form, cost in costs.items():
        ratio = cost / costs["plain"]
        print(
            f"{form}: {checks[form]} checks of {cost * 1e6:.0f} µs, {ratio:.2f} times (goal: {GOALS[form]})"
        )
    return all(costs[form] <= goal * costs["plain"] for form, goal in GOALS.items())


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.benchmarks.check_cost", description=__doc__
    )
    parser.add_argument(
        "programs",
        type=Path,
        help="the folder with the control plane and a release build of the agent",
    )
    parser.add_argument(
        "--monitors", type=int, default=200, help="for each agent, checked every second"
    )
    parser.add_argument("--seconds", type=int, default=30)
    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        installation.connect_agents(list(GOALS))
        return 0 if measure(installation, options.monitors, options.seconds) else 1


sys.exit(main())

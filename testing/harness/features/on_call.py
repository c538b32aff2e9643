"""Plays what people on call go through against real processes. The exit code is 1 if a receiver holds wrong alerts.

- `teams`: monitors of two teams share a host. One warns, both fail, and they recover one after the other.
- `escalation`: three steps, with a killed control plane between the first two, and an acknowledgement before a fourth.
"""

import argparse
import json
import sys
import time
from collections.abc import Mapping
from math import inf
from pathlib import Path

from harness.alerting import SERVICES, TEAMS, Alerting, channels_of
from harness.clock import Broken, duration, sleep_until, wait_for
from harness.http_servers import PATH
from harness.installation import Installation, new_installation
from harness.limits import REGIONS, SETTLE_DEADLINE
from harness.spans import Span, State
from harness.timeline.limits import WARN_LATENCY
from harness.timeline.log import Fault, MonitorLog
from harness.timeline.target import target

# Seconds after the first notification. The last step must not happen.
STEPS = (3.0, 25.0, 30.0, 40.0)
# How late a step may be on a busy machine.
STEP_DELAY = 6.0


class Service:
    """A monitor whose target answers as it is told."""

    def __init__(
        self, installation: Installation, name: str, host: str, more: Mapping[str, object]
    ) -> None:
        self.log = MonitorLog()
        url = f"http://{installation.servers.listen(host, target(self.log))}/"
        # A monitor that flaps would keep its alert.
        times = {"interval": "2s", "timeout": "2s", "policy": {"flap": {"changes": 0}}}
        installation.api.create("monitors", {"name": name, "target": url, **times, **more})

    def answer(self, state: State) -> None:
        self.log.faults = [Fault("all-regions", Span(time.time(), inf), state)]


def teams(installation: Installation) -> None:
    host, alerting = next(installation.target_hosts), Alerting(installation)
    warn = {"latency": duration(WARN_LATENCY)}
    services = {
        team: Service(
            installation,
            team,
            host,
            {"notify": channels_of(team), "labels": {"owner": team}, "warn": warn},
        )
        for team in TEAMS
    }

    def step(red: State, blue: State, warnings: set[str], outages: set[str]) -> None:
        for team, state in zip(TEAMS, (red, blue)):
            services[team].answer(state)
        wanted = {(service, team, False) for service in SERVICES for team in warnings}
        wanted |= {(service, team, True) for service in SERVICES for team in outages}

        def held() -> set[tuple[str, str, bool]]:
            return {(one.service, one.team, one.is_critical) for one in alerting.open_alerts()}

        try:
            wait_for("the right alerts", lambda: held() == wanted, SETTLE_DEADLINE)
        except Broken:
            raise AssertionError(
                f"red {red}, blue {blue}: these alerts are wrong: {held() ^ wanted}"
            ) from None

    step("degraded", "up", {"red"}, set())
    step("down", "down", {"red"}, {"red", "blue"})
    step("degraded", "down", {"red"}, {"blue"})
    step("up", "up", set(), set())


def escalation(installation: Installation) -> None:
    api, arrived, incidents = installation.api, dict[str, float](), list[str]()

    async def receive(headers: Mapping[str, str], body: bytes) -> int:
        arrived.setdefault(headers[PATH].strip("/"), time.time())
        incidents.append(json.loads(body)["data"]["incident_id"])
        return 200

    address = installation.servers.listen(next(installation.target_hosts), receive)
    names = [f"step-{number}" for number in range(len(STEPS) + 1)]
    for name in names:
        config = {"url": f"http://{address}/{name}"}
        api.create(
            "channels", {"name": name, "kind": "webhook", "config": config, "default": False}
        )
    steps = [
        {"after": duration(after), "channels": [name]} for after, name in zip(STEPS, names[1:])
    ]
    api.create("routes", {"name": "all", "channels": names[:1], "escalate": steps})
    Service(installation, "shop", next(installation.target_hosts), {}).answer("down")

    wait_for("the first step", lambda: names[1] in arrived, SETTLE_DEADLINE)
    with installation.control_plane_absent(kill=True):
        pass
    returned = time.time()
    wait_for("the third step", lambda: names[3] in arrived, SETTLE_DEADLINE)
    api.call("POST", f"incidents/{incidents[0]}/acknowledge")
    acknowledged = time.time()
    sleep_until(arrived[names[0]] + STEPS[-1] + STEP_DELAY)
    for after, name in zip(STEPS[:-1], names[1:]):
        due = arrived[names[0]] + after
        print(f"{name} came {arrived[name] - due:.1f} s after its time")
        assert due - STEP_DELAY < arrived[name] < max(due, returned) + STEP_DELAY, (
            f"{name} is not in time"
        )
    assert arrived.get(names[-1], 0) < acknowledged + 1, "a step came after the acknowledgement"
    assert len(set(incidents)) == 1, "the steps name different incidents"


def main() -> int:
    plays = {"teams": teams, "escalation": escalation}
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.features.on_call", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the folder with the control plane and the agent"
    )
    parser.add_argument("play", choices=plays)
    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        installation.connect_agents(REGIONS)
        plays[options.play](installation)
    return 0


sys.exit(main())

"""Tests on-call scenarios with real processes. Exits with 1 if a receiver has incorrect alerts.

- `teams`: two teams monitor one host. One monitor degrades, both fail, and they recover in turn.
- `escalation`: the control plane is killed after the first escalation step, and the incident is
  acknowledged before the fourth.
"""

import argparse
import json
import sys
import time
from collections.abc import Mapping
from math import inf
from pathlib import Path

from harness.alerting import SERVICES, TEAMS, AlertReceivers, team_channels
from harness.clock import HarnessError, format_duration, sleep_until, wait_for
from harness.http_servers import PATH_HEADER
from harness.installation import Installation, new_installation
from harness.limits import REGIONS, SETTLE_TIMEOUT
from harness.spans import Span, State
from harness.timeline.limits import WARN_LATENCY
from harness.timeline.log import Fault, MonitorLog
from harness.timeline.target import target_handler

# Each escalation step is due this long after the first alert. The test acknowledges the incident
# before the last step, so the last step must never be sent.
ESCALATION_DELAYS_SECONDS = (3.0, 25.0, 30.0, 40.0)
# How late an escalation notification may arrive on a busy machine.
ESCALATION_TOLERANCE_SECONDS = 6.0


class MonitoredService:
    """A monitor whose target can be switched between up, degraded and down."""

    def __init__(
        self, installation: Installation, name: str, host: str, extra_fields: Mapping[str, object]
    ) -> None:
        self.log = MonitorLog()
        url = f"http://{installation.servers.listen(host, target_handler(self.log))}/"
        # Disable flap detection. The test changes state quickly, and a flapping monitor's alert
        # would stay open.
        timing_fields = {"interval": "2s", "timeout": "2s", "policy": {"flap": {"changes": 0}}}
        installation.api.create(
            "monitors", {"name": name, "target": url, **timing_fields, **extra_fields}
        )

    def set_state(self, state: State) -> None:
        self.log.faults = [Fault("all-regions", Span(time.time(), inf), state)]


def check_team_routing(installation: Installation) -> None:
    host = next(installation.target_hosts)
    alert_receivers = AlertReceivers(installation)
    warning_thresholds = {"latency": format_duration(WARN_LATENCY)}
    services = {
        team: MonitoredService(
            installation,
            team,
            host,
            {"notify": team_channels(team), "labels": {"owner": team}, "warn": warning_thresholds},
        )
        for team in TEAMS
    }

    def set_states_and_expect(
        red_state: State, blue_state: State, warnings: set[str], outages: set[str]
    ) -> None:
        for team, state in zip(TEAMS, (red_state, blue_state)):
            services[team].set_state(state)
        expected = {(service, team, False) for service in SERVICES for team in warnings}
        expected |= {(service, team, True) for service in SERVICES for team in outages}

        def open_alerts() -> set[tuple[str, str, bool]]:
            return {
                (alert.service, alert.team, alert.is_critical)
                for alert in alert_receivers.open_alerts()
            }

        try:
            wait_for("the right alerts", lambda: open_alerts() == expected, SETTLE_TIMEOUT)
        except HarnessError:
            raise AssertionError(
                f"red {red_state}, blue {blue_state}: these alerts are wrong: {open_alerts() ^ expected}"
            ) from None

    set_states_and_expect("degraded", "up", {"red"}, set())
    set_states_and_expect("down", "down", {"red"}, {"red", "blue"})
    set_states_and_expect("degraded", "down", {"red"}, {"blue"})
    set_states_and_expect("up", "up", set(), set())


def check_escalation(installation: Installation) -> None:
    api = installation.api
    arrival_times = dict[str, float]()
    incident_ids = list[str]()

    async def receive_webhook(headers: Mapping[str, str], body: bytes) -> int:
        arrival_times.setdefault(headers[PATH_HEADER].strip("/"), time.time())
        incident_ids.append(json.loads(body)["data"]["incident_id"])
        return 200

    address = installation.servers.listen(next(installation.target_hosts), receive_webhook)
    channel_names = [f"step-{number}" for number in range(len(ESCALATION_DELAYS_SECONDS) + 1)]
    for name in channel_names:
        config = {"url": f"http://{address}/{name}"}
        api.create(
            "channels", {"name": name, "kind": "webhook", "config": config, "default": False}
        )

    steps = [
        {"after": format_duration(delay), "channels": [name]}
        for delay, name in zip(ESCALATION_DELAYS_SECONDS, channel_names[1:])
    ]
    api.create("routes", {"name": "all", "channels": channel_names[:1], "escalate": steps})
    MonitoredService(installation, "shop", next(installation.target_hosts), {}).set_state("down")

    wait_for("the first step", lambda: channel_names[1] in arrival_times, SETTLE_TIMEOUT)
    with installation.control_plane_stopped(kill=True):
        pass
    restarted_at = time.time()
    wait_for("the third step", lambda: channel_names[3] in arrival_times, SETTLE_TIMEOUT)
    api.call("POST", f"incidents/{incident_ids[0]}/acknowledge")

    acknowledged_at = time.time()
    sleep_until(
        arrival_times[channel_names[0]]
        + ESCALATION_DELAYS_SECONDS[-1]
        + ESCALATION_TOLERANCE_SECONDS
    )
    for delay, name in zip(ESCALATION_DELAYS_SECONDS[:-1], channel_names[1:]):
        due_at = arrival_times[channel_names[0]] + delay
        print(f"{name} came {arrival_times[name] - due_at:.1f} s after its time")
        assert (
            due_at - ESCALATION_TOLERANCE_SECONDS
            < arrival_times[name]
            < max(due_at, restarted_at) + ESCALATION_TOLERANCE_SECONDS
        ), f"{name} is not in time"
    assert arrival_times.get(channel_names[-1], 0) < acknowledged_at + 1, (
        "a step came after the acknowledgement"
    )
    assert len(set(incident_ids)) == 1, "the steps name different incidents"


def main() -> int:
    scenarios = {"teams": check_team_routing, "escalation": check_escalation}
    parser = argparse.ArgumentParser(
        prog="python3 -m harness.features.on_call", description=__doc__
    )
    parser.add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    parser.add_argument("play", choices=scenarios)

    options = parser.parse_args()
    with new_installation(options.programs) as installation:
        installation.connect_agents(REGIONS)
        scenarios[options.play](installation)
    return 0


sys.exit(main())

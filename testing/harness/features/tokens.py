"""Checks that an outage of a shared OAuth token server causes one grouped alert."""

import argparse
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from harness.alerting import SERVICES, AlertReceivers, team_channels
from harness.clock import wait_for
from harness.installation import Installation, new_installation
from harness.limits import REGIONS, SETTLE_TIMEOUT
from harness.timeline.log import MonitorLog
from harness.timeline.target import target_handler

# The monitors use different intervals, so they become `unknown` at different times.
CHECK_INTERVALS = ("1s", "2s", "5s", "9s")
TOKEN_SERVER_DOWN = threading.Event()


class TokenServer(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response(503 if TOKEN_SERVER_DOWN.is_set() else 200)
        self.end_headers()
        self.wfile.write(json.dumps({"access_token": "a-token", "expires_in": 4}).encode())

    def log_message(self, *_: object) -> None:
        pass


def run_scenario(installation: Installation) -> None:
    api = installation.api
    host = next(installation.target_hosts)
    alert_receivers = AlertReceivers(installation)
    server = ThreadingHTTPServer((host, 0), TokenServer)
    threading.Thread(target=server.serve_forever, daemon=True).start()

    address = f"{host}:{server.server_port}"
    oauth_client = {
        "token_url": f"http://{address}/",
        "client_id": "monitor",
        "client_secret": "made up",
    }
    for interval in CHECK_INTERVALS:
        target_address = installation.servers.listen(
            next(installation.target_hosts), target_handler(MonitorLog())
        )
        url = f"http://{target_address}/"
        common_fields = {
            "http": {"auth": {"oauth2": oauth_client}},
            "notify": ["hook", *team_channels("red")],
        }
        api.create(
            "monitors",
            {"name": f"api-{interval}", "target": url, "interval": interval, **common_fields},
        )

    def all_verdicts_are(verdict: str) -> bool:
        return all(monitor["state"]["verdict"] == verdict for monitor in api.items("monitors"))

    def all_incidents_grouped() -> bool:
        incidents = api.items("incidents")
        return len(incidents) == len(CHECK_INTERVALS) and all(
            incident.get("group") for incident in incidents
        )

    wait_for("the first checks", lambda: all_verdicts_are("up"), SETTLE_TIMEOUT)
    TOKEN_SERVER_DOWN.set()
    wait_for(
        "the alerts",
        lambda: all_incidents_grouped() and len(alert_receivers.alerts) >= len(SERVICES),
        SETTLE_TIMEOUT,
    )
    assert all_verdicts_are("unknown"), "a monitor without a token has a verdict"
    TOKEN_SERVER_DOWN.clear()
    wait_for(
        "the end of the alerts",
        lambda: all_verdicts_are("up") and not alert_receivers.open_alerts(),
        SETTLE_TIMEOUT,
    )

    notifications = list(installation.notifications.values())
    print(
        *(f"{notification.type}: {notification.summary}" for notification in notifications),
        sep="\n",
    )
    received_alerts = [(alert.service, alert.is_critical) for alert in alert_receivers.alerts]
    # Count only the PagerDuty and Opsgenie alerts. Alertmanager does its own grouping, so it
    # receives one alert per monitor.
    counts = [received_alerts.count((service, True)) for service in ("pagerduty", "opsgenie")]
    assert counts == [1, 1] and set(received_alerts) == {(service, True) for service in SERVICES}, (
        f"the alerts are {received_alerts}"
    )
    opening_summaries = [
        notification.summary
        for notification in notifications
        if notification.type == "incident.opened"
    ]
    assert len(opening_summaries) == 1 and address in opening_summaries[0], (
        f"the notifications are {opening_summaries}"
    )


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m harness.features.tokens", description=__doc__)
    parser.add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    bin_dir: Path = parser.parse_args().programs
    with new_installation(bin_dir) as installation:
        installation.connect_agents(REGIONS)
        run_scenario(installation)
    return 0


sys.exit(main())

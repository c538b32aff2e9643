"""Monitors of several hosts share a token server, which fails and returns. The exit code is 1 for a wrong alert."""

import argparse
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from harness.alerting import SERVICES, Alerting, channels_of
from harness.clock import wait_for
from harness.installation import Installation, new_installation
from harness.limits import REGIONS, SETTLE_DEADLINE
from harness.timeline.log import MonitorLog
from harness.timeline.target import target

# The monitors lose their data one after the other.
INTERVALS = ("1s", "2s", "5s", "9s")
IS_BROKEN = threading.Event()


class TokenServer(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response(503 if IS_BROKEN.is_set() else 200)
        self.end_headers()
        self.wfile.write(json.dumps({"access_token": "a-token", "expires_in": 4}).encode())

    def log_message(self, *_: object) -> None:
        pass


def play(installation: Installation) -> None:
    api, host = installation.api, next(installation.target_hosts)
    alerting = Alerting(installation)
    server = ThreadingHTTPServer((host, 0), TokenServer)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    address = f"{host}:{server.server_port}"
    client = {"token_url": f"http://{address}/", "client_id": "monitor", "client_secret": "made up"}
    for interval in INTERVALS:
        url = f"http://{installation.servers.listen(next(installation.target_hosts), target(MonitorLog()))}/"
        shared = {"http": {"auth": {"oauth2": client}}, "notify": ["hook", *channels_of("red")]}
        api.create(
            "monitors", {"name": f"api-{interval}", "target": url, "interval": interval, **shared}
        )

    def all_are(verdict: str) -> bool:
        return all(one["state"]["verdict"] == verdict for one in api.items("monitors"))

    def all_are_notified() -> bool:
        incidents = api.items("incidents")
        return len(incidents) == len(INTERVALS) and all(one.get("group") for one in incidents)

    wait_for("the first checks", lambda: all_are("up"), SETTLE_DEADLINE)
    IS_BROKEN.set()
    wait_for(
        "the alerts",
        lambda: all_are_notified() and len(alerting.alerts) >= len(SERVICES),
        SETTLE_DEADLINE,
    )
    assert all_are("unknown"), "a monitor without a token has a verdict"
    IS_BROKEN.clear()
    wait_for(
        "the end of the alerts",
        lambda: all_are("up") and not alerting.open_alerts(),
        SETTLE_DEADLINE,
    )
    notifications = list(installation.notifications.values())
    print(*(f"{one.type}: {one.summary}" for one in notifications), sep="\n")
    held = [(one.service, one.is_critical) for one in alerting.alerts]
    # Alertmanager gets an alert for each monitor, and groups them itself.
    counts = [held.count((service, True)) for service in ("pagerduty", "opsgenie")]
    assert counts == [1, 1] and set(held) == {(service, True) for service in SERVICES}, (
        f"the alerts are {held}"
    )
    opened = [one.summary for one in notifications if one.type == "incident.opened"]
    assert len(opened) == 1 and address in opened[0], f"the notifications are {opened}"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m harness.features.tokens", description=__doc__)
    parser.add_argument(
        "programs", type=Path, help="the folder with the control plane and the agent"
    )
    programs: Path = parser.parse_args().programs
    with new_installation(programs) as installation:
        installation.connect_agents(REGIONS)
        play(installation)
    return 0


sys.exit(main())

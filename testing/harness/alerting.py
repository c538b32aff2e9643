"""Records the alerts sent to a real Alertmanager, and to mocks of PagerDuty and Opsgenie.

The mocks follow the services' documentation, and treat every open alert as acknowledged: triggering
it again neither notifies anyone nor changes its severity. Notes are discarded.
"""

import json
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from http.client import HTTPException
from math import inf

from .addresses import free_address
from .api import Api
from .clock import INTERRUPTED, HarnessError, wait_for
from .http_servers import PATH_HEADER
from .installation import Installation
from .limits import START_TIMEOUT

TEAMS = ("red", "blue")
SERVICES = ("pagerduty", "opsgenie", "alertmanager")
ALERTMANAGER_POLL_SECONDS = 0.5


@dataclass
class Alert:
    service: str
    team: str
    # The key identifies the alert in the receiving service. It is PagerDuty's deduplication key,
    # Opsgenie's alias, or Alertmanager's `incident` label. If an incident alerts a second time, the
    # new alert has a different key.
    key: str
    is_critical: bool
    opened_at: float
    closed_at: float = inf

    @property
    def incident(self) -> str:
        """The incident ID, which is the prefix of the key."""
        return "-".join(self.key.split("-")[:5])


def team_channels(team: str) -> list[str]:
    return [f"pagerduty-{team}", f"opsgenie-{team}", "alertmanager"]


class AlertReceivers:
    def __init__(self, installation: Installation) -> None:
        """Starts the alert receivers, and creates their notification channels.

        None of these channels is a default channel.
        """
        self.alerts: list[Alert] = []
        self.address = installation.servers.listen(installation.host, self.handle_alert_request)
        self.alertmanager = Api(free_address(installation.host))
        directory = installation.directory
        config_file = directory / "alertmanager.yml"
        config_file.write_text("route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n")
        options = [
            f"--config.file={config_file}",
            f"--storage.path={directory}/alertmanager",
            "--cluster.listen-address=",
        ]
        options += [f"--web.listen-address={self.alertmanager.address}", "--log.level=error"]
        self.process = installation.spawn(["prometheus-alertmanager", *options], "alertmanager.log")
        wait_for("Alertmanager", lambda: self.alertmanager.responds_ok("/-/ready"), START_TIMEOUT)

        threading.Thread(target=self.watch_alertmanager, daemon=True).start()
        configs = {"alertmanager": {"url": f"http://{self.alertmanager.address}"}}
        for team in TEAMS:
            url = f"http://{self.address}/{team}"
            configs[f"pagerduty-{team}"] = {"url": url, "routing_key": "k" * 32}
            configs[f"opsgenie-{team}"] = {"url": url, "api_key": "k" * 32}

        for name, config in configs.items():
            channel = {"name": name, "kind": name.split("-")[0], "config": config, "default": False}
            installation.api.create("channels", channel)

    def open_alerts(self) -> list[Alert]:
        return [alert for alert in list(self.alerts) if alert.closed_at == inf]

    def trigger(self, key: tuple[str, str, str], is_critical: bool) -> None:
        if key not in {(alert.service, alert.team, alert.key) for alert in self.open_alerts()}:
            self.alerts.append(Alert(*key, is_critical, time.time()))

    def resolve(self, key: tuple[str, str, str]) -> None:
        for alert in self.open_alerts():
            if (alert.service, alert.team, alert.key) == key:
                alert.closed_at = time.time()

    async def handle_alert_request(self, headers: Mapping[str, str], body: bytes) -> int:
        team, *path = headers[PATH_HEADER].split("?")[0].strip("/").split("/")
        event = json.loads(body)
        match path, event.get("event_action"):
            case ["v2", "enqueue"], "trigger":
                self.trigger(
                    ("pagerduty", team, event["dedup_key"]),
                    event["payload"]["severity"] == "critical",
                )
            case ["v2", "enqueue"], "resolve":
                self.resolve(("pagerduty", team, event["dedup_key"]))
            case ["v2", "alerts"], None:
                self.trigger(("opsgenie", team, event["alias"]), event["priority"] == "P1")
            case ["v2", "alerts", alias, "close"], None:
                self.resolve(("opsgenie", team, alias))
            case ["v2", "alerts", _, "notes" | "priority"], None:
                pass
            case _:
                return 400
        return 202

    def watch_alertmanager(self) -> None:
        while self.process.poll() is None and not INTERRUPTED.wait(ALERTMANAGER_POLL_SECONDS):
            with suppress(OSError, HTTPException, HarnessError):
                label_sets = [
                    alert["labels"] for alert in self.alertmanager.call("GET", "/api/v2/alerts")
                ]
                firing_severities = {
                    ("alertmanager", labels.get("owner", ""), labels["incident"]): labels[
                        "severity"
                    ]
                    for labels in label_sets
                }
                for alert in self.open_alerts():
                    key = (alert.service, alert.team, alert.key)
                    if alert.service == "alertmanager" and key not in firing_severities:
                        self.resolve(key)
                for key, severity in firing_severities.items():
                    self.trigger(key, severity == "critical")

"""Receivers with state: the real Alertmanager, and models of PagerDuty and Opsgenie for each team.

The models follow the services' documentation. They treat every open alert as acknowledged: a trigger with its key
notifies nobody and changes no severity. A note for an alert that is not open is lost.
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
from .clock import INTERRUPTED, Broken, wait_for
from .http_servers import PATH
from .installation import Installation
from .limits import START_DEADLINE

TEAMS = ("red", "blue")
SERVICES = ("pagerduty", "opsgenie", "alertmanager")
ALERTMANAGER_POLL = 0.5


@dataclass
class Alert:
    service: str
    team: str
    # The deduplication key, alias or label. A re-alert opens a second alert for the same incident.
    key: str
    is_critical: bool
    opened_at: float
    closed_at: float = inf

    @property
    def incident(self) -> str:
        """The incident ID, with which every key starts."""
        return "-".join(self.key.split("-")[:5])


def channels_of(team: str) -> list[str]:
    return [f"pagerduty-{team}", f"opsgenie-{team}", "alertmanager"]


class Alerting:
    def __init__(self, installation: Installation) -> None:
        """Starts the receivers and creates their channels. Only monitors that name them use them."""
        self.alerts: list[Alert] = []
        self.address = installation.servers.listen(installation.host, self.handle)
        self.manager = Api(free_address(installation.host))
        folder = installation.folder
        file = folder / "alertmanager.yml"
        file.write_text("route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n")
        options = [
            f"--config.file={file}",
            f"--storage.path={folder}/alertmanager",
            "--cluster.listen-address=",
        ]
        options += [f"--web.listen-address={self.manager.address}", "--log.level=error"]
        self.process = installation.spawn(["prometheus-alertmanager", *options], "alertmanager.log")
        wait_for("Alertmanager", lambda: self.manager.accepts("/-/ready"), START_DEADLINE)
        threading.Thread(target=self.watch_alertmanager, daemon=True).start()
        configs = {"alertmanager": {"url": f"http://{self.manager.address}"}}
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
        if key not in {(one.service, one.team, one.key) for one in self.open_alerts()}:
            self.alerts.append(Alert(*key, is_critical, time.time()))

    def resolve(self, key: tuple[str, str, str]) -> None:
        for one in self.open_alerts():
            if (one.service, one.team, one.key) == key:
                one.closed_at = time.time()

    async def handle(self, headers: Mapping[str, str], body: bytes) -> int:
        team, *path = headers[PATH].split("?")[0].strip("/").split("/")
        sent = json.loads(body)
        match path, sent.get("event_action"):
            case ["v2", "enqueue"], "trigger":
                self.trigger(
                    ("pagerduty", team, sent["dedup_key"]),
                    sent["payload"]["severity"] == "critical",
                )
            case ["v2", "enqueue"], "resolve":
                self.resolve(("pagerduty", team, sent["dedup_key"]))
            case ["v2", "alerts"], None:
                self.trigger(("opsgenie", team, sent["alias"]), sent["priority"] == "P1")
            case ["v2", "alerts", alias, "close"], None:
                self.resolve(("opsgenie", team, alias))
            case ["v2", "alerts", _, "notes" | "priority"], None:
                pass
            case _:
                return 400
        return 202

    def watch_alertmanager(self) -> None:
        while self.process.poll() is None and not INTERRUPTED.wait(ALERTMANAGER_POLL):
            with suppress(OSError, HTTPException, Broken):
                labels = [alert["labels"] for alert in self.manager.call("GET", "/api/v2/alerts")]
                firing = {
                    ("alertmanager", one.get("owner", ""), one["incident"]): one["severity"]
                    for one in labels
                }
                for alert in self.open_alerts():
                    key = (alert.service, alert.team, alert.key)
                    if alert.service == "alertmanager" and key not in firing:
                        self.resolve(key)
                for key, severity in firing.items():
                    self.trigger(key, severity == "critical")

"""Compares the figures in the console, reports and the CLI with what the test really did."""

import asyncio
import json
import ssl
import time
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from threading import Event
from typing import Any
from urllib.parse import urlsplit

from cryptography import x509

from harness.agreement.pki import authority, issue
from harness.clock import wait_for

from .browser import Browser
from .edge import run_in_background
from .shell import ShellCase

# Each outage has its own network and error, so that only the monitors on `SHARED_HOST` form a group.
TLS_HOST = "127.0.2.1"
SHARED_HOST = "127.0.3.1"
HOST_BY_MONITOR = {"flapping": "127.0.4.1", "twice": "127.0.5.1", "gone": "127.0.6.1"}
STATUS_BY_MONITOR = {"flapping": 502, "twice": 503, "gone": 504}
SHARED_MONITORS = [f"web-{number}" for number in range(6)]
SLOW_REGION = "us-east"
SLOW_RESPONSE_SECONDS = 0.4
SLO_TARGET = 99
CERTIFICATE_AGE_DAYS = 80
# Five checks in each of two regions.
OUTAGE_CHECKS = 10


class ConsoleFigures(ShellCase):
    async def handle_request(self, headers: Mapping[str, str], _body: bytes) -> int:
        monitor, region, _ = headers["x-hyperverge-check"].split("/")
        if (monitor, region) == ("distant", SLOW_REGION):
            await asyncio.sleep(SLOW_RESPONSE_SECONDS)
        return STATUS_BY_MONITOR.get(monitor, 500) if monitor in self.failing else 200

    def serve_https(self, days: int, redirect_to: str = "") -> str:
        """Starts a server whose certificate expires in `days`, and returns its `host:port`."""
        is_down = self.https_outage.is_set

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                status = 302 if redirect_to else 200
                self.send_response(503 if is_down() else status)
                self.send_header("Location", f"https://{redirect_to}/")
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: Any) -> None:
                pass

        names = x509.SubjectAlternativeName([x509.IPAddress(ip_address(TLS_HOST))])
        identity = issue(f"days-{days}", self.ca, names, days=(-CERTIFICATE_AGE_DAYS, days))
        path = self.directory / f"days-{days}.pem"
        path.write_bytes(identity.pem + identity.key_pem)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(path)
        server = self.enterContext(ThreadingHTTPServer((TLS_HOST, 0), Handler))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        run_in_background(server.serve_forever)
        self.addCleanup(server.shutdown)
        return f"{TLS_HOST}:{server.server_port}"

    def create_certificate_monitors(self) -> dict[int, str]:
        """Returns the hosts, keyed by the days until their certificates expire."""
        self.https_outage = Event()
        hosts = {days: self.serve_https(days) for days in (5, 12, 100)}
        hosts[200] = self.serve_https(200, redirect_to=hosts[12])
        timing = {"interval": "3s", "timeout": "3s"}
        self.create_monitor("redirected", target=f"https://{hosts[200]}/", **timing)
        steps = [{"name": "home", "path": "/"}, {"name": "pay", "url": f"https://{hosts[5]}/"}]
        flow = {"kind": "flow", "target": f"https://{hosts[100]}/", "flow": {"steps": steps}}
        self.create_monitor("checkout", **flow, **timing)
        self.create_monitor("strict", **flow, **timing, warn={"certificate_days": 10})
        return hosts

    def create_monitors_on(self, host: str, names: list[str]) -> None:
        address = self.installation.servers.listen(host, self.handle_request)
        for name in names:
            self.create_monitor(name, target=f"http://{address}/")

    def set_failing(self, names: set[str]) -> None:
        """Makes exactly these monitors fail, and waits until the verdicts agree."""
        self.failing = names

        def has_expected_verdicts() -> bool:
            return all(
                monitor["state"]["verdict"] == ("down" if monitor["name"] in names else "up")
                for monitor in self.api.items("monitors")
                if monitor["name"] in (*HOST_BY_MONITOR, *SHARED_MONITORS)
            )

        wait_for(f"outages of {sorted(names)}", has_expected_verdicts)

    def wait_for_incident(self, text: str) -> None:
        wait_for(repr(text), lambda: text in json.dumps(self.api.items("incidents")))

    def wait_for_alerts(self, monitor: str, count: int) -> list[Any]:
        def list_alerts() -> list[Any]:
            opened = [item for item in self.notifications if item["type"] == "incident.opened"]
            return [item["data"] for item in opened if item["data"]["subject"]["name"] == monitor]

        wait_for(f"{count} alerts for {monitor}", lambda: len(list_alerts()) >= count)
        return list_alerts()

    def cause_outages(self) -> None:
        """Gives `flapping` three outages, `twice` two, and leaves two shared monitors down."""
        self.set_failing(set())
        self.set_failing(set(SHARED_MONITORS[:3]))
        self.wait_for_incident(f"3 monitors on the host {SHARED_HOST} are down")

        still_down = set(SHARED_MONITORS[:2])
        self.set_failing({*HOST_BY_MONITOR, *still_down})
        for name in HOST_BY_MONITOR:
            self.wait_for_alerts(name, 1)
        self.set_failing(still_down)
        self.api.call("DELETE", "monitors/gone")
        self.set_failing({"flapping", *still_down})
        self.check_old_link()
        self.set_failing(still_down)
        self.set_failing({"flapping", "twice", *still_down})
        self.wait_for_alerts("twice", 2)
        self.set_failing(still_down)

    def check_old_link(self) -> None:
        old, new = self.wait_for_alerts("flapping", 2)
        page = self.api.raw_request("GET", urlsplit(old["acknowledge_url"]).path)[1].decode()
        self.assertIn("<h1>flapping has failed again</h1>", page)
        self.assertIn(f"#incident-{new['incident_id']}", page)
        self.old_incident = old["incident_id"]

    def check_month_budget(self) -> None:
        """The SLO and this month's report both allow downtime for the rest of the month."""
        now = datetime.now(UTC)
        month_start = now.replace(day=1, hour=0, minute=0, second=0, microsecond=0)
        month_end = (month_start + timedelta(days=31)).replace(day=1)
        [row] = self.api.call("GET", f"reports?month={now:%Y-%m}")["objectives"]
        for budget in (row["budget"], self.api.call("GET", "objectives/month")["state"]["budget"]):
            counted_seconds = budget["good_seconds"] + budget["bad_seconds"]
            allowed = (month_end.timestamp() - time.time() + counted_seconds) * (
                1 - SLO_TARGET / 100
            )
            self.assertAlmostEqual(budget["allowed_seconds"], allowed, delta=1)

    def check_outage_is_not_a_renewal(self, hosts: dict[int, str]) -> None:
        """During the outage, checks only reach the hosts whose certificates expire last."""

        def list_warnings() -> list[Any]:
            incidents = self.api.items("incidents", subject="monitor")
            warnings = [item for item in incidents if item["cause"] == "certificate_days"]
            return [item for item in warnings if item["subject"]["name"] == "checkout"]

        def has_lasted() -> bool:
            results = self.api.call("GET", "monitors/checkout/results?limit=100")["items"]
            failures = [item for item in results if item["outcome"] == "fail"]
            return len({(item["region"], item["slot"]) for item in failures}) >= OUTAGE_CHECKS

        self.https_outage.set()
        wait_for("the outage to outlast the warning's three checks", has_lasted)
        expiring = self.api.items("expirations", within="30d")
        self.assertEqual([item["host"] for item in expiring], [hosts[5], hosts[12]])
        self.assertEqual([item["resolved_at"] for item in list_warnings()], [None])

        self.https_outage.clear()
        only_home = {"flow": {"steps": [{"name": "home", "path": "/"}]}}
        self.api.call("PATCH", "monitors/checkout", only_home)
        wait_for("the end of the warning", lambda: list_warnings()[0]["resolved_at"])
        [warning] = list_warnings()
        self.assertIn(f"no longer connects to {hosts[5]}", warning["summary"])

    def test_screens_show_the_true_figures(self) -> None:
        self.start_with_cli()
        browser = Browser(self, "figures.mjs")
        self.ca = authority("ca", None)
        (self.directory / "ca.pem").write_bytes(self.ca.pem)
        self.installation.connect_agents(
            ("eu-west", SLOW_REGION), {"tls.ca_file": str(self.directory / "ca.pem")}
        )
        hosts = self.create_certificate_monitors()
        self.create_monitor("distant", interval="2s", timeout="2s")
        self.create_monitors_on(SHARED_HOST, SHARED_MONITORS)
        for name, host in HOST_BY_MONITOR.items():
            self.create_monitors_on(host, [name])
        slo = {"name": "month", "monitors": ["flapping"], "target": SLO_TARGET, "window": "month"}
        self.api.create("objectives", slo | {"alerts": False})

        self.cause_outages()
        self.check_month_budget()
        self.wait_for_incident(f"checkout: certificate of {hosts[5]} expires in 4d")
        self.wait_for_incident(f"{hosts[5]}: certificate expires in 4 days")
        self.assertIn(
            f"Certificate of {hosts[12]} expires in 11 days",
            self.shell("hyperverge monitors show redirected").stdout,
        )
        top = json.loads(self.shell("hyperverge monitors top --json").stdout)["items"]
        self.assertEqual(
            [(item["monitor"], item["alerts"], item["outages"]) for item in top[:2]],
            [("flapping", 2, 3), ("twice", 2, 2)],
        )
        wait_for(
            "the certificates",
            lambda: len(self.api.items("expirations", within="365d")) == len(hosts),
        )
        browser.expect(
            {
                "hosts": hosts,
                "sharedHost": SHARED_HOST,
                "slowRegion": SLOW_REGION,
                "oldIncident": self.old_incident,
            }
        )
        self.check_outage_is_not_a_renewal(hosts)

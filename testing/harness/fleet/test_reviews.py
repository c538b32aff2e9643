"""Tests for routine reviews: expiry dates, alert counts and reverting a monitor's changes."""

import json
import os
import time
from contextlib import ExitStack

from harness.clock import format_timestamp, wait_for
from harness.database import scratch_database

from .browser import Browser
from .edge import DOMAIN, CertificateAuthority, ClientProfile, EdgeServer
from .shell import ShellCase

TLS_HOST = "127.0.0.2"
DAY = 86_400


class Reviews(ShellCase):
    def create_monitor(self, name, **fields):
        return super().create_monitor(name, **{"interval": "4s", "timeout": "4s", **fields})

    def run_json(self, command):
        return json.loads(self.shell(f"hyperverge {command} --json").stdout)["items"]

    def start_installation(self):
        self.start_with_cli()
        self.ca = CertificateAuthority(self.directory)
        settings = {"tls.ca_file": str(self.ca.certificate_path), "domains.registries": ""}
        self.installation.connect_agent("eu-west", settings)

    def create_expiring_monitors(self):
        """Creates two monitors for a certificate with 20 days left, and a domain with 60."""
        edge_server = EdgeServer(self.enterContext(ExitStack()), TLS_HOST, dns_port=0)
        edge_server.clients[self.host] = ClientProfile("192.0.2.7", self.ca.issue("soon", 20))
        for name in ("cart", "search"):
            self.create_monitor(
                name,
                kind="tls",
                target=f"{TLS_HOST}:{edge_server.port}",
                tls={"server_name": f"www.{DOMAIN}"},
                labels={"team": name},
            )

        async def respond(_headers, _body):
            return 200

        expiry = {
            "eventAction": "expiration",
            "eventDate": format_timestamp(time.time() + 60 * DAY),
        }
        record = {"objectClassName": "domain", "ldhName": "example.com", "events": [expiry]}
        registry = self.installation.servers.listen(self.host, respond, json.dumps(record).encode())
        domain = {"kind": "domain", "target": "example.com", "interval": "1h"}
        self.create_monitor("registration", **domain, domain={"server": f"http://{registry}/"})
        wait_for(
            "the expiry dates",
            lambda: (
                [item["monitor_count"] for item in self.api.items("expirations", within="90d")]
                == [2, 1]
            ),
        )

    def cause_alert(self):
        self.failing.add("shop")
        self.create_monitor("shop", title="Storefront <b>EU</b>")
        self.wait_for_notification("incident.opened")

    def check_cli(self):
        self.start_installation()
        self.create_expiring_monitors()
        [certificate] = self.run_json("monitors expiring")
        self.assertEqual(certificate["monitors"], ["cart", "search"])
        [certificate] = self.run_json("monitors expiring --within 90 -l team=cart")
        self.assertEqual(certificate["monitors"], ["cart"])
        [domain] = self.run_json("monitors expiring --within 90d --type domain")
        self.assertEqual(domain["host"], "example.com")
        self.assertEqual(self.run_json("monitors expiring --within 10d"), [])
        self.shell("hyperverge monitors pause registration")
        self.assertEqual(self.run_json("monitors expiring --within 90d --type domain"), [])

        self.cause_alert()
        top = self.run_json("monitors top")[0]
        self.assertEqual((top["monitor"], top["alerts"], top["incidents"]), ("shop", 1, 1))
        self.assertEqual(self.run_json("monitors top --until 1h"), [])
        for text in ("storefront", "[DOWN] Storefront <b>EU</b>: HTTP 500 in eu-west"):
            [incident] = self.run_json(f"incidents list --search '{text}'")
            self.assertEqual(incident["subject"]["name"], "shop")

        self.shell("hyperverge monitors edit shop --interval 5m")
        self.shell("hyperverge monitors revert shop --dry-run")
        self.assertEqual(self.api.call("GET", "monitors/shop")["interval"], "5m")
        self.shell("hyperverge monitors revert shop")
        self.assertEqual(
            [(item["actor"], item["changes"]) for item in self.run_json("monitors changes shop")],
            [
                ("token ci", {"interval": ["5m", "4s"]}),
                ("token ci", {"interval": ["4s", "5m"]}),
                ("owner@example.com", {}),
            ],
        )

        # A revert follows a renamed channel, even if another channel has taken its old name.
        self.shell(
            "hyperverge monitors edit shop --notify hook && hyperverge monitors edit shop --interval 9s"
        )
        self.shell("hyperverge channels edit hook --name pager")
        self.shell(f"hyperverge channels create hook --type webhook --url http://{self.target}/")
        self.shell("hyperverge monitors revert shop")
        monitor = self.api.call("GET", "monitors/shop")
        self.assertEqual((monitor["interval"], monitor["notify"]), ("4s", ["pager"]))
        self.shell(
            "hyperverge monitors edit shop --notify hook && hyperverge channels delete pager"
        )
        self.assertIn(
            "does not exist", self.shell("hyperverge monitors revert shop --dry-run", 5).stderr
        )

    def test_cli_on_sqlite(self):
        self.check_cli()

    def test_cli_on_postgres(self):
        url = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        self.control_plane.configure({"database.url": url})
        self.check_cli()

    def test_renewed_certificate_is_not_listed_for_an_offline_region(self):
        self.start_installation()
        offline = self.installation.connect_agent(
            "us-east", {"tls.ca_file": str(self.ca.certificate_path)}
        )
        edge_server = EdgeServer(self.enterContext(ExitStack()), TLS_HOST, dns_port=0)
        edge_server.clients[self.host] = ClientProfile("192.0.2.7", self.ca.issue("soon", 20))
        target = f"{TLS_HOST}:{edge_server.port}"
        self.create_monitor("cart", kind="tls", target=target, tls={"server_name": f"a.{DOMAIN}"})
        wait_for(
            "results from both regions",
            lambda: len({item["region"] for item in self.api.items("monitors/cart/results")}) == 2,
        )
        wait_for("the expiry date", lambda: self.api.items("expirations"))

        offline.stop(kill=False)
        edge_server.clients[self.host] = ClientProfile("192.0.2.7", self.ca.issue("renewed", 80))
        wait_for("the renewal", lambda: not self.api.items("expirations"))
        self.assertEqual(len(self.api.items("expirations", within="90d")), 1)

    def test_secret_edit_and_foreign_file_are_explained(self):
        self.start_with_cli()
        self.create_monitor("shop", http={"auth": {"bearer": "first-secret"}})
        edit = self.shell("hyperverge monitors edit shop --set http.auth.bearer=second-secret")
        self.assertIn("shop: http.auth updated", edit.stderr)

        (self.directory / "kuma.json").write_text('{"version": "1.23", "monitorList": []}')
        apply = self.shell("! hyperverge apply -f kuma.json --yes")
        self.assertIn("hyperverge import kuma.json", apply.stderr)
        self.assertIn("name its format", self.shell("hyperverge import -", 2).stderr)

    def test_revert_asks_for_a_replaced_secret_and_never_shows_one(self):
        self.start_with_cli()
        self.create_monitor("shop", http={"headers": {"Authorization": "Bearer first-secret"}})
        change = {"interval": "5m", "http": {"headers": {"Authorization": "Bearer second-secret"}}}
        self.api.call("PATCH", "monitors/shop", change)

        revert = "hyperverge monitors revert shop"
        self.assertIn("must be re-entered", self.shell(revert, 5).stderr)
        self.shell(f"{revert} --set http.headers.Authorization=__redacted__")
        revisions = self.api.items("monitors/shop/revisions")
        self.assertNotIn("-secret", json.dumps(revisions))
        self.assertEqual(
            [sorted(item["changes"]) for item in revisions],
            [["interval"], ["interval", "secrets"], []],
        )

        self.api.call("PATCH", "monitors/shop", {"http": {"headers": {"Authorization": "third"}}})
        self.assertIn("must be re-entered", self.shell(revert, 5).stderr)

    def test_revert_does_not_mix_two_urls(self) -> None:
        self.start_with_cli()
        url = f"http://{self.target}/v1"
        self.create_monitor("shop", target=f"{url}/k4Jq81LmZx7Pw2Rt9Vy5/cards")
        self.api.call("PATCH", "monitors/shop", {"target": f"{url}/Qz8rTe4fLV9Kxa7Nw3Hb/invoices"})
        self.assertIn("must be re-entered", self.shell("hyperverge monitors revert shop", 5).stderr)

    def test_console(self):
        self.start_installation()
        browser = Browser(self, "reviews.mjs")
        self.create_expiring_monitors()
        self.cause_alert()
        self.api.call("PATCH", "monitors/shop", {"interval": "5s"})
        browser.expect({"host": TLS_HOST})

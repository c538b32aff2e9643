"""Tests that the console and the CLI report what an action really did."""

import asyncio
import json
import os
import signal
import ssl
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any

from harness.addresses import free_address
from harness.clock import wait_for

from .browser import Browser
from .case import TIMEOUT
from .certificates import create_certificate
from .shell import ShellCase


class ConsoleOutcomes(ShellCase):
    def setUp(self) -> None:
        super().setUp()
        self.tokens_at_target: list[str] = []
        self.pager_status = 404
        self.pager_log: list[int] = []
        create_certificate(self.directory, "ca")
        self.control_plane.configure({"tls.ca_file": str(self.directory / "ca.pem")})

    async def handle_request(self, headers: Mapping[str, str], _body: bytes) -> int:
        self.tokens_at_target.append(headers["authorization"])
        return 200

    async def handle_pager(self, _headers: Mapping[str, str], _body: bytes) -> int:
        self.pager_log.append(self.pager_status)
        return self.pager_status

    def test_outcomes_match_what_happened(self) -> None:
        self.start_with_cli(("eu",))
        self.browser = Browser(self, "outcomes.mjs")
        self.browser.wait_until_ready()
        self.check_restored_secret()
        self.check_rotated_secret()
        self.check_resend()
        self.check_warnings()
        self.check_reports()
        self.check_email_readiness()
        self.browser.expect({"step": "signOut"})
        self.check_https_readiness()

    def wait_for_token(self, token: str) -> None:
        wait_for(token, lambda: self.tokens_at_target[-1:] == [f"Bearer {token}"])

    def check_restored_secret(self) -> None:
        shop = self.create_monitor("shop", http={"auth": {"bearer": "right"}})
        self.api.call("PATCH", "monitors/shop", {"http": {"auth": {"bearer": "wrong"}}})
        self.api.call("PATCH", "monitors/shop", {"title": "Shop"})
        self.wait_for_token("wrong")

        # Only the revision before the new token is affected, even on a later page.
        tokens, query = [], ""
        for _ in range(3):
            page = self.api.call("GET", f"monitors/shop/revisions?limit=1{query}")
            tokens.append(page["items"][0]["spec"]["http"]["auth"]["bearer"])
            query = f"&cursor={page.get('next_cursor')}"
        self.assertEqual(tokens, ["__redacted__", "__redacted__", "__redacted__outdated__"])

        revert = self.shell("hyperverge monitors revert shop --to 1", 5)
        self.assertIn("must be re-entered", revert.stderr)
        self.browser.step({"step": "restore", "id": shop})
        self.wait_for_token("right")
        self.assertEqual(self.api.call("GET", "monitors/shop")["revision"], 4)

    def check_rotated_secret(self) -> None:
        self.api.create("secrets", {"name": "Api_Key", "value": "first", "hosts": [self.host]})
        self.api.call(
            "PATCH", "monitors/shop", {"http": {"auth": {"bearer": "{{secret.Api_Key}}"}}}
        )
        self.api.call("PATCH", "secrets/Api_Key", {"value": "second"})
        self.wait_for_token("second")
        rotation, edit = self.api.items("monitors/shop/revisions")[:2]
        self.assertEqual(list(rotation["changes"]), ["secret.Api_Key"])
        self.assertEqual(rotation["actor"], edit["actor"])

    def fail_pending_notifications(self) -> None:
        """Disables the pager, which moves its notifications to the dead-letter queue."""
        self.api.call("PATCH", "channels/pager", {"enabled": False})
        wait_for("a failed notification", lambda: self.api.items("dead-letters"))
        self.api.call("PATCH", "channels/pager", {"enabled": True})

    def check_resend(self) -> None:
        url = f"http://{self.installation.servers.listen(self.host, self.handle_pager)}/"
        channel = {"name": "pager", "kind": "webhook", "default": False, "config": {"url": url}}
        self.api.create("channels", channel)
        job = {"name": "job", "kind": "heartbeat", "target": "job", "interval": "1h"}
        self.api.create("monitors", job | {"notify": ["pager"]})
        ping_url = self.api.call("GET", "monitors/job/heartbeat")["url"]
        self.api.raw_request("GET", ping_url.split(self.installation.address)[1] + "/1")
        wait_for(
            "a rejected alert", lambda: self.api.call("GET", "channels/pager")["failing_since"]
        )

        self.fail_pending_notifications()
        attempts = len(self.pager_log)
        self.browser.step({"step": "resendAllFails"})
        self.assertEqual(set(self.pager_log[attempts:]), {404})

        self.fail_pending_notifications()
        resend = self.shell("hyperverge failed-notifications resend-all", 8)
        self.assertIn("HTTP 404", resend.stderr)

        self.fail_pending_notifications()
        self.pager_status = 200
        self.browser.step({"step": "resendSucceeds"})
        self.assertEqual(self.pager_log[-1], 200)

    def check_warnings(self) -> None:
        rotation = {
            "channels": ["pager", "hook"],
            "every": "1w",
            "starts": "2026-01-05T09:00",
            "time_zone": "UTC",
        }
        route = {"name": "ops", "channels": ["hook"], "match": {"labels": {"app": "shop"}}}
        self.api.create("routes", route | {"rotation": rotation})
        on_call = self.api.call("GET", "routes/ops")["on_call"]["current"]["channel"]
        self.browser.step({"step": "warnings", "channel": on_call})
        self.assertFalse(self.api.call("GET", f"channels/{on_call}")["enabled"])
        self.assertTrue(self.api.items("agents")[0]["draining"])
        drain = self.shell("hyperverge agents drain --region eu")
        self.assertIn("region eu has no other agent online", drain.stderr)

    def check_reports(self) -> None:
        schedule = {"name": "acme", "to": ["acme@example.com"], "labels": {"customer": "acme"}}
        self.api.create("report-schedules", schedule)
        self.browser.step({"step": "emptyReport"})
        self.assertEqual(self.api.call("GET", "report-schedules/acme")["state"]["mails"], [])

        self.api.create("report-schedules", {"name": "all", "to": ["ops@example.com"]})
        too_new = self.shell("! hyperverge report-schedules send all")
        self.assertIn("created after its period ended", too_new.stderr)

        # A correction gives the monitor a row in last month's report.
        self.create_monitor("late", enabled=False)
        last_month = datetime.now(UTC).replace(day=1) - timedelta(days=2)
        period = f"--from {last_month:%F}T10:00Z --to {last_month:%F}T11:00Z"
        self.shell(f"hyperverge corrections add-outage Unrecorded --monitor late {period}")
        self.assertIn("(sent ", self.shell("hyperverge report-schedules send all").stdout)
        emails = self.installation.mailbox.emails
        self.assertEqual([email["to"] for email in emails], ["ops@example.com"])

    def start_https_proxy(self, name: str, alt_name: str) -> str:
        """Starts a server that responds like a proxy for the control plane, and returns its URL."""
        create_certificate(self.directory, name, alt_name=alt_name, issuer="ca")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.directory / f"{name}.pem", self.directory / f"{name}.key")
        body = json.dumps(self.api.call("GET", "/health")).encode()

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
            writer.close()

        startup = asyncio.start_server(serve, self.host, 0, ssl=context)
        loop = self.installation.servers.loop
        server = asyncio.run_coroutine_threadsafe(startup, loop).result(TIMEOUT)
        return f"https://{self.host}:{server.sockets[0].getsockname()[1]}"

    def get_readiness_item(self, item_id: str) -> Any:
        items = self.api.call("GET", "readiness")["items"]
        return next(item for item in items if item["id"] == item_id)

    def restart_with(self, settings: dict[str, str]) -> None:
        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.configure(settings)

    def check_email_readiness(self) -> None:
        self.assertTrue(self.get_readiness_item("email")["ready"])
        self.control_plane.configure({"mail.smtp_url": f"smtp://{free_address(self.host)}"})
        os.kill(self.control_plane.pid, signal.SIGHUP)
        wait_for("the stopped mail server", lambda: not self.get_readiness_item("email")["ready"])
        self.browser.step({"step": "readiness"})

    def check_https_readiness(self) -> None:
        # No email is queued or sent from here on, so nothing connects to the default SMTP port.
        del self.control_plane.settings["mail.smtp_url"]
        for url, is_ready in (
            (self.start_https_proxy("other", "DNS:other.test"), False),
            (f"https://{free_address(self.host)}", False),
            (self.start_https_proxy("proxy", f"IP:{self.host}"), True),
        ):
            self.restart_with({"server.public_url": url})
            item = self.get_readiness_item("https")
            self.assertEqual(item["ready"], is_ready, item)
            self.assertIn(url, item["summary"])
        self.assertIn("needed for: scheduled reports", self.get_readiness_item("email")["summary"])

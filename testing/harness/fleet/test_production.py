"""Prepares an installation for production: SMTP settings, required 2FA and the readiness checklist."""

import json
from urllib.parse import urlsplit

from harness.clock import wait_for

from .browser import Browser
from .case import DEADLINE
from .shell import ShellCase


class Production(ShellCase):
    def setUp(self) -> None:
        super().setUp()
        del self.plane.settings["mail.smtp_url"]
        self.smtp_port = urlsplit(self.site.mailbox.url).port

    def unready_items(self) -> list[str]:
        return [
            item["id"] for item in self.api.call("GET", "readiness")["items"] if not item["ready"]
        ]

    def test_console(self) -> None:
        self.open()
        Browser(self, "production.mjs").expect({"port": self.smtp_port})
        self.assertEqual(self.site.mailbox.mails[0]["from"], "alerts@example.com")

    def test_cli(self) -> None:
        self.prepare()
        self.environment["HYPERVERGE_TOKEN"] = self.api.token
        items = json.loads(self.shell("hyperverge readiness --json", code=8).stdout)["items"]
        self.assertEqual([item["ready"] for item in items], [False] * 5)

        self.shell(
            f"hyperverge smtp set --host {self.host} --port {self.smtp_port} --from alerts@example.com"
        )
        self.assertIn(
            "does not support STARTTLS", self.shell("hyperverge smtp test", code=8).stdout
        )
        self.shell("hyperverge smtp set --security none && hyperverge smtp test")
        self.shell("hyperverge channels create ops --type email --to ops@example.com --default")

        self.plane.shut_down()
        self.plane.configure(
            {
                "watchdog.url": f"http://{self.site.webhook}/",
                "backup.passphrase": "correct horse battery",
            }
        )
        self.plane.start_and_wait()
        self.site.connect_agents(["eu", "us", "ap"])
        self.failing.add("shop")
        self.monitor("shop")
        wait_for(
            "an email alert",
            lambda: any("[DOWN]" in mail["subject"] for mail in self.site.mailbox.mails),
            DEADLINE,
        )
        wait_for("everything but HTTPS", lambda: self.unready_items() == ["https"], DEADLINE)

        self.site.agents["ap"].shut_down()
        wait_for(
            "the missing region", lambda: self.unready_items() == ["https", "regions"], DEADLINE
        )

    def test_local_region_is_not_a_sufficient_fallback(self) -> None:
        self.prepare()
        self.environment["HYPERVERGE_TOKEN"] = self.api.token
        self.site.connect_agents(["local", "eu"])
        self.shell(
            f"hyperverge channels create pager --type webhook --url http://{self.site.webhook}/ --fallback-region local"
        )
        wait_for(
            "the warning",
            lambda: "Only the local region" in str(self.api.call("GET", "fallback")),
            DEADLINE,
        )
        self.assertIn("fallback", self.unready_items())

        self.shell("hyperverge channels edit pager --fallback-region eu")
        wait_for("the remote fallback", lambda: "fallback" not in self.unready_items(), DEADLINE)

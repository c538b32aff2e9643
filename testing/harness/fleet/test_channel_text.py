"""Tests for the headers and text escaping in notifications, and for SMTP error advice."""

import asyncio

from harness.clock import HarnessError, wait_for
from harness.mailbox import Mailbox

from .case import FleetCase

MICROSOFT_REPLY_PREFIX = "535 5.7.139 Authentication unsuccessful, "
ADVICE_BY_SMTP_REPLY = {
    MICROSOFT_REPLY_PREFIX
    + "SmtpClientAuthentication is disabled for the Tenant.": "enable SMTP AUTH",
    MICROSOFT_REPLY_PREFIX
    + "SmtpClientAuthentication is disabled for the Mailbox.": "enable SMTP AUTH",
    MICROSOFT_REPLY_PREFIX
    + "user is locked by your organization's security defaults policy.": "use OAuth",
    MICROSOFT_REPLY_PREFIX
    + "the request did not meet the criteria to be authenticated.": "sign-in policies",
    MICROSOFT_REPLY_PREFIX
    + "the user credentials were incorrect.": "check the username and password",
    "534 5.7.9 Application-specific password required.": "use an app password",
}


class RejectingMailbox(Mailbox):
    reply = ""

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for reply in ["220 mail.example.com", "250-mail.example.com\r\n250 AUTH PLAIN", self.reply]:
            writer.write(f"{reply}\r\n".encode())
            await reader.readline()
        writer.close()


class ChannelText(FleetCase):
    def create_channel(self, kind: str, **config: object) -> None:
        url = f"http://{self.installation.webhook}/api/webhooks/1/token"
        self.api.create("channels", {"name": kind, "kind": kind, "config": {"url": url, **config}})

    def test_custom_channel_rejects_headers_that_would_be_sent_twice(self) -> None:
        self.start_control_plane()
        for names in [["Webhook-Id"], ["WEBHOOK-SIGNATURE"], ["X-Key", "x-key"]]:
            with self.assertRaisesRegex(HarnessError, "reserved header|is set twice"):
                self.create_channel("custom", body={}, headers=dict.fromkeys(names, "value"))
        self.create_channel("custom", body={}, headers={"Webhook-Token": "value"})

    def test_titles_and_runbook_links_cannot_add_markup(self) -> None:
        self.start_control_plane()
        self.create_channel("opsgenie", api_key="key")
        self.create_channel("discord")
        self.create_channel("mattermost")
        self.create_monitor(
            "shop",
            title="<b>Shop",
            runbook="https://wiki.example.com/shop_(eu)?a&copy",
            notify=["opsgenie", "discord", "mattermost"],
        )
        self.failing.add("shop")
        self.installation.connect_agent("east")
        wait_for("all alerts", lambda: len(self.notifications) >= 3)

        for body in self.notifications:
            if "alias" in body:
                self.assertNotIn("<", body["message"])
                self.assertIn("?a&amp;copy", body["description"])
            else:
                self.assertIn("/shop_%28eu%29?a&copy)", str(body))

    def test_smtp_advice_matches_the_rejection(self) -> None:
        mailbox = RejectingMailbox(self.installation.servers, self.host)
        self.start_control_plane({"mail.smtp_url": mailbox.url.replace("//", "//user:password@")})
        channel = {"name": "mail", "kind": "email", "config": {"to": ["ops@example.com"]}}
        self.api.create("channels", channel)
        for reply, advice in ADVICE_BY_SMTP_REPLY.items():
            mailbox.reply = reply
            self.assertIn(advice, str(self.api.call("POST", "channels/mail/test")))

"""Objectives, reports and corrections in the console."""

from harness.addresses import free_address

from .browser import Browser
from .case import FleetCase


class ReportPages(FleetCase):
    def test_an_added_outage_reaches_objective_and_report(self):
        # No mail server listens, so the mail of a report fails.
        self.open({"mail.smtp_url": f"smtp://{free_address(self.host)}"})
        browser = Browser(self, "reports.mjs")
        self.site.connect_agent("eu-west")
        monitor = self.monitor("shop-origin", title="Shop <b>EU</b>", interval="4s", timeout="4s")
        self.monitor("paused", enabled=False)
        self.api.create("objectives", {"name": "archive", "monitors": ["paused"], "target": 99})
        self.flows(monitor, 10, "the first result")
        browser.expect({"monitor": monitor, "target": self.target})

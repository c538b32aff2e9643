"""Tests for the console's SLO pages, reports and history corrections."""

from harness.addresses import free_address

from .browser import Browser
from .case import FleetCase


class ReportPages(FleetCase):
    def test_manually_recorded_outage_updates_slo_and_report(self):
        # The SMTP server is unreachable, so emailing a report fails.
        self.start_control_plane({"mail.smtp_url": f"smtp://{free_address(self.host)}"})
        browser = Browser(self, "reports.mjs")
        self.installation.connect_agent("eu-west")
        monitor = self.create_monitor(
            "shop-origin", title="Shop <b>EU</b>", interval="4s", timeout="4s"
        )
        self.create_monitor("paused", enabled=False)
        self.api.create("objectives", {"name": "archive", "monitors": ["paused"], "target": 99})
        self.wait_for_new_result(monitor, 10, "the first result")
        browser.expect({"monitor": monitor, "target": self.target})

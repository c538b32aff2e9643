"""Tests the console's search, the 2FA prompt, format detection and errors about numbers."""

import pytest

from harness.clock import wait_for

from .browser import Browser
from .case import FleetCase


class ConsoleSearch(FleetCase):
    @pytest.mark.slow
    def test_search_sign_in_and_import(self):
        self.start_control_plane()
        self.installation.connect_agents(("eu-west",))
        self.failing.add("checkout")
        monitor = self.create_monitor("checkout", labels={"env": "staging"})
        for name, env in (("cart", "staging-eu"), ("shop", "prod")):
            self.create_monitor(name, labels={"env": env}, enabled=False)

        browser = Browser(self, "search.mjs")
        browser.wait_until_ready()
        wait_for("a failed check", lambda: self.results(monitor))
        browser.expect({"monitor": monitor})

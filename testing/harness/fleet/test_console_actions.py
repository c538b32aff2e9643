"""Tests that each action in the console changes exactly what it showed."""

from .browser import Browser
from .case import FleetCase


class ConsoleActions(FleetCase):
    def test_actions_change_only_what_they_show(self) -> None:
        self.start_control_plane()
        self.installation.connect_agents(["eu-west"])
        Browser(self, "actions.mjs").expect({"target": f"http://{self.target}/"})

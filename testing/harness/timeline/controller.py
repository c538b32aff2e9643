"""Restarts and reconfigures the control plane and agents during a test round. Logs each action."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from harness.clock import wait_for
from harness.installation import Installation
from harness.limits import REGIONS, START_TIMEOUT
from harness.programs import Config
from harness.spans import Span

from .log import InstallationLog, LogEntry
from .pace import Pace


class InstallationController:
    def __init__(self, installation: Installation, pace: Pace) -> None:
        """Resets the installation to one agent per default region, and starts a new log."""
        self.installation = installation
        self.api = installation.api
        self.agents = installation.agents
        self.pace = pace
        for region in sorted(self.agents.keys() - set(REGIONS)):
            installation.revoke(self.agents[region])
            self.agents.pop(region).stop(kill=True)
        installation.connect_agents(sorted(set(REGIONS) - self.agents.keys()))
        self.log = InstallationLog()

    def log_action(self, start: float, text: str) -> Span:
        span = Span(start, time.time())
        self.log.entries.append(LogEntry(span, text))
        return span

    @contextmanager
    def control_plane_stopped(self, kill: bool) -> Iterator[None]:
        with self.installation.edit_lock:
            start = time.time()
            with self.installation.control_plane_stopped(kill):
                yield
            self.log.downtimes.append(
                self.log_action(start, f"the control plane is {'killed' if kill else 'stopped'}")
            )

    @contextmanager
    def agents_stopped(self, regions: tuple[str, ...], kill: bool) -> Iterator[None]:
        start = time.time()
        for region in regions:
            self.agents[region].stop(kill)
            self.log.agent_stops.append((region, Span(start, time.time())))
        yield
        for region in regions:
            self.agents[region].start()
        self.log_action(
            start, f"{'killed' if kill else 'stopped'}: the agent of {', '.join(regions)}"
        )

    def add_agent(self, region: str, settings: Config) -> None:
        start = time.time()
        self.installation.enrol_agent(region, settings).start()
        self.log_action(start, f"an agent is added in {region}, with the settings {settings}")

    def replace_agent(self, region: str, transport: str, drains: bool) -> None:
        """Replaces a region's agent. The new agent starts first, so that no check is missed."""
        start = time.time()
        old_agent = self.agents[region]
        installation = self.installation
        self.add_agent(region, {"link.transport": transport})

        try:
            wait_for("the new agent to connect", installation.agents_are_online, START_TIMEOUT)
            if drains:
                self.api.call("POST", f"agents/{old_agent.id}/drain")
                wait_for(
                    "the draining",
                    lambda: not installation.get_agent(old_agent)["monitors"],
                    START_TIMEOUT,
                )
        finally:
            old_agent.stop(kill=False)

        installation.revoke(old_agent)
        self.log_action(
            start,
            f"the agent of {region} is {'drained and ' if drains else ''}replaced "
            f"by one on {transport}",
        )

    def rotate_keys(self, region: str) -> None:
        """Rotates the key of the region's agent.

        Also rotates all control plane keys except `session`.
        """
        start = time.time()
        kinds = ("link", "assignment", "wrapping")
        for kind in kinds:
            self.installation.control_plane.run("keys", "rotate", kind)

        self.agents[region].run("rotate-key")

        def agents_have_new_keys() -> bool:
            return not any(
                agent["old_keys"] for agent in self.api.items("agents", state="enrolled")
            )

        wait_for("the agents to learn the keys", agents_have_new_keys, START_TIMEOUT)
        for kind in kinds:
            self.installation.control_plane.run("keys", "retire", kind)
        self.log_action(
            start, f"the keys of the control plane and of the agent of {region} are replaced"
        )

    def revoke(self, region: str) -> None:
        start = time.time()
        self.installation.revoke(self.agents[region])
        self.log.revocations[region] = call = self.log_action(
            start, f"the agent of {region} is revoked"
        )
        self.log.agent_stops.append((region, call))
        self.agents.pop(region).stop(kill=True)

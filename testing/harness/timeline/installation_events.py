"""Defines events that affect the whole installation, such as restarts. Each test round runs one.

To add an event, write a function and add it to `EVENTS`. If the event changes the expected results,
record it in `InstallationLog`.
"""

from collections.abc import Callable, Mapping
from functools import partial
from random import Random

from harness.clock import sleep
from harness.limits import REGIONS
from harness.programs import Config

from .controller import InstallationController

InstallationEvent = Callable[[InstallationController, Random], None]
# Each downtime gets a random length from one of these ranges. A short downtime is too brief to make
# a monitor's data stale. A long downtime can contain a whole outage.
SHORT_DOWNTIME_SECONDS = (0.0, 3.0)
LONG_DOWNTIME_SECONDS = (22.0, 28.0)
# The control plane marks an agent as offline after 30 seconds. This range of agent downtimes covers
# both sides of that limit.
NEAR_OFFLINE_TIMEOUT_SECONDS = (24.0, 40.0)


def do_nothing(_controller: InstallationController, _rng: Random) -> None:
    pass


def restart_agent(
    controller: InstallationController, rng: Random, seconds: tuple[float, float], kill: bool
) -> None:
    with controller.agents_stopped((rng.choice(REGIONS),), kill):
        sleep(rng.uniform(*seconds))


def kill_all_agents(controller: InstallationController, rng: Random) -> None:
    with controller.agents_stopped(REGIONS, kill=True):
        sleep(controller.pace.random_duration(rng, LONG_DOWNTIME_SECONDS))


def revoke_agent(controller: InstallationController, rng: Random) -> None:
    controller.revoke(rng.choice(REGIONS))


def replace_agent(
    controller: InstallationController, rng: Random, transport: str, drains: bool
) -> None:
    controller.replace_agent(rng.choice(REGIONS), transport, drains)


def rotate_keys(controller: InstallationController, rng: Random) -> None:
    controller.rotate_keys(rng.choice(REGIONS))


def add_region(controller: InstallationController, rng: Random, settings: Config) -> None:
    controller.add_agent(f"new-{rng.randrange(1000)}", settings)


def restart_control_plane(
    controller: InstallationController, rng: Random, is_long: bool, kill: bool
) -> None:
    with controller.control_plane_stopped(kill):
        sleep(
            controller.pace.random_duration(rng, LONG_DOWNTIME_SECONDS)
            if is_long
            else rng.uniform(*SHORT_DOWNTIME_SECONDS)
        )


def restart_everything(controller: InstallationController, rng: Random) -> None:
    with (
        controller.agents_stopped(REGIONS, kill=False),
        controller.control_plane_stopped(kill=False),
    ):
        sleep(controller.pace.random_duration(rng, LONG_DOWNTIME_SECONDS))


EVENTS: Mapping[str, InstallationEvent] = {
    "nothing": do_nothing,
    "agent-restarted": partial(restart_agent, seconds=SHORT_DOWNTIME_SECONDS, kill=False),
    "agent-killed": partial(restart_agent, seconds=NEAR_OFFLINE_TIMEOUT_SECONDS, kill=True),
    "all-agents-killed": kill_all_agents,
    "agent-revoked": revoke_agent,
    "agent-replaced-without-udp": partial(replace_agent, transport="websocket", drains=False),
    "agent-drained": partial(replace_agent, transport="auto", drains=True),
    "keys-rotated": rotate_keys,
    "region-added": partial(add_region, settings={}),
    "forbidden-region-added": partial(add_region, settings={"egress.allow": []}),
    "control-plane-stopped-briefly": partial(restart_control_plane, is_long=False, kill=False),
    "control-plane-killed-briefly": partial(restart_control_plane, is_long=False, kill=True),
    "control-plane-stopped": partial(restart_control_plane, is_long=True, kill=False),
    "control-plane-killed": partial(restart_control_plane, is_long=True, kill=True),
    "everything-stopped": restart_everything,
}
# These events stop the control plane, so heartbeat pings get lost. The test doesn't edit heartbeat
# monitors during such a round, because it couldn't predict the outcome.
CONTROL_PLANE_DOWNTIME_EVENTS = {
    name for name in EVENTS if name.startswith(("control-plane", "everything"))
}

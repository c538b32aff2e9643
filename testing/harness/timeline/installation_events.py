"""Events that affect the whole installation. Each round has one.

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
# Ranges in seconds. A short downtime is well below `stale_after`, and a long one can contain a
# whole outage.
SHORT_DOWNTIME = (0.0, 3.0)
LONG_DOWNTIME = (22.0, 28.0)
# An agent is considered offline after 30 seconds.
DOWNTIME_NEAR_OFFLINE_TIMEOUT = (24.0, 40.0)


def do_nothing(_controller: InstallationController, _rng: Random) -> None:
    pass


def restart_agent(
    controller: InstallationController, rng: Random, seconds: tuple[float, float], kill: bool
) -> None:
    with controller.agents_stopped((rng.choice(REGIONS),), kill):
        sleep(rng.uniform(*seconds))


def kill_all_agents(controller: InstallationController, rng: Random) -> None:
    with controller.agents_stopped(REGIONS, kill=True):
        sleep(controller.pace.random_duration(rng, LONG_DOWNTIME))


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
            controller.pace.random_duration(rng, LONG_DOWNTIME)
            if is_long
            else rng.uniform(*SHORT_DOWNTIME)
        )


def restart_everything(controller: InstallationController, rng: Random) -> None:
    with (
        controller.agents_stopped(REGIONS, kill=False),
        controller.control_plane_stopped(kill=False),
    ):
        sleep(controller.pace.random_duration(rng, LONG_DOWNTIME))


EVENTS: Mapping[str, InstallationEvent] = {
    "nothing": do_nothing,
    "agent-restarted": partial(restart_agent, seconds=SHORT_DOWNTIME, kill=False),
    "agent-killed": partial(restart_agent, seconds=DOWNTIME_NEAR_OFFLINE_TIMEOUT, kill=True),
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
# Rounds with these events don't edit heartbeat monitors, because the ground truth can't model an
# edit combined with a lost ping.
CONTROL_PLANE_DOWNTIME_EVENTS = {
    name for name in EVENTS if name.startswith(("control-plane", "everything"))
}

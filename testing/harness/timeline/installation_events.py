"""What happens to the whole installation. A round has one of these events.

To add one, write a function and add it to `EVENTS`. If it changes the truth, log it in `InstallationLog`.
"""

from collections.abc import Callable, Mapping
from functools import partial
from random import Random

from .clock import sleep
from .installation import Installation
from .limits import REGIONS

Event = Callable[[Installation, Random], None]
# In seconds: well below `stale_after`, and long enough to contain an outage.
SHORT = (0.0, 3.0)
LONG = (22.0, 28.0)
# An agent is taken as offline after 30 seconds.
AROUND_OFFLINE = (24.0, 40.0)


def nothing(_installation: Installation, _random: Random) -> None:
    pass


def agent_away(installation: Installation, random: Random, seconds: tuple[float, float], kill: bool) -> None:
    with installation.agents_absent((random.choice(REGIONS),), kill):
        sleep(random.uniform(*seconds))


def all_agents_killed(installation: Installation, random: Random) -> None:
    with installation.agents_absent(REGIONS, kill=True):
        sleep(random.uniform(*LONG))


def agent_revoked(installation: Installation, random: Random) -> None:
    installation.revoke(random.choice(REGIONS))


def agent_replaced(installation: Installation, random: Random, transport: str, drains: bool) -> None:
    installation.replace_agent(random.choice(REGIONS), transport, drains)


def keys_rotated(installation: Installation, random: Random) -> None:
    installation.rotate_keys(random.choice(REGIONS))


def region_added(installation: Installation, random: Random, may_check: bool) -> None:
    installation.add_agent(f"new-{random.randrange(1000)}", may_check)


def control_plane_away(installation: Installation, random: Random, seconds: tuple[float, float], kill: bool) -> None:
    with installation.control_plane_absent(kill):
        sleep(random.uniform(*seconds))


def everything_stopped(installation: Installation, random: Random) -> None:
    with installation.agents_absent(REGIONS, kill=False), installation.control_plane_absent(kill=False):
        sleep(random.uniform(*LONG))


EVENTS: Mapping[str, Event] = {
    "nothing": nothing,
    "agent-restarted": partial(agent_away, seconds=SHORT, kill=False),
    "agent-killed": partial(agent_away, seconds=AROUND_OFFLINE, kill=True),
    "all-agents-killed": all_agents_killed,
    "agent-revoked": agent_revoked,
    "agent-replaced-without-udp": partial(agent_replaced, transport="websocket", drains=False),
    "agent-drained": partial(agent_replaced, transport="auto", drains=True),
    "keys-rotated": keys_rotated,
    "region-added": partial(region_added, may_check=True),
    "forbidden-region-added": partial(region_added, may_check=False),
    "control-plane-stopped-briefly": partial(control_plane_away, seconds=SHORT, kill=False),
    "control-plane-killed-briefly": partial(control_plane_away, seconds=SHORT, kill=True),
    "control-plane-stopped": partial(control_plane_away, seconds=LONG, kill=False),
    "control-plane-killed": partial(control_plane_away, seconds=LONG, kill=True),
    "everything-stopped": everything_stopped,
}

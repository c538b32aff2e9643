"""What happens to the whole installation. A round has one of these events.

To add one, write a function and add it to `EVENTS`. If it changes the truth, log it in `InstallationLog`.
"""

from collections.abc import Callable, Mapping
from functools import partial
from random import Random

from harness.clock import sleep
from harness.limits import REGIONS
from harness.programs import Config

from .stage import Stage

Event = Callable[[Stage, Random], None]
# In seconds: well below `stale_after`, and long enough to contain an outage.
SHORT = (0.0, 3.0)
LONG = (22.0, 28.0)
# An agent is taken as offline after 30 seconds.
AROUND_OFFLINE = (24.0, 40.0)


def nothing(_stage: Stage, _random: Random) -> None:
    pass


def agent_away(stage: Stage, random: Random, seconds: tuple[float, float], kill: bool) -> None:
    with stage.agents_absent((random.choice(REGIONS),), kill):
        sleep(random.uniform(*seconds))


def all_agents_killed(stage: Stage, random: Random) -> None:
    with stage.agents_absent(REGIONS, kill=True):
        sleep(stage.pace.draw(random, LONG))


def agent_revoked(stage: Stage, random: Random) -> None:
    stage.revoke(random.choice(REGIONS))


def agent_replaced(stage: Stage, random: Random, transport: str, drains: bool) -> None:
    stage.replace_agent(random.choice(REGIONS), transport, drains)


def keys_rotated(stage: Stage, random: Random) -> None:
    stage.rotate_keys(random.choice(REGIONS))


def region_added(stage: Stage, random: Random, settings: Config) -> None:
    stage.add_agent(f"new-{random.randrange(1000)}", settings)


def control_plane_away(stage: Stage, random: Random, is_long: bool, kill: bool) -> None:
    with stage.control_plane_absent(kill):
        sleep(stage.pace.draw(random, LONG) if is_long else random.uniform(*SHORT))


def everything_stopped(stage: Stage, random: Random) -> None:
    with stage.agents_absent(REGIONS, kill=False), stage.control_plane_absent(kill=False):
        sleep(stage.pace.draw(random, LONG))


EVENTS: Mapping[str, Event] = {
    "nothing": nothing,
    "agent-restarted": partial(agent_away, seconds=SHORT, kill=False),
    "agent-killed": partial(agent_away, seconds=AROUND_OFFLINE, kill=True),
    "all-agents-killed": all_agents_killed,
    "agent-revoked": agent_revoked,
    "agent-replaced-without-udp": partial(agent_replaced, transport="websocket", drains=False),
    "agent-drained": partial(agent_replaced, transport="auto", drains=True),
    "keys-rotated": keys_rotated,
    "region-added": partial(region_added, settings={}),
    "forbidden-region-added": partial(region_added, settings={"egress.allow": []}),
    "control-plane-stopped-briefly": partial(control_plane_away, is_long=False, kill=False),
    "control-plane-killed-briefly": partial(control_plane_away, is_long=False, kill=True),
    "control-plane-stopped": partial(control_plane_away, is_long=True, kill=False),
    "control-plane-killed": partial(control_plane_away, is_long=True, kill=True),
    "everything-stopped": everything_stopped,
}
# In these events the control plane is away. The truth does not know what an edit of a job means beside a lost report.
ABSENCES = {name for name in EVENTS if name.startswith(("control-plane", "everything"))}

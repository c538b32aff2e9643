"""What people do to a monitor before, during or after one of its outages.

To add an event, write a function and add it to `EVENTS`. `Monitor` logs each action for the truth.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import Literal

from harness.clock import sleep
from harness.limits import REGIONS
from harness.spans import Span

from .limits import JOB_INTERVAL, LONG_JOB_INTERVAL
from .log import Settings, Suppression
from .monitor import Monitor
from .pace import Pace

PAUSE_SECONDS = (4.0, 9.0)


@dataclass(frozen=True)
class Scene:
    """A monitor, and the outage that an event belongs to."""

    monitor: Monitor
    outage: Span
    random: Random
    pace: Pace

    def edit(self, change: Callable[[Settings], Settings]) -> None:
        with self.monitor.installation.present:
            self.monitor.edit(change(self.monitor.settings))

    def label(self, name: str, value: str) -> None:
        self.edit(lambda old: replace(old, labels={**old.labels, name: value}))


def nothing(_scene: Scene) -> None:
    pass


@dataclass(frozen=True)
class Event:
    # Runs at the drawn time, in a thread of its own.
    play: Callable[[Scene], None] = nothing
    # Runs before the round begins.
    prepare: Callable[[Scene], None] = nothing
    # The number of regions that the monitor starts with.
    regions: int = len(REGIONS)
    ends_monitor: bool = False


def rename(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, name=f"{old.name}-renamed"))


def relabel(scene: Scene) -> None:
    scene.label("team", "payments")


def change_interval(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, interval=old.interval + 1))


def change_timeout(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, timeout=old.timeout - 0.05))


def change_streaks(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, fail_after=3, recover_after=scene.random.choice((1, 3))))


def change_quorum(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, quorum="majority" if old.quorum == "all" else "all"))


def take_region(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, regions=tuple(sorted(scene.random.sample(REGIONS, 2)))))


def add_region(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, regions=REGIONS))


def pause_and_resume(scene: Scene) -> None:
    scene.edit(lambda old: replace(old, enabled=False))
    sleep(scene.pace.draw(scene.random, PAUSE_SECONDS))
    scene.edit(lambda old: replace(old, enabled=True))


def delete(scene: Scene) -> None:
    with scene.monitor.installation.present:
        scene.monitor.delete()


def suppress(
    scene: Scene, kind: Literal["maintenance", "silence"], label: str | None = None
) -> None:
    """Covers the whole outage in most cases, and otherwise its beginning or its end."""
    whole = Span(
        scene.outage.start - 2 * scene.pace.stretch, scene.outage.end + 10 * scene.pace.stretch
    )
    middle = scene.outage.start + scene.outage.length / 2
    span = scene.random.choice(
        [whole, whole, whole, Span(whole.start, middle), Span(middle, whole.end)]
    )
    scene.monitor.suppress(
        Suppression(kind, span, (label, scene.monitor.first_name) if label else None)
    )


def window_for_own_label(scene: Scene) -> None:
    scene.label("rack", scene.monitor.first_name)
    suppress(scene, "maintenance", "rack")


window = partial(suppress, kind="maintenance")
silence = partial(suppress, kind="silence")

EVENTS: Mapping[str, Event] = {
    "nothing": Event(),
    "rename": Event(rename),
    "relabel": Event(relabel),
    "interval": Event(change_interval),
    "timeout": Event(change_timeout),
    "streaks": Event(change_streaks),
    "quorum": Event(change_quorum),
    "region-taken": Event(take_region),
    "region-given": Event(add_region, regions=2),
    "pause": Event(pause_and_resume),
    "delete": Event(delete, ends_monitor=True),
    "window": Event(prepare=window),
    "window-rename": Event(rename, window),
    "window-label-lost": Event(lambda scene: scene.label("rack", "other"), window_for_own_label),
    "window-label-gained": Event(
        lambda scene: scene.label("room", scene.monitor.first_name), partial(window, label="room")
    ),
    "silence": Event(prepare=silence),
    "silence-rename": Event(rename, silence),
}

# The draw gives each of these a job of its own.
JOB_EVENTS: Mapping[str, Event] = {
    "longer-job-interval": Event(
        lambda scene: scene.edit(lambda old: replace(old, interval=LONG_JOB_INTERVAL))
    ),
    "shorter-job-interval": Event(
        lambda scene: scene.edit(lambda old: replace(old, interval=JOB_INTERVAL))
    ),
}
ALL_EVENTS = {**EVENTS, **JOB_EVENTS}

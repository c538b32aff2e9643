"""Simulates user actions on a monitor before, during or after one of its outages.

To add an event, write a function and add it to `EVENTS`. `Monitor` records each action, so the
expected results take the action into account.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import Literal

from harness.clock import sleep
from harness.limits import REGIONS
from harness.spans import Span

from .limits import LONG_PING_INTERVAL_SECONDS, PING_INTERVAL_SECONDS
from .log import MonitorSettings, Suppression
from .monitor import Monitor
from .pace import Pace

PAUSE_SECONDS = (4.0, 9.0)


@dataclass(frozen=True)
class EventContext:
    """The input to a monitor event. The event happens before, during or after `outage`."""

    monitor: Monitor
    outage: Span
    rng: Random
    pace: Pace

    def edit(self, change: Callable[[MonitorSettings], MonitorSettings]) -> None:
        with self.monitor.installation.edit_lock:
            self.monitor.edit(change(self.monitor.settings))

    def set_label(self, name: str, value: str) -> None:
        self.edit(lambda old: replace(old, labels={**old.labels, name: value}))


def do_nothing(_context: EventContext) -> None:
    pass


@dataclass(frozen=True)
class MonitorEvent:
    # Runs at the scheduled time, in a separate thread.
    run: Callable[[EventContext], None] = do_nothing
    # Runs before the round begins.
    prepare: Callable[[EventContext], None] = do_nothing
    # The number of regions that the monitor starts with.
    regions: int = len(REGIONS)
    deletes_monitor: bool = False


def rename(context: EventContext) -> None:
    context.edit(lambda old: replace(old, name=f"{old.name}-renamed"))


def relabel(context: EventContext) -> None:
    context.set_label("team", "payments")


def change_interval(context: EventContext) -> None:
    context.edit(lambda old: replace(old, interval=old.interval + 1))


def change_timeout(context: EventContext) -> None:
    context.edit(lambda old: replace(old, timeout=old.timeout - 0.05))


def change_thresholds(context: EventContext) -> None:
    context.edit(lambda old: replace(old, fail_after=3, recover_after=context.rng.choice((1, 3))))


def change_quorum(context: EventContext) -> None:
    context.edit(lambda old: replace(old, quorum="majority" if old.quorum == "all" else "all"))


def remove_region(context: EventContext) -> None:
    context.edit(lambda old: replace(old, regions=tuple(sorted(context.rng.sample(REGIONS, 2)))))


def add_region(context: EventContext) -> None:
    context.edit(lambda old: replace(old, regions=REGIONS))


def pause_and_resume(context: EventContext) -> None:
    context.edit(lambda old: replace(old, enabled=False))
    sleep(context.pace.random_duration(context.rng, PAUSE_SECONDS))
    context.edit(lambda old: replace(old, enabled=True))


def delete(context: EventContext) -> None:
    with context.monitor.installation.edit_lock:
        context.monitor.delete()


def suppress(
    context: EventContext, kind: Literal["maintenance", "silence"], label: str | None = None
) -> None:
    """Creates a maintenance window or silence.

    It covers the whole outage, or one half at random.
    """
    whole_outage = Span(
        context.outage.start - 2 * context.pace.time_scale,
        context.outage.end + 10 * context.pace.time_scale,
    )
    midpoint = context.outage.start + context.outage.length / 2
    span = context.rng.choice(
        [
            whole_outage,
            whole_outage,
            whole_outage,
            Span(whole_outage.start, midpoint),
            Span(midpoint, whole_outage.end),
        ]
    )
    context.monitor.suppress(
        Suppression(kind, span, (label, context.monitor.original_name) if label else None)
    )


def create_maintenance_window_by_label(context: EventContext) -> None:
    context.set_label("rack", context.monitor.original_name)
    suppress(context, "maintenance", "rack")


create_maintenance_window = partial(suppress, kind="maintenance")
create_silence = partial(suppress, kind="silence")

EVENTS: Mapping[str, MonitorEvent] = {
    "nothing": MonitorEvent(),
    "rename": MonitorEvent(rename),
    "relabel": MonitorEvent(relabel),
    "interval": MonitorEvent(change_interval),
    "timeout": MonitorEvent(change_timeout),
    "streaks": MonitorEvent(change_thresholds),
    "quorum": MonitorEvent(change_quorum),
    "region-taken": MonitorEvent(remove_region),
    "region-given": MonitorEvent(add_region, regions=2),
    "pause": MonitorEvent(pause_and_resume),
    "delete": MonitorEvent(delete, deletes_monitor=True),
    "window": MonitorEvent(prepare=create_maintenance_window),
    "window-rename": MonitorEvent(rename, create_maintenance_window),
    "window-label-lost": MonitorEvent(
        lambda context: context.set_label("rack", "other"), create_maintenance_window_by_label
    ),
    "window-label-gained": MonitorEvent(
        lambda context: context.set_label("room", context.monitor.original_name),
        partial(create_maintenance_window, label="room"),
    ),
    "silence": MonitorEvent(prepare=create_silence),
    "silence-rename": MonitorEvent(rename, create_silence),
}

# Each of these events gets a dedicated heartbeat monitor.
HEARTBEAT_EVENTS: Mapping[str, MonitorEvent] = {
    "longer-job-interval": MonitorEvent(
        lambda context: context.edit(lambda old: replace(old, interval=LONG_PING_INTERVAL_SECONDS))
    ),
    "shorter-job-interval": MonitorEvent(
        lambda context: context.edit(lambda old: replace(old, interval=PING_INTERVAL_SECONDS))
    ),
}
ALL_EVENTS = {**EVENTS, **HEARTBEAT_EVENTS}

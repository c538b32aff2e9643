"""Manages one monitor, together with its simulated target or cron job. Logs every action."""

import threading
import time
import zlib
from dataclasses import replace
from urllib.parse import urlsplit

from harness.alerting import TEAMS, team_channels
from harness.clock import INTERRUPTED, format_duration, format_timestamp
from harness.installation import Installation
from harness.limits import REGIONS
from harness.spans import Span

from .check_truth import is_assigned
from .limits import PING_GRACE_SECONDS, PING_INTERVAL_SECONDS, WARN_LATENCY
from .log import LogEntry, MonitorLog, MonitorSettings, Revision, Suppression
from .target import target_handler

# The number of checks that each region must complete before a round starts.
WARM_UP_CHECK_COUNT = 2
MIN_SUPPRESSION_LEAD_SECONDS = 2.0


class Monitor:
    def __init__(self, installation: Installation, settings: MonitorSettings) -> None:
        self.installation = installation
        self.api = installation.api
        self.original_name = settings.name
        self.log = MonitorLog()
        self.retired = threading.Event()
        self.team = TEAMS[zlib.crc32(settings.name.encode()) % len(TEAMS)]
        body = {**to_api_fields(settings, self.team), "notify": ["hook", *team_channels(self.team)]}
        if settings.is_job:
            # Give each heartbeat monitor a unique target, so that their incidents aren't grouped.
            body["target"] = settings.name
        else:
            address = installation.servers.listen(
                next(installation.target_hosts), target_handler(self.log)
            )
            body["target"] = f"http://{address}/"

        start = time.time()
        self.target = str(body["target"])
        self.id = self.api.create("monitors", body)
        self.log.revisions.append(Revision(self.log_action(start, f"created: {body}"), settings))

    @property
    def settings(self) -> MonitorSettings:
        return self.log.revisions[-1].settings

    def log_action(self, start: float, text: str) -> Span:
        span = Span(start, time.time())
        self.log.entries.append(LogEntry(span, text))
        return span

    def is_warmed_up(self) -> bool:
        checked_regions = [request.region for request in self.log.requests]
        regions = [region for region in REGIONS if is_assigned(region, self.settings)]
        return self.settings.is_job or all(
            checked_regions.count(region) >= WARM_UP_CHECK_COUNT for region in regions
        )

    def edit(self, settings: MonitorSettings) -> None:
        """Updates the monitor, sending only the changed fields.

        Hold `installation.edit_lock` first.
        """
        old_fields = to_api_fields(self.settings, self.team)
        new_fields = to_api_fields(settings, self.team)
        changes = {
            name: value for name, value in new_fields.items() if value != old_fields.get(name)
        }
        if changes and not self.log.deleted:
            start = time.time()
            self.api.call("PATCH", f"monitors/{self.id}", changes)
            self.log.revisions.append(
                Revision(self.log_action(start, f"edited: {changes}"), settings)
            )

    def delete(self) -> None:
        start = time.time()
        self.api.call("DELETE", f"monitors/{self.id}")
        self.log.revisions.append(
            Revision(self.log_action(start, "deleted"), replace(self.settings, enabled=False))
        )
        self.log.deleted = True

    def suppress(self, suppression: Suppression) -> None:
        # On a busy machine, the planned start may already have passed. A maintenance window can't
        # start in the past, so postpone the start if necessary.
        earliest_start = time.time() + MIN_SUPPRESSION_LEAD_SECONDS
        label = suppression.label
        span = Span(
            max(suppression.span.start, earliest_start),
            max(suppression.span.end, earliest_start + MIN_SUPPRESSION_LEAD_SECONDS),
        )
        matchers = {"labels": dict([label])} if label else {"monitors": [self.settings.name]}
        body = {
            "matchers": matchers,
            "starts_at": format_timestamp(span.start),
            "ends_at": format_timestamp(span.end),
        }

        if suppression.kind == "silence":
            self.api.create("silences", {**body, "comment": "a known problem"})
        else:
            self.api.create(
                "maintenance-windows",
                {**body, "name": f"{self.original_name}-{len(self.log.suppressions)}"},
            )
        self.log.suppressions.append(replace(suppression, span=span))
        self.log.entries.append(LogEntry(span, f"{suppression.kind} for {matchers}"))

    def start_heartbeat_pings(self, first_ping_interval: float) -> None:
        """Simulates a cron job that pings the monitor.

        The job sends no pings during a fault. It never retries a failed ping.
        """
        path = urlsplit(self.api.call("GET", f"monitors/{self.id}/heartbeat")["url"]).path

        def send_pings() -> None:
            next_ping_at = time.time() + first_ping_interval
            while not (self.retired.is_set() or INTERRUPTED.is_set()):
                start = time.time()
                if not any(
                    fault.span.contains(start) for fault in self.log.faults
                ) and self.api.responds_ok(path):
                    self.log.pings.append(Span(start, time.time()))
                self.retired.wait(next_ping_at - time.time())
                next_ping_at += PING_INTERVAL_SECONDS

        threading.Thread(target=send_pings, daemon=True).start()

    def retire(self) -> None:
        """Pauses the monitor at the end of its round.

        Also changes the monitor's settings. Later checks verify that this leaves its history
        unchanged.
        """
        labels = {name: "retired" for name in self.settings.labels}
        retired_settings = replace(
            self.settings, name=f"{self.original_name}-retired", labels=labels, enabled=False
        )
        self.edit(replace(retired_settings, quorum=1, regions=REGIONS[:1], recover_after=9))
        self.retired.set()


def to_api_fields(settings: MonitorSettings, team: str) -> dict[str, object]:
    """Returns the monitor's API representation, without the target."""
    body: dict[str, object] = {
        "name": settings.name,
        "labels": {**settings.labels, "owner": team},
        "interval": format_duration(settings.interval),
        "enabled": settings.enabled,
    }
    no_flap_detection = {"flap": {"changes": 0}}
    if settings.is_job:
        return {
            **body,
            "kind": "heartbeat",
            "heartbeat": {"grace": format_duration(PING_GRACE_SECONDS)},
            "policy": no_flap_detection,
        }

    policy = {
        "quorum": {"count": settings.quorum}
        if isinstance(settings.quorum, int)
        else settings.quorum,
        "fail_after": settings.fail_after,
        "recover_after": settings.recover_after,
        **({"stale_after": format_duration(settings.stale_after)} if settings.stale_after else {}),
        **no_flap_detection,
    }

    if settings.warns_if_slow:
        body["warn"] = {"latency": format_duration(WARN_LATENCY)}
    return {
        **body,
        "timeout": format_duration(settings.timeout),
        "regions": list(settings.regions),
        "policy": policy,
    }

"""A monitor with its target or its job. Each action on it is written to its log."""

import threading
import time
import zlib
from dataclasses import replace
from urllib.parse import urlsplit

from harness.alerting import TEAMS, channels_of
from harness.clock import INTERRUPTED, duration, to_text
from harness.installation import Installation
from harness.limits import REGIONS
from harness.spans import Span

from .check_truth import is_assigned
from .limits import JOB_GRACE, JOB_INTERVAL, WARN_LATENCY
from .log import MonitorLog, Note, Revision, Settings, Suppression
from .target import target

# The good checks that each region makes before a round begins.
WARM_UP_CHECKS = 2
SUPPRESSION_LEAD = 2.0


class Monitor:
    def __init__(self, installation: Installation, settings: Settings) -> None:
        self.installation, self.api = installation, installation.api
        self.first_name = settings.name
        self.log = MonitorLog()
        self.retired = threading.Event()
        self.team = TEAMS[zlib.crc32(settings.name.encode()) % len(TEAMS)]
        body = {**fields(settings, self.team), "notify": ["hook", *channels_of(self.team)]}
        if settings.is_job:
            # Jobs with the same target would be grouped.
            body["target"] = settings.name
        else:
            body["target"] = (
                f"http://{installation.servers.listen(next(installation.target_hosts), target(self.log))}/"
            )
        start = time.time()
        self.target = str(body["target"])
        self.id = self.api.create("monitors", body)
        self.log.revisions.append(Revision(self.note(start, f"created: {body}"), settings))

    @property
    def settings(self) -> Settings:
        return self.log.revisions[-1].settings

    def note(self, start: float, text: str) -> Span:
        span = Span(start, time.time())
        self.log.notes.append(Note(span, text))
        return span

    def is_warm(self) -> bool:
        seen = [request.region for request in self.log.requests]
        regions = [region for region in REGIONS if is_assigned(region, self.settings)]
        return self.settings.is_job or all(
            seen.count(region) >= WARM_UP_CHECKS for region in regions
        )

    def edit(self, settings: Settings) -> None:
        """Sends the fields that differ. The caller holds `installation.present`."""
        old, new = fields(self.settings, self.team), fields(settings, self.team)
        changes = {name: value for name, value in new.items() if value != old.get(name)}
        if changes and not self.log.deleted:
            start = time.time()
            self.api.call("PATCH", f"monitors/{self.id}", changes)
            self.log.revisions.append(Revision(self.note(start, f"edited: {changes}"), settings))

    def delete(self) -> None:
        start = time.time()
        self.api.call("DELETE", f"monitors/{self.id}")
        self.log.revisions.append(
            Revision(self.note(start, "deleted"), replace(self.settings, enabled=False))
        )
        self.log.deleted = True

    def suppress(self, suppression: Suppression) -> None:
        # On a busy machine the round may have begun. A window must not begin in the past.
        earliest, label = time.time() + SUPPRESSION_LEAD, suppression.label
        span = Span(
            max(suppression.span.start, earliest),
            max(suppression.span.end, earliest + SUPPRESSION_LEAD),
        )
        matchers = {"labels": dict([label])} if label else {"monitors": [self.settings.name]}
        body = {
            "matchers": matchers,
            "starts_at": to_text(span.start),
            "ends_at": to_text(span.end),
        }
        if suppression.kind == "silence":
            self.api.create("silences", {**body, "comment": "a known problem"})
        else:
            self.api.create(
                "maintenance-windows",
                {**body, "name": f"{self.first_name}-{len(self.log.suppressions)}"},
            )
        self.log.suppressions.append(replace(suppression, span=span))
        self.log.notes.append(Note(span, f"{suppression.kind} for {matchers}"))

    def start_job(self, first_wait: float) -> None:
        """Reports at each `JOB_INTERVAL`, except during a fault. Like a line in a crontab, it does not try again."""
        path = urlsplit(self.api.call("GET", f"monitors/{self.id}/heartbeat")["url"]).path

        def report() -> None:
            due = time.time() + first_wait
            while not (self.retired.is_set() or INTERRUPTED.is_set()):
                start = time.time()
                if not any(
                    fault.span.contains(start) for fault in self.log.faults
                ) and self.api.accepts(path):
                    self.log.reports.append(Span(start, time.time()))
                self.retired.wait(due - time.time())
                due += JOB_INTERVAL

        threading.Thread(target=report, daemon=True).start()

    def retire(self) -> None:
        """Pauses the monitor for good, and changes everything that its past must not depend on."""
        labels = {name: "retired" for name in self.settings.labels}
        changed = replace(
            self.settings, name=f"{self.first_name}-retired", labels=labels, enabled=False
        )
        self.edit(replace(changed, quorum=1, regions=REGIONS[:1], recover_after=9))
        self.retired.set()


def fields(settings: Settings, team: str) -> dict[str, object]:
    """The monitor as the API takes it, without its target."""
    body: dict[str, object] = {
        "name": settings.name,
        "labels": {**settings.labels, "owner": team},
        "interval": duration(settings.interval),
        "enabled": settings.enabled,
    }
    never_flaps = {"flap": {"changes": 0}}
    if settings.is_job:
        return {
            **body,
            "kind": "heartbeat",
            "heartbeat": {"grace": duration(JOB_GRACE)},
            "policy": never_flaps,
        }
    policy = {
        "quorum": {"count": settings.quorum}
        if isinstance(settings.quorum, int)
        else settings.quorum,
        "fail_after": settings.fail_after,
        "recover_after": settings.recover_after,
        **({"stale_after": duration(settings.stale_after)} if settings.stale_after else {}),
        **never_flaps,
    }
    if settings.warns_if_slow:
        body["warn"] = {"latency": duration(WARN_LATENCY)}
    return {
        **body,
        "timeout": duration(settings.timeout),
        "regions": list(settings.regions),
        "policy": policy,
    }

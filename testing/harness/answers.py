"""What the product says, read from its JSON."""

from collections.abc import Mapping
from dataclasses import dataclass
from math import inf
from typing import Any

from .clock import from_text
from .spans import Span, State

STATES: tuple[State, ...] = ("up", "degraded", "down", "unknown", "maintenance")


def outage_span(fields: Any) -> Span:
    """The outage of an incident or a notification. Older programs have no `recovered_at`."""
    end = fields.get("recovered_at") or fields.get("resolved_at")
    return Span(from_text(fields["started_at"]), from_text(end) if end else inf)


@dataclass(frozen=True)
class History:
    span: Span
    seconds: Mapping[State, float]
    uptime: float | None

    @staticmethod
    def parse(time: Any, span: Span) -> "History":
        return History(span, {state: time[state] for state in STATES}, time["uptime"])

    def text(self, origin: float) -> str:
        seconds = ", ".join(
            f"{state} {figure:.1f}" for state, figure in self.seconds.items() if figure
        )
        return f"{self.span.text(origin)}: {seconds or 'nothing'}"


@dataclass(frozen=True)
class Incident:
    id: str
    monitor: str
    verdict: str
    span: Span
    is_resolved: bool
    has_recovered_at: bool
    group: str | None
    summary: str

    @staticmethod
    def parse(item: Any) -> "Incident":
        return Incident(
            id=item["id"],
            monitor=item["subject"]["id"],
            # An unconfirmed outage is stored as `unknown`, and notified as `down`.
            verdict="down"
            if (item["verdict"], item["scope"]) == ("unknown", "local")
            else item["verdict"],
            span=outage_span(item),
            is_resolved=item["state"] == "resolved",
            has_recovered_at=bool(item.get("recovered_at")),
            group=(item.get("group") or {}).get("id"),
            summary=item["summary"],
        )

    def text(self, origin: float) -> str:
        state = "resolved" if self.is_resolved else "open"
        grouped = ", in a group" if self.group else ""
        return (
            f"{self.span.text(origin)}: {self.verdict}, {state}{grouped}, {self.id}: {self.summary}"
        )


@dataclass(frozen=True)
class Notification:
    arrived_at: float
    type: str
    incident: str
    monitor: str
    verdict: str
    span: Span
    opening_included: bool
    group: str | None
    # The names of the group's monitors that it reports.
    members: frozenset[str]
    summary: str
    # It says that the failure is over. Older programs say that only in the summary.
    is_all_clear: bool

    @staticmethod
    def parse(body: Any, arrived_at: float) -> "Notification":
        data = body["data"]
        group = data.get("group") or {}
        return Notification(
            arrived_at=arrived_at,
            type=body["type"],
            incident=data["incident_id"],
            monitor=data["subject"]["id"],
            verdict=data["verdict"],
            span=outage_span(data),
            opening_included=bool(data.get("opening_included")),
            group=group.get("id"),
            members=frozenset(
                one["name"] for one in group.get("details", ()) if not one.get("is_context")
            ),
            summary=data["summary"],
            is_all_clear=data["end"]["kind"] == "recovered"
            if data.get("end")
            else " is up again" in data["summary"],
        )

    def text(self, origin: float) -> str:
        remarks = (" with its opening" if self.opening_included else "") + (
            " of a group" if self.group else ""
        )
        return f"at {self.arrived_at - origin:.1f} {self.type}{remarks}, {self.span.text(origin)}: {self.summary}"


@dataclass(frozen=True)
class Part:
    state: str
    uptime: float | None


@dataclass(frozen=True)
class Page:
    at: float
    headline: str
    parts: Mapping[str, Part]

    @staticmethod
    def parse(body: Any) -> "Page":
        parts = {
            one["name"]: Part(one["state"], one["uptime"])
            for group in body["groups"]
            for one in group["parts"]
        }
        return Page(from_text(body["at"]), body["headline"], parts)


@dataclass(frozen=True)
class PageView:
    """A monitor's part of a status page, beside its history up to the time of that page."""

    page: Page
    part: Part
    history: History | None


@dataclass(frozen=True)
class ReportedMonitor:
    time: History
    is_deleted: bool
    outages: list[Span]
    # Of the objective whose title is the monitor's id.
    bad_seconds: float | None

    @staticmethod
    def parse(row: Any, report: Any, span: Span) -> "ReportedMonitor":
        outages = [
            Span(
                from_text(one["started_at"]), from_text(one["ended_at"]) if one["ended_at"] else inf
            )
            for one in report["outages"]
            if one["monitor"] == row["name"]
        ]
        bad = next(
            (
                one["budget"]["bad_seconds"]
                for one in report["objectives"]
                if one["title"] == row["id"]
            ),
            None,
        )
        return ReportedMonitor(
            History.parse(row["figures"]["time"], span), bool(row["deleted_at"]), outages, bad
        )

    def text(self, origin: float) -> str:
        outages = ", ".join(one.text(origin) for one in self.outages)
        return (
            f"{self.time.text(origin)}; outages: {outages or 'none'}; bad time: {self.bad_seconds}"
        )


@dataclass(frozen=True)
class Answers:
    """What each place says about one monitor in one round."""

    # One for each section of the round. A deleted monitor has none.
    history: list[History]
    incidents: list[Incident]
    # Its own, and those of the groups of its incidents.
    notifications: list[Notification]
    # Those of its groups that still have an open incident.
    open_groups: set[str]
    # The timelines of the incidents with the verdict `down` that have no notification, by id.
    timelines: Mapping[str, list[str]]
    # Only while the round's monitors run.
    page: PageView | None
    report: ReportedMonitor | None
    # The present status of its objective.
    objective: str | None
    # Its row in the mailed report. `None` until that has arrived.
    mailed: History | None

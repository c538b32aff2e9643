"""Defines sample resources. The tests create, edit and delete them with each generated client."""

import base64
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from ..api import Api
from ..clock import HarnessError
from .client import Json
from .monitors import NESTED_PATCHES, SAMPLE_MONITORS, TARGET_URL

TIME_ZONE = "Europe/London"
LABELS = {"team": "payments", "tier": "1"}
MONITOR_SELECTOR: Json = {"monitors": ["shop"], "labels": LABELS}
LOGO_BASE64 = base64.b64encode(b'<svg xmlns="http://www.w3.org/2000/svg"/>').decode()


@dataclass(frozen=True)
class ResourceCase:
    collection: str
    body: Json
    # JSON merge patches to apply to the resource. Each patch changes one field. Provide at least
    # one patch if the resource can be edited.
    patches: list[Json] = field(default_factory=list)


def timestamp_hours_from_now(hours: int) -> str:
    return (datetime.now(UTC) + timedelta(hours=hours)).strftime("%Y-%m-%dT%H:00:00Z")


def create_dependencies(api: Api) -> None:
    api.create("regions", {"name": "east"})
    api.create("regions", {"name": "west"})
    api.create("monitors", {"name": "shop", "target": TARGET_URL, "labels": LABELS})
    api.create(
        "channels", {"name": "manager", "kind": "email", "config": {"to": ["manager@example.com"]}}
    )
    api.create(
        "status-pages",
        {"name": "main", "title": "Main", "parts": [{"name": "Shop", "monitors": ["shop"]}]},
    )


def channel_cases(receiver_url: str) -> list[ResourceCase]:
    webhook_config = {"url": f"{receiver_url}/api/webhooks/123/0123456789abcdef0123"}
    server_config = {"url": receiver_url}
    configs: list[tuple[str, Json]] = [
        *(
            (kind, webhook_config)
            for kind in ("webhook", "slack_webhook", "teams", "google_chat", "mattermost")
        ),
        ("email", {"to": ["ann@example.com", "bob@example.com"]}),
        ("discord", {**webhook_config, "forum": True}),
        ("ntfy", {"url": f"{receiver_url}/topic", "token": "example"}),
        (
            "telegram",
            {**server_config, "token": "123:example", "chat_id": "-1001234", "topic_id": "7"},
        ),
        ("pagerduty", {**server_config, "routing_key": "r" * 32}),
        ("opsgenie", {**server_config, "api_key": "example"}),
        ("slack", {**server_config, "token": "xoxb-example", "channel": "#ops"}),
        ("alertmanager", {**server_config, "token": "example"}),
        ("alertmanager", {**server_config, "username": "ann", "password": "example password"}),
        ("pushover", {**server_config, "token": "a" * 30, "user": "u" * 30}),
        ("custom", {**webhook_config, "body": {"text": "{{headline}}"}}),
        (
            "custom",
            {
                **webhook_config,
                "method": "PUT",
                "headers": {"x-key": "k" * 200},
                "body": {"level": 8},
                "resolved_body": {"level": 2},
            },
        ),
        (
            "twilio",
            {
                **server_config,
                "account_sid": "AC" + "0" * 32,
                "api_key": "SK" + "0" * 32,
                "token": "example",
                "call": True,
                "from": "+12025550100",
                "to": ["+12025550101"],
            },
        ),
    ]
    common_fields = {
        "default": False,
        "enabled": False,
        "time_zone": TIME_ZONE,
        "templates": {"title": "{{headline}}", "text": "{{summary}}"},
    }

    cases = []
    for index, (kind, config) in enumerate(configs):
        body: Json = {"name": f"{kind}-{index}", "kind": kind, "config": config, **common_fields}
        patches: list[Json] = [{"templates": {"title": "Alert"}}]
        if kind == "email":
            # `coverage` is a reserved word in API paths. Using it as a name makes the API return
            # `warnings`, so the client must parse that field too.
            body["name"] = "coverage"
        if kind == "telegram":
            body["remind_every"] = "2h"
            patches += [{"config": {"chat_id": "-1005678"}}, {"config": {"topic_id": None}}]
        cases.append(ResourceCase("channels", body, patches))
    return cases


def alerting_cases() -> list[ResourceCase]:
    route = {
        "name": "payments",
        "channels": ["hook"],
        "escalate": [{"after": "15m", "channels": ["manager"]}],
        "match": {
            "labels": LABELS,
            "scope": ["global"],
            "severity": ["critical"],
            "subject": ["monitor"],
        },
        "hours": [
            {"from": "09:00", "until": "17:00", "on": ["monday", "friday"], "time_zone": TIME_ZONE}
        ],
    }
    suppression_fields = {
        "matchers": MONITOR_SELECTOR,
        "starts_at": timestamp_hours_from_now(24),
        "ends_at": timestamp_hours_from_now(26),
    }
    schedules = {
        "once": None,
        "weekly": {
            "on": ["sunday"],
            "time_zone": TIME_ZONE,
            "until": timestamp_hours_from_now(2400),
        },
        "monthly": {"monthly": ["first sunday", 15], "time_zone": TIME_ZONE},
    }
    return [
        ResourceCase(
            "routes",
            route,
            [
                {"match": {"severity": ["warning"]}},
                {"match": {"labels": {"tier": None}}},
                {"hours": None},
            ],
        ),
        ResourceCase(
            "silences",
            {"comment": "Known issue", **suppression_fields},
            [{"comment": "Fix under way"}],
        ),
        *(
            ResourceCase(
                "maintenance-windows",
                {"name": name, "repeats": repeats, **suppression_fields},
                [{"name": f"{name} upgrade"}],
            )
            for name, repeats in schedules.items()
        ),
    ]


def reporting_cases() -> list[ResourceCase]:
    common_fields = {
        "name": "payments",
        "title": "Payments",
        "time_zone": TIME_ZONE,
        **MONITOR_SELECTOR,
    }
    objective = {
        "target": 99.95,
        "window": "month",
        "latency": "500ms",
        "alerts": False,
        "count_maintenance": True,
        "notify": ["hook"],
    }
    schedule = {"to": ["ann@example.com"], "every": "week", "group_by": "team", "public": True}
    page = {
        "name": "shop",
        "title": "Shop",
        "colour": "#336699",
        "logo": LOGO_BASE64,
        "host": "status.example.com",
        "published": True,
        "password": "example page password",
        "networks": ["192.0.2.0/24"],
        "embed_in": ["https://example.com"],
        "maintenance": "named",
        "links": [{"title": "Help", "url": TARGET_URL}],
        "response_times": [{"region": "east", "label": "East"}],
        "outage_delay": "5m",
        "parts": [{"name": "Support", "state": "disrupted", "show_warnings": True}],
        "groups": [{"name": "Web", "parts": [{"name": "Shop", "monitors": ["shop"]}]}],
    }
    post = {"page": "main", "title": "Checkout", "parts": ["Shop"]}
    update = {"at": timestamp_hours_from_now(-1), "text": "First line\nSecond line"}
    incident = {
        "kind": "incident",
        "starts_at": timestamp_hours_from_now(-2),
        "updates": [{**update, "state": "found"}],
    }
    maintenance = {
        "kind": "maintenance",
        "starts_at": timestamp_hours_from_now(24),
        "ends_at": timestamp_hours_from_now(26),
        "updates": [{**update, "state": "planned"}],
    }
    now = datetime.now(UTC).isoformat(timespec="milliseconds")
    return [
        ResourceCase(
            "objectives",
            {**common_fields, **objective},
            [{"target": 99.5}, {"labels": {"tier": "2"}}],
        ),
        ResourceCase("report-schedules", {**common_fields, **schedule}, [{"title": None}]),
        ResourceCase(
            "corrections",
            {
                "kind": "exclude",
                "reason": "Drill",
                "starts_at": timestamp_hours_from_now(-2),
                "ends_at": now,
                **MONITOR_SELECTOR,
            },
        ),
        ResourceCase("status-pages", page, [{"title": "Shop status"}, {"colour": None}]),
        *(
            ResourceCase("status-posts", {**post, **details}, [{"title": "Payments"}])
            for details in (incident, maintenance)
        ),
    ]


def all_cases(receiver_url: str) -> list[ResourceCase]:
    """Returns the cases for all resources. Every channel sends to `receiver_url`."""
    return [
        *(
            ResourceCase(
                "monitors", body, [{"title": "Renamed"}, *NESTED_PATCHES.get(body["name"], [])]
            )
            for body in SAMPLE_MONITORS
        ),
        *channel_cases(receiver_url),
        *alerting_cases(),
        *reporting_cases(),
        ResourceCase(
            "secrets",
            {"name": "key", "hosts": ["a.example.com", "b.example.com"], "value": "example"},
            [{"hosts": ["a.example.com"]}],
        ),
        ResourceCase("regions", {"name": "office", "private": True}, [{"name": "warehouse"}]),
        ResourceCase(
            "api-tokens",
            {"name": "pipeline", "role": "editor", "expires_at": timestamp_hours_from_now(48)},
        ),
        ResourceCase("enrollment-tokens", {"region": "east", "uses": 3, "ephemeral": True}),
    ]


def require_case_for_every_kind(cases: list[ResourceCase], document: Json) -> None:
    """Fails unless `cases` covers every resource, monitor kind and channel kind in the API."""
    paths = document["paths"]
    schemas = document["components"]["schemas"]
    required_names = {
        path.removeprefix("/api/v1/")
        for path in paths
        if "post" in paths[path] and "delete" in paths.get(f"{path}/{{id}}", {})
    }
    required_names |= {f"monitors {kind}" for kind in schemas["Kind"]["enum"]}
    required_names |= {f"channels {kind}" for kind in schemas["ChannelKind"]["enum"]}
    covered_names = {
        name
        for case in cases
        for name in (case.collection, f"{case.collection} {case.body.get('kind')}")
    }
    if missing_names := required_names - covered_names - {"people"}:
        raise HarnessError(f"add a case for: {', '.join(sorted(missing_names))}")

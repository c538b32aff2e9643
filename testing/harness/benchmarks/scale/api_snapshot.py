"""Reads every GET endpoint in the OpenAPI document, for comparison across a migration."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from urllib.parse import urlencode

from harness.api import Api
from harness.clock import format_timestamp, sleep

# These endpoints report on the database itself, or redirect to an SSO provider.
SKIPPED_PATHS = ("capacity", "auth/oidc/begin", "auth/oidc/callback")
# Fields that depend on the request time, keyed by the last path segment that isn't an ID.
TIME_DEPENDENT_FIELDS = {
    "api-tokens": {"used_at", "last_used_at"},
    "access": {"used_at", "last_used_at"},
    "board": {"next"},
    "heartbeat": {"due_at"},
    "history": {"uptime"},
    "region-comparison": {"next_cursor"},
}
MAX_ITEMS_PER_COLLECTION = 50


def list_get_urls(api: Api, start: float, end: float) -> Iterator[str]:
    """Yields a URL for each GET endpoint, replacing `{id}` with the IDs of existing resources."""
    time_parameters = {
        "from": format_timestamp(start),
        "to": format_timestamp(end),
        "at": format_timestamp(end),
    }
    for path, operations in api.call("GET", "openapi.json")["paths"].items():
        if (
            "get" not in operations
            or not path.startswith("/api/v1/")
            or path.endswith(SKIPPED_PATHS)
        ):
            continue
        names = {parameter["name"] for parameter in operations["get"].get("parameters", [])}
        query = urlencode({name: value for name, value in time_parameters.items() if name in names})
        if path.endswith("/history"):
            yield from (
                f"{path}?{query}&monitor={monitor['id']}"
                for monitor in api.items("monitors")[:MAX_ITEMS_PER_COLLECTION]
            )
        elif "/{id}" in path:
            items = api.call("GET", path.partition("/{id}")[0])["items"][:MAX_ITEMS_PER_COLLECTION]
            yield from (
                f"{path.replace('{id}', item['id'])}?{query}" for item in items if item.get("id")
            )
        else:
            yield f"{path}?{query}"


def fetch_normalised_response(api: Api, path: str) -> str:
    """Returns the status and body as text, without the values that change between requests."""
    while (response := api.raw_request("GET", path))[0] == 429:
        sleep(1)
    status = response[0]
    text = response[1].decode()
    assert status < 500, f"GET {path} answers {status}: {text}"

    segments = [
        segment
        for segment in path.partition("?")[0].split("/")
        if not re.fullmatch(r"[0-9a-f-]{36}", segment)
    ]
    ignored_fields = TIME_DEPENDENT_FIELDS.get(segments[-1], set()) | {"instance"}
    with suppress(json.JSONDecodeError):
        stable_body = json.loads(
            text,
            object_hook=lambda fields: {
                name: fields[name] for name in fields.keys() - ignored_fields
            },
        )
        text = json.dumps(stable_body, sort_keys=True, indent=0)
    return f"{status}\n{re.sub('(as on record at|Generated from incident) .*', '', text)}"

"""Fetches every GET endpoint, so that responses can be compared before and after a migration."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from urllib.parse import urlencode

from harness.api import Api
from harness.clock import format_timestamp, sleep

# Don't compare these endpoints. `capacity` describes the database itself, and the other two are SSO
# redirects.
SKIPPED_PATHS = ("capacity", "auth/oidc/begin", "auth/oidc/callback")
# These response fields change with the time of the request, so the comparison ignores them. Each
# key is the last segment of an endpoint's path, not counting IDs.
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
    """Returns the response status and body as text. Omits values that change on every request."""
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

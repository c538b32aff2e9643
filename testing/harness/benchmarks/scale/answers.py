"""Asks for everything that the API's document has a GET for."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from urllib.parse import urlencode

from harness.api import Api
from harness.clock import sleep, to_text

# These describe the database itself, or send a browser to a provider.
LEFT_OUT = ("capacity", "auth/oidc/begin", "auth/oidc/callback")
# Fields that follow the time of the request, by the last part of the path that is not an ID.
PRESENT = {
    "api-tokens": {"used_at", "last_used_at"},
    "access": {"used_at", "last_used_at"},
    "board": {"next"},
    "heartbeat": {"due_at"},
    "history": {"uptime"},
    "region-comparison": {"next_cursor"},
}
ITEMS = 50


def paths(api: Api, start: float, end: float) -> Iterator[str]:
    """A path with an id comes once for each of the first items of its list."""
    known = {"from": to_text(start), "to": to_text(end), "at": to_text(end)}
    for path, operations in api.call("GET", "openapi.json")["paths"].items():
        if "get" not in operations or not path.startswith("/api/v1/") or path.endswith(LEFT_OUT):
            continue
        names = {parameter["name"] for parameter in operations["get"].get("parameters", [])}
        query = urlencode({name: value for name, value in known.items() if name in names})
        if path.endswith("/history"):
            yield from (
                f"{path}?{query}&monitor={one['id']}" for one in api.items("monitors")[:ITEMS]
            )
        elif "/{id}" in path:
            items = api.call("GET", path.partition("/{id}")[0])["items"][:ITEMS]
            yield from (
                f"{path.replace('{id}', one['id'])}?{query}" for one in items if one.get("id")
            )
        else:
            yield f"{path}?{query}"


def answer(api: Api, path: str) -> str:
    while (answered := api.exchange("GET", path))[0] == 429:
        sleep(1)
    status, text = answered[0], answered[1].decode()
    assert status < 500, f"GET {path} answers {status}: {text}"
    segments = [
        segment
        for segment in path.partition("?")[0].split("/")
        if not re.fullmatch(r"[0-9a-f-]{36}", segment)
    ]
    varying = PRESENT.get(segments[-1], set()) | {"instance"}
    with suppress(json.JSONDecodeError):
        kept = json.loads(
            text,
            object_hook=lambda fields: {name: fields[name] for name in fields.keys() - varying},
        )
        text = json.dumps(kept, sort_keys=True, indent=0)
    return f"{status}\n{re.sub('(as on record at|Generated from incident) .*', '', text)}"

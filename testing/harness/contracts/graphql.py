"""Tests for GraphQL monitors. The target is a real server built with the Strawberry library."""

import json
from collections.abc import Iterator

from harness.api import Api

from .environment import Environment

BOOK_BY_KEY_QUERY = "query ($key: String!) { book(key: $key) { title } }"
# Maps a monitor name to its GraphQL request and the expected error, if any.
GRAPHQL_CASES: dict[str, tuple[dict[str, object], str | None]] = {
    "good": ({"query": '{ book(key: "1") { title } }'}, None),
    "variables": ({"query": BOOK_BY_KEY_QUERY, "variables": {"key": "1"}}, None),
    "no-data": ({"query": BOOK_BY_KEY_QUERY, "variables": {"key": "2"}}, "there is no such book"),
    "partial-data": ({"query": '{ book(key: "1") { title price } }'}, "the price service is down"),
    "unknown-field": ({"query": "{ author }"}, "Cannot query field"),
}


def find_problems(env: Environment) -> Iterator[str]:
    address = env.start_uvicorn("books", {})
    file = env.installation.directory / "graphql.json"
    for name, (request, error) in GRAPHQL_CASES.items():
        status, _ = Api(address).raw_request("POST", "/", request)
        monitor = {
            "kind": "Monitor",
            "name": name,
            "target": f"http://{address}/",
            "http": {"graphql": request},
        }
        file.write_text(json.dumps(monitor))

        result = env.cli.test("--file", file)[name]
        print(f"  {name}: status {status}, {result.verdict} {result.message}".rstrip())
        if status != 200:
            yield f"{name}: the server answers {status}, so the case shows nothing"
        if result.verdict != ("down" if error else "up") or (error or "") not in result.message:
            yield f"{name} is {result}"

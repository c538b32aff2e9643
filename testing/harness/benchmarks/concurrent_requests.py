"""Sends and times many API requests over persistent connections, as a client library would."""

import json
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPConnection
from typing import Any

from harness.api import Api
from harness.clock import HarnessError, wait_for
from harness.installation import Installation

REQUEST_TIMEOUT_SECONDS = 60.0
ASSIGNMENT_TIMEOUT_SECONDS = 300.0

# The method, the path below `/api/v1`, and the body.
Request = tuple[str, str, Mapping[str, object]]


@dataclass(frozen=True)
class TimedResponse:
    body: Any
    # Both times are in seconds, and `finished_after` counts from the start of the first request.
    duration: float
    finished_after: float


def send_all(api: Api, requests: Sequence[Request], connections: int = 1) -> list[TimedResponse]:
    """Sends requests that must succeed, and returns the responses in the order of the requests."""
    pending = iter(enumerate(requests))
    responses: dict[int, TimedResponse] = {}
    first_started = time.monotonic()

    def work() -> None:
        with closing(HTTPConnection(api.address, timeout=REQUEST_TIMEOUT_SECONDS)) as connection:
            client = Api(api.address)
            client.token = api.token
            for index, request in pending:
                started = time.monotonic()
                body = send(connection, client, request)
                now = time.monotonic()
                responses[index] = TimedResponse(body, now - started, now - first_started)

    with ThreadPoolExecutor(connections) as pool:
        for worker in [pool.submit(work) for _ in range(connections)]:
            worker.result()
    return [responses[index] for index in range(len(requests))]


def send(connection: HTTPConnection, client: Api, request: Request) -> Any:
    """Sends one request, and signs in again if the access token has expired."""
    method, path, body = request

    def exchange() -> tuple[int, bytes]:
        headers = {"content-type": "application/json", "authorization": f"Bearer {client.token}"}
        connection.request(method, f"/api/v1/{path}", json.dumps(body), headers)
        response = connection.getresponse()
        return response.status, response.read()

    status, text = exchange()
    if status == 401:
        client.log_in()
        status, text = exchange()
    if status >= 300:
        raise HarnessError(f"{method} {path} returned HTTP {status}: {text.decode()}")
    return json.loads(text)


def start_target(installation: Installation) -> str:
    """Starts a healthy HTTP target, and returns its URL."""

    async def respond(_headers: Mapping[str, str], _body: bytes) -> int:
        return 204

    return f"http://{installation.servers.listen(next(installation.target_hosts), respond)}"


def wait_for_assignments(installation: Installation, monitors: int) -> None:
    """Waits until every agent has received exactly this number of monitors."""
    agents = [Api(str(agent.settings["server.listen"])) for agent in installation.agents.values()]
    wait_for(
        "every agent to receive all monitors",
        lambda: all(agent.metric("agent_assignments ") == monitors for agent in agents),
        ASSIGNMENT_TIMEOUT_SECONDS,
        interval=0.05,
    )

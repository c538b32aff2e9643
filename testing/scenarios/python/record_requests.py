"""Records a released control plane's responses to the requests in a JSON Lines file.

    python3 record_requests.py BIN_DIR FILE

Each line has a `request` such as "PATCH /routes/{id}", where `{id}` is the most recently created resource,
and optionally `headers` and a `body`. This script adds or replaces each line's `response`.
`control-plane/api/tests/all/conventions/released.rs` replays the file.
"""

import http.client
import json
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ANY_STRING_PLACEHOLDER = "<string>"
# The replay can't compare these fields exactly. They contain either wording that may change between
# versions, or credentials that differ on every run.
NONDETERMINISTIC_FIELDS = {
    "detail",
    "rule",
    "warnings",
    "disabled_reason",
    "instance",
    "install_line",
    "install_note",
    "secret",
    "token",
    "public_key",
    "invitation",
    "mail_error",
    "created_by",
    "actor",
    "origin",
    "next_cursor",
}
# Matches values that differ on every run: generated IDs, ETags and the server's timestamps. It
# doesn't match times in 2020 or 2998. Those times come from the requests, so they are compared
# exactly.
NONDETERMINISTIC_VALUE_PATTERN = re.compile(
    r"[0-9a-f]{8}-[0-9a-f]{4}-7|^(?!2020|2998)\d{4}-\d\d-\d\dT|^\"\d+\W\w+\"$"
)
RECORDED_HEADERS = ("etag", "location", "idempotent-replayed")
START_TIMEOUT_SECONDS = 60


@dataclass
class Response:
    status: int
    headers: dict[str, str]
    body: Any


def send_request(port: int, request: str, headers: dict[str, str], body: object) -> Response:
    method, path = request.split()
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        if body is not None:
            headers = {"content-type": "application/json", **headers}
        connection.request(
            method, f"/api/v1{path}", None if body is None else json.dumps(body), headers
        )
        response = connection.getresponse()
        recorded_headers = {
            name: response.headers[name] for name in RECORDED_HEADERS if name in response.headers
        }
        return Response(response.status, recorded_headers, json.loads(response.read() or "null"))


def mask_nondeterministic_strings(value: object, field: str = "") -> object:
    """Replaces strings that differ between runs, such as IDs and timestamps, with a placeholder."""
    if isinstance(value, dict):
        return {name: mask_nondeterministic_strings(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [mask_nondeterministic_strings(item, field) for item in value]
    if (
        isinstance(value, str)
        and value != "__redacted__"
        and (field in NONDETERMINISTIC_FIELDS or NONDETERMINISTIC_VALUE_PATTERN.search(value))
    ):
        return ANY_STRING_PLACEHOLDER
    return value


def wait_until_listening(port: int) -> None:
    deadline = time.monotonic() + START_TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        with suppress(ConnectionError):
            if send_request(port, "GET /auth/methods", {}, None).status == 200:
                return
        time.sleep(0.1)
    raise TimeoutError("the control plane didn't start")


@contextmanager
def run_control_plane(bin_dir: Path, config: Path, roles: str) -> Iterator[None]:
    binary = bin_dir / "hyperverge-control-plane"
    with subprocess.Popen(
        [binary, "serve", "--roles", roles, "--config", config], env={}
    ) as process:
        try:
            yield
        finally:
            process.terminate()


@contextmanager
def temporary_control_plane(bin_dir: Path) -> Iterator[int]:
    """Starts a control plane with an empty database, and yields its port.

    Only the API role runs.
    """
    with tempfile.TemporaryDirectory() as directory, socket.socket() as smtp:
        # This socket is the SMTP server's address. It never listens, so no email can be sent.
        smtp.bind(("127.0.0.1", 0))
        with socket.create_server(("127.0.0.1", 0)) as reservation:
            port = reservation.getsockname()[1]
        config = Path(directory, "control-plane.toml")
        config.write_text(f"""
            server.listen = "127.0.0.1:{port}"
            link.listen = "127.0.0.1:0"
            link.advertise = ["127.0.0.1:{port}"]
            database.url = "sqlite://{directory}/control-plane.db"
            keys.dir = "{directory}/keys"
            mail.smtp_url = "smtp://127.0.0.1:{smtp.getsockname()[1]}"
            log.level = "error"
        """)
        # Start the control plane once with all roles, to generate its keys. Then restart it with
        # only the API role, so that no background task can change the database.
        with run_control_plane(bin_dir, config, "api,gateway,scheduler"):
            wait_until_listening(port)
        with run_control_plane(bin_dir, config, "api"):
            wait_until_listening(port)
            yield port


def record_responses(bin_dir: Path, file: Path) -> None:
    exchanges = [json.loads(line) for line in file.read_text().splitlines()]
    with temporary_control_plane(bin_dir) as port:
        owner = {"email": "owner@acme.test", "password": "correct horse battery"}
        send_request(port, "POST /auth/register", {}, owner)
        token = send_request(port, "POST /auth/login", {}, owner).body["access_token"]

        latest_id = ""
        for exchange in exchanges:
            headers = {"authorization": f"Bearer {token}", **exchange.get("headers", {})}
            response = send_request(
                port, exchange["request"].replace("{id}", latest_id), headers, exchange.get("body")
            )
            if response.status == 201:
                latest_id = response.body.get("id", "")
            exchange["response"] = mask_nondeterministic_strings(vars(response))
    file.write_text(
        "".join(json.dumps(exchange, separators=(",", ":")) + "\n" for exchange in exchanges)
    )


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    record_responses(Path(sys.argv[1]), Path(sys.argv[2]))

"""A client for the REST API."""

import json
import ssl
from collections.abc import Mapping
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any
from urllib.parse import urlencode

from .clock import HarnessError, format_timestamp
from .limits import ON_DEMAND_CHECK_TIMEOUT, REQUEST_TIMEOUT
from .responses import History, Incident, StatusPage, UptimeReportRow
from .spans import Span

OWNER_CREDENTIALS = {"email": "owner@example.com", "password": "correct horse 9 battery"}
STORED_RESULTS_METRIC = 'hyperverge_ingest_rows_total{outcome="stored"}'


class Api:
    def __init__(self, address: str, tls: bool = False) -> None:
        """With `tls`, uses HTTPS without verifying the certificate."""
        self.address = address
        self.tls = tls
        self.token = ""

    def raw_request(
        self, method: str, path: str, body: Mapping[str, object] | None = None
    ) -> tuple[int, bytes]:
        headers = {"authorization": f"Bearer {self.token}"} if self.token else {}
        if body is not None:
            headers["content-type"] = "application/json"
        runs_checks = path.endswith(("/check", "/checks", "/tests"))
        timeout = ON_DEMAND_CHECK_TIMEOUT if runs_checks else REQUEST_TIMEOUT
        connection = HTTPConnection(self.address, timeout=timeout)
        if self.tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            connection = HTTPSConnection(self.address, timeout=timeout, context=context)
        try:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def responds_ok(self, path: str) -> bool:
        try:
            return self.raw_request("GET", path)[0] < 300
        except (OSError, HTTPException):
            return False

    def call(self, method: str, path: str, body: Mapping[str, object] | None = None) -> Any:
        """Sends a request that must succeed, and returns the parsed JSON response.

        A path without a leading slash is relative to `/api/v1`.
        """
        status, text = self.raw_request(
            method, path if path.startswith("/") else f"/api/v1/{path}", body
        )
        if status >= 300:
            raise HarnessError(
                f"{method} {path} {body or ''} returned HTTP {status}: {text.decode()}"
            )
        return json.loads(text) if text else None

    def metric(self, series: str) -> float:
        """Returns the current value of a Prometheus series, or 0 if it has no sample yet.

        `series` has the form `name{labels}`.
        """
        lines = self.raw_request("GET", "/metrics")[1].decode().splitlines()
        return next((float(line.split()[-1]) for line in lines if line.startswith(series)), 0.0)

    def register(self, setup_code: str | None = None) -> None:
        self.token = ""
        self.call("POST", "auth/register", {**OWNER_CREDENTIALS, "setup_code": setup_code})

    def log_in(self) -> None:
        self.token = ""
        self.token = self.call("POST", "auth/login", OWNER_CREDENTIALS)["access_token"]

    def create(self, collection: str, body: Mapping[str, object]) -> str:
        return str(self.call("POST", collection, body)["id"])

    def items(self, collection: str, **filters: str) -> list[Any]:
        items: list[Any] = []
        while True:
            page = self.call("GET", f"{collection}?{urlencode({'limit': 200, **filters})}")
            items += page["items"]
            if not page.get("next_cursor"):
                return items
            filters["cursor"] = page["next_cursor"]

    def history(self, monitor: str, span: Span) -> History:
        query = urlencode(
            {
                "monitor": monitor,
                "days": 1,
                "from": format_timestamp(span.start),
                "to": format_timestamp(span.end),
            }
        )
        return History.parse(self.call("GET", f"history?{query}")["items"][0]["time"], span)

    def report(self, names: list[str], span: Span) -> dict[str, UptimeReportRow]:
        """Requests an uptime report, and returns its rows by monitor ID."""
        query = urlencode(
            {
                "monitor": ",".join(names),
                "from": format_timestamp(span.start),
                "to": format_timestamp(span.end),
            }
        )
        report = self.call("GET", f"reports?{query}")
        return {row["id"]: UptimeReportRow.parse(row, report, span) for row in report["monitors"]}

    def incidents(self, span: Span) -> list[Incident]:
        items = self.items(
            "incidents",
            subject="monitor",
            since=format_timestamp(span.start),
            until=format_timestamp(span.end),
        )
        return sorted(map(Incident.parse, items), key=lambda incident: incident.span.start)

    def timeline(self, incident: str) -> list[str]:
        return [event["summary"] for event in self.items(f"incidents/{incident}/timeline")]

    def page(self, name: str) -> StatusPage:
        return StatusPage.parse(self.call("GET", f"/status/{name}.json"))

"""End-to-end tests for `warn.assert`. They cover alerts, status pages and uptime."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness.clock import wait_for

from .shell import ShellCase

TOKEN = "k8Qz3vXw71LmPa92"
# Maps a monitor name to an expression that extracts the status from the response. The monitor's
# name is also its URL path.
STATUS_EXPRESSIONS = {"json": "response.json().status", "text": "response.body.trim()"}


class HealthServer(ThreadingHTTPServer):
    status = "Healthy"


class HealthHandler(BaseHTTPRequestHandler):
    server: HealthServer

    def do_GET(self) -> None:
        status = self.server.status
        document = json.dumps({"status": status, "access_token": TOKEN})
        self.send_response(200)
        self.end_headers()
        self.wfile.write((f"{status}\n" if self.path == "/text" else document).encode())
        if self.path == "/stream":
            # Keep the response open until the agent disconnects.
            self.rfile.read()


class Warnings(ShellCase):
    def setUp(self) -> None:
        super().setUp()
        self.servers: list[HealthServer] = []

    def start_target(self) -> str:
        """Starts a target server, and returns its URL.

        Each server is on a different network, so that the control plane doesn't group their alerts.
        """
        host = next(self.installation.target_hosts)
        server = self.enterContext(HealthServer((host, 0), HealthHandler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.servers.append(server)
        return f"http://{host}:{server.server_port}"

    def set_status(self, status: str) -> None:
        for server in self.servers:
            server.status = status

    def wait_for_components(self, **expected: str) -> None:
        def component_states() -> dict[str, str]:
            return {name: part.state for name, part in self.api.page("acme").parts.items()}

        wait_for(f"the components to be {expected}", lambda: component_states() == expected)

    def wait_for_alerts(self, severity: str, status: str) -> None:
        def has_alert(monitor: str) -> bool:
            alerts = (notification["data"] for notification in self.notifications)
            return any(
                (alert["subject"]["name"], alert["severity"]) == (monitor, severity)
                and f'is "{status}' in alert["summary"]
                for alert in alerts
            )

        wait_for(f"{severity} alerts", lambda: all(map(has_alert, STATUS_EXPRESSIONS)))

    def test_degraded_warns_and_only_unhealthy_is_downtime(self) -> None:
        self.start_with_cli(("eu",))
        for name, status in STATUS_EXPRESSIONS.items():
            self.shell(
                f"hyperverge monitors create {name} {self.start_target()}/{name} --interval 1s "
                f"""--assert '{status} != "Unhealthy"' --warn-assert '{status} == "Healthy"'"""
            )
        wait_for("both monitors to be up", lambda: len(self.api.items("monitors", state="up")) == 2)
        self.shell(
            "hyperverge status-pages create acme --publish --outage-delay 0s --monitor json,text "
            "--component quiet=json,text --show-warnings json --show-warnings text"
        )

        self.set_status("Degraded")
        self.wait_for_alerts("warning", "Degraded")
        self.wait_for_components(json="degraded", text="degraded", quiet="up")
        page = self.api.page("acme")
        self.assertEqual(page.headline, "Degraded performance affecting json and text")
        self.assertEqual({part.uptime for part in page.parts.values()}, {1})

        self.shell("hyperverge status-pages edit acme --hide-warnings text")
        parts = self.api.items("status-pages")[0]["parts"]
        self.assertEqual([part["name"] for part in parts if "show_warnings" in part], ["json"])

        self.set_status("Unhealthy")
        self.wait_for_alerts("critical", "Unhealthy")
        self.wait_for_components(json="disrupted", text="disrupted", quiet="disrupted")
        for part in self.api.page("acme").parts.values():
            self.assertLess(part.uptime or 1, 1)

    def test_unusual_responses_warn_without_failing_or_leaking(self) -> None:
        self.start_with_cli(("eu",))
        step = {"name": "read", "path": "/json", "take": {"size": "size(response.json())"}}
        cases: list[tuple[str, str, dict[str, object], str]] = [
            ("json", "response.json().queue < 9", {}, "response.json().queue is missing"),
            ("json", "response.json().access_token == ''", {}, 'access_token is "***"'),
            ("json", "response.body == ''", {}, "response.body is a string of"),
            ("json", "!response.body.contains('x')", {"http": {"body_limit": 4}}, "warn.assert[0]"),
            ("stream", "response.body.contains('never')", {"http": {"stream": True}}, "is false"),
            ("", "values.size == 1", {"kind": "flow", "flow": {"steps": [step]}}, "size is 2"),
        ]
        url = self.start_target()
        messages = {}
        for number, (path, expression, fields, message) in enumerate(cases):
            spec = {"target": f"{url}/{path}", "warn": {"assert": [expression]}, **fields}
            monitor = self.create_monitor(f"case-{number}", interval="1m", timeout="30s", **spec)
            messages[monitor] = message

        wait_for("the first results", lambda: all(map(self.results, messages)))
        for monitor, message in messages.items():
            result = self.results(monitor)[0]
            self.assertEqual(result["outcome"], "degraded", result)
            self.assertIn(message, result["message"])
            self.assertNotIn("30s", result["message"], "the check waited for its timeout")
            self.assertNotIn(TOKEN, json.dumps(result))

    def test_invalid_expressions_are_rejected(self) -> None:
        self.start_control_plane()
        url = f"http://{self.target}/"
        for kind, expressions, field in (
            ("http", ["true", "response.status =="], "warn.assert[1]"),
            ("http", ["response.status == '200'"], "warn.assert[0]"),
            ("http", ["dns.ttl > 1"], "warn.assert[0]"),
            ("http", ["response.body == '{{secret.KEY}}'"], "warn.assert[0]"),
            ("http", ["true"] * 17, "warn.assert"),
            ("heartbeat", ["true"], "warn.assert"),
        ):
            spec = {"name": "a", "kind": kind, "target": url, "warn": {"assert": expressions}}
            status, body = self.api.raw_request("POST", "/api/v1/monitors", spec)
            self.assertEqual(status, 422, expressions)
            self.assertEqual([error["field"] for error in json.loads(body)["errors"]], [field])

"""Tests for safeguards against unintended changes: lost data, dry runs and outdated ETags."""

import json
import re
import sqlite3
from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection
from typing import NamedTuple

from harness.api import Api
from harness.clock import wait_for

from .case import TIMEOUT, FleetCase
from .shell import ShellCase

MONITOR_FIELDS = {"target": "https://shop.test/"}
CHANNEL_FIELDS = {"kind": "webhook", "config": {"url": "http://127.0.0.1:1/"}}
FIELDS_BY_COLLECTION: dict[str, Mapping[str, object]] = {
    "monitors": MONITOR_FIELDS,
    "channels": CHANNEL_FIELDS,
    "routes": {"channels": ["ops"]},
    "objectives": {"monitors": ["shop"], "target": 99},
    "secrets": {"hosts": ["shop.test"], "value": "sample value"},
    "status-pages": {"title": "Acme", "parts": [{"name": "Shop"}]},
    "maintenance-windows": {
        "matchers": {"monitors": ["shop"]},
        "starts_at": "2998-12-01T00:00:00Z",
        "ends_at": "2998-12-01T02:00:00Z",
    },
}


class Response(NamedTuple):
    status: int
    etag: str
    text: str


class MissingDatabaseUrl(FleetCase):
    def test_only_an_existing_installation_starts_without_its_url(self) -> None:
        server = self.control_plane
        del server.settings["database.url"]
        server.configure({})
        data = ("--data", str(self.directory))
        for variable in ("DATABASE_URL=", "DATABASE_URL= ", "DATABASE_URL_FILE=url"):
            server.prefix = ["env", variable]
            for command in ("check-config", "serve"):
                self.assertIn("database.url is missing", server.run(command, *data, code=1))

        server.prefix = ["env", "DATABASE_URL=sqlite://"]
        self.assertIn("must point to a file", server.run("serve", *data, code=1))

        database = self.directory / "control-plane.db"
        self.assertFalse(database.exists())
        database.touch()
        server.prefix = ["env", "DATABASE_URL="]
        self.assertIn("database.url is missing", server.run("serve", *data, code=1))

        server.prefix = []
        server.start_and_wait(*data)
        self.api.register()
        server.shut_down()

        server.prefix = ["env", "DATABASE_URL="]
        server.start_and_wait(*data)
        self.api.log_in()
        server.shut_down()
        self.assertIn("DATABASE_URL is empty, so the SQLite database", server.log.read_text())


class DamagedValues(FleetCase):
    def execute(self, sql: str) -> int:
        """Runs a statement in the control plane's database. Returns the number of changed rows."""
        path = self.directory / "control-plane.db"
        with closing(sqlite3.connect(path, timeout=TIMEOUT)) as database, database:
            return database.execute(sql).rowcount

    def is_reported(self, column: str) -> bool:
        lines = self.control_plane.log.read_text().splitlines()
        return any("ignoring an unreadable value" in line and column in line for line in lines)

    def test_unreadable_evidence_is_reported(self) -> None:
        self.start_control_plane()
        self.installation.connect_agent("eu")
        self.failing.add("shop")
        self.create_monitor("shop")
        self.wait_for_notification("shop is down")
        incident = self.api.items("incidents")[0]["id"]

        def read_evidence() -> None:
            for view in ("explain", "post-mortem"):
                status, _ = self.api.raw_request("GET", f"/api/v1/incidents/{incident}/{view}")
                self.assertEqual(status, 200, view)

        read_evidence()
        self.assertFalse(self.is_reported("evidence"))

        self.execute(
            "UPDATE incident_events SET evidence = "
            "json_replace(evidence, '$.input.evaluation.regions', 7)"
        )
        read_evidence()
        wait_for("the log message", lambda: self.is_reported("evidence"))

    def test_unreadable_fallback_plan_is_reported_and_monitors_still_alert(self) -> None:
        self.start_control_plane()
        agent = self.installation.connect_agent("eu")
        agent.shut_down()
        self.api.call("PATCH", "channels/hook", {"fallback": {"regions": ["eu"]}})
        damage = "UPDATE fallback_plans SET sealed_envelope = x'00' WHERE sealed_envelope NOT NULL"
        wait_for("a plan to damage", lambda: self.execute(damage) > 0)

        agent.start()
        wait_for("the log message", lambda: self.is_reported("sealed_envelope"))
        self.failing.add("shop")
        self.create_monitor("shop")
        self.wait_for_notification("shop is down")


class Writes(ShellCase):
    def setUp(self) -> None:
        super().setUp()
        self.start_with_cli()
        self.api.create("monitors", {"name": "shop", **MONITOR_FIELDS})

    def send(self, request: str, body: str = "", **headers: str) -> Response:
        method, path = request.split()
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        headers |= {"authorization": f"Bearer {self.api.token}", "content-type": "application/json"}
        with closing(HTTPConnection(self.installation.address, timeout=TIMEOUT)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return Response(
                response.status, response.getheader("etag", ""), response.read().decode()
            )

    def test_unsupported_dry_run_is_rejected(self) -> None:
        for route, operations in self.api.call("GET", "openapi.json")["paths"].items():
            for method in operations.keys() - {"get"}:
                request = f"{method.upper()} {re.sub('{.*?}', 'shop', route)}"
                self.assertIn(
                    "nothing was changed", self.send(f"{request}?dry_run=true").text, request
                )
                if "requestBody" not in operations[method]:
                    self.assertIn(
                        "nothing was changed", self.send(request, '{"dry_run": true}').text, request
                    )

        delete = "DELETE /monitors/shop"
        for query in ("dry_run", "dryRun=All", "DRY-RUN=1", "dry_run=false&dry_run=true"):
            self.assertEqual(self.send(f"{delete}?{query}").status, 422, query)
        self.assertEqual(self.send(delete, "dry_run=true").status, 422)
        self.assertEqual(self.send(delete, x_dry_run="true").status, 422)
        self.assertEqual(self.send(delete, prefer="return=minimal, dry-run").status, 422)
        self.assertEqual(self.send(f"{delete}?preview=true").status, 422)
        form = '--x\r\nContent-Disposition: form-data; name="dry_run"\r\n\r\ntrue\r\n--x--\r\n'
        self.assertEqual(self.send(delete, form).status, 422)
        self.assertEqual(self.send("PATCH /monitors/shop", '{"dry_run": true}').status, 422)
        self.assertEqual(self.send("GET /ping/key?dry_run=true").status, 422)
        self.assertEqual(self.send(f"{delete}?dry_run=false&reason=old", "{}").status, 204)

    def test_edit_is_validated(self) -> None:
        self.api.call("PATCH", "monitors/shop", {"target": f"http://{self.target}/"})
        self.installation.connect_agents(["eu", "us"])
        edit = "hyperverge monitors edit shop"
        self.assertIn("25h", self.shell(f"{edit} --interval 25h --dry-run", code=5).stderr)
        self.shell(f"{edit} --name a --set regions=eu,us --set expect.status=200,3xx --dry-run")
        self.assertEqual(self.api.call("GET", "monitors/shop")["revision"], 2)
        self.assertIn("lower the quorum", self.shell(f"{edit} --set policy.quorum=3").stdout)

        viewer = self.api.call("POST", "api-tokens", {"name": "viewer", "role": "viewer"})
        self.environment["HYPERVERGE_TOKEN"] = viewer["token"]
        self.assertIn("not validated", self.shell(f"{edit} --interval 5m --dry-run").stderr)

    def test_etag_does_not_match_another_resource_with_the_same_name(self) -> None:
        self.api.create("channels", {"name": "ops", **CHANNEL_FIELDS})
        for collection, fields in FIELDS_BY_COLLECTION.items():
            path = f"/api/v1/{collection}"
            old_etags: list[str] = []
            for method, body in (("PATCH", '{"name": "old"}'), ("DELETE", ""), ("DELETE", "")):
                created = self.send(f"POST {path}", json.dumps({"name": "web", **fields}))
                self.assertEqual(created.status, 201, created.text)
                request = f"{method} {path}/web"
                for tag in old_etags:
                    self.assertEqual(self.send(request, body, if_match=tag).status, 412, request)
                    self.assertEqual(self.send(f"GET {path}/web", if_none_match=tag).status, 200)

                by_id = f"PATCH {path}/{json.loads(created.text)['id']}"
                self.assertEqual(self.send(by_id, "{}", if_match='"1"').status, 200)
                tag = self.send(f"GET {path}/web").etag
                self.assertEqual(self.send(f"PATCH {path}/web", "{}", if_match=tag).status, 200)
                self.assertLess(self.send(request, body, if_match=created.etag).status, 300)
                old_etags += [created.etag, tag]

    def test_token_use_is_recorded_after_the_database_was_busy(self) -> None:
        script = Api(self.installation.address)
        script.token = self.environment["HYPERVERGE_TOKEN"].strip()
        file = str(self.control_plane.settings["database.url"]).removeprefix("sqlite://")
        with closing(sqlite3.connect(file, timeout=TIMEOUT)) as database:
            database.execute("BEGIN IMMEDIATE")
            script.call("GET", "monitors")
        wait_for("the token's use", lambda: bool(self.api.items("api-tokens")[0]["used_at"]))

    def test_arguments_and_limits_work_as_in_version_0_4(self) -> None:
        command = "hyperverge monitors create a https://a.test/ --set name=b --set target=b.test"
        self.assertIn("--set name is ignored", self.shell(command).stderr)
        self.assertEqual(self.api.call("GET", "monitors/a")["target"], "https://a.test/")
        for path in ("people?limit=0", "people?limit=-1", "api-tokens?limit=0"):
            self.assertEqual(len(self.api.call("GET", path)["items"]), 1)

"""Tests for the audit log. They also cover error messages that use the log to explain a rename."""

import os

from harness.clock import HarnessError
from harness.database import scratch_database

from .case import FleetCase


class AuditLog(FleetCase):
    def test_enrolment_token_entries_have_the_region_and_uses(self) -> None:
        self.start_control_plane()
        token = self.api.create("enrollment-tokens", {"region": "east", "uses": 7})
        self.api.call("DELETE", f"enrollment-tokens/{token}")

        deleted, created = self.api.items("audit-log", kind="enrollment-token")
        self.assertEqual(created["changes"]["uses"], [None, 7])
        self.assertEqual(deleted["subject"], "east")

    def test_errors_give_the_new_name_on_sqlite(self) -> None:
        self.start_control_plane()
        self.assert_errors_give_the_new_name()

    def test_errors_give_the_new_name_on_postgres(self) -> None:
        with scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]) as url:
            self.start_control_plane({"database.url": url})
            self.assert_errors_give_the_new_name()
            self.control_plane.stop(kill=True)

    def assert_errors_give_the_new_name(self) -> None:
        self.create_monitor("db")
        self.api.create("regions", {"name": "east"})
        for collection, name in [("monitors", "db"), ("channels", "hook"), ("regions", "east")]:
            self.api.call("PATCH", f"{collection}/{name}", {"name": "interim"})
            self.api.call("PATCH", f"{collection}/interim", {"name": f"new-{name}"})

        monitor = {"kind": "Monitor", "target": f"http://{self.target}/"}
        page = {"kind": "StatusPage", "title": "Shop"}
        for name, fields in [
            ("db", monitor | {"depends_on": ["db"]}),
            ("hook", monitor | {"notify": ["hook"]}),
            ("east", monitor | {"regions": ["east"]}),
            ("hook", {"kind": "Route", "channels": ["hook"]}),
            ("db", {"kind": "Objective", "target": 99, "monitors": ["db"]}),
            ("db", page | {"parts": [{"name": "Data", "monitors": ["db"]}]}),
        ]:
            body = {"source": "shop", "resources": [{"name": "shop", **fields}]}
            with self.assertRaisesRegex(HarnessError, f"{name} was renamed to new-{name}"):
                self.api.call("POST", "apply", body)

        self.api.call("DELETE", "monitors/new-db")
        with self.assertRaisesRegex(HarnessError, 'a monitor that does not exist"'):
            self.create_monitor("shop", depends_on=["db"])

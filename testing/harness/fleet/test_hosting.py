"""Tests for hosting options: base paths, backups to stdout, and HTTPS and backups on PostgreSQL."""

import json
import os
import re
import subprocess
from http.client import HTTPConnection

from harness.addresses import free_address
from harness.api import OWNER_CREDENTIALS
from harness.clock import wait_for
from harness.database import scratch_database

from .case import BIN_DIR, TIMEOUT, FleetCase

PROXIED_JSON_HEADERS = {"content-type": "application/json", "x-forwarded-for": "192.0.2.1"}


class Hosting(FleetCase):
    def request(self, path, body=None):
        connection = HTTPConnection(self.installation.address)
        self.addCleanup(connection.close)
        connection.request("POST" if body else "GET", path, body, PROXIED_JSON_HEADERS)
        return connection.getresponse()

    def test_console_api_and_agents_work_under_base_path(self):
        self.start_control_plane(
            {"server.public_url": f"http://{self.installation.address}/ops/hv"}
        )
        self.assertEqual(self.request("/ops/hv").getheader("location"), "/ops/hv/ui/")

        files = re.findall(
            r'(?:src|href)="([^"]+)"', self.request("/ops/hv/ui/regions").read().decode()
        )
        self.assertEqual(
            {(file.startswith("/ops/hv/assets/"), self.request(file).status) for file in files},
            {(True, 200)},
        )
        self.assertIn(
            b'href="/ops/hv/status/pages.css"', self.request("/ops/hv/status/none").read()
        )

        login = self.request(
            "/ops/hv/api/v1/auth/login", json.dumps(OWNER_CREDENTIALS | {"cookie": True})
        )
        self.assertIn("Path=/ops/hv/api/v1/auth;", login.getheader("set-cookie"))
        statuses = [
            self.request(path).status
            for path in ("/metrics", "//metrics", "/ops/hv/metrics", "/ops/hvx/ready")
        ]
        self.assertEqual(statuses, [401, 404, 404, 404])

        agent = self.installation.connect_agent("here", {"link.transport": "websocket"})
        self.wait_for_new_result(self.create_monitor("shop"), 10, "a result")
        self.assertEqual(agent.status()["address"], f"http://{self.installation.address}/ops/hv")

    def test_backup_on_standard_output_can_be_restored(self):
        self.start_control_plane()
        self.create_monitor("shop")
        binary = BIN_DIR / "hyperverge-control-plane"
        config = ["--config", self.control_plane.config]
        environment = {
            "PATH": os.environ["PATH"],
            "HYPERVERGE_BACKUP_PASSPHRASE": "a passphrase that is long enough",
        }
        backup = subprocess.run(
            [binary, "backup", "-", *config], env=environment, capture_output=True, check=True
        )
        self.assertIn(b"standard output: database and keys", backup.stderr)
        self.assertEqual(list(self.directory.glob("*.backup*")), [])

        (self.directory / "copy").write_bytes(backup.stdout)
        self.create_monitor("later")
        self.control_plane.stop(kill=False)
        subprocess.run(
            [binary, "restore", self.directory / "copy", "--replace", *config],
            env=environment,
            check=True,
        )
        self.control_plane.start_and_wait()
        self.api.log_in()
        self.assertEqual([monitor["name"] for monitor in self.api.items("monitors")], ["shop"])


class HostingOnPostgres(FleetCase):
    def setUp(self) -> None:
        self.database = {
            "database.url": self.enterContext(
                scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"])
            )
        }
        super().setUp()

    def test_second_replica_with_automatic_https_is_rejected(self) -> None:
        settings = {
            **self.database,
            "acme.domain": "monitor.example.test",
            "acme.directory_url": f"https://{free_address(self.host)}/",
            "acme.storage_dir": str(self.directory / "acme"),
            "acme.https_listen": free_address(self.host),
            "acme.http_listen": "",
        }
        self.start_control_plane(settings)
        second_replica = self.installation.new_control_plane(free_address(self.host), settings)
        self.assertIn(
            "supports only one API replica", second_replica.run("serve", code=1, seconds=TIMEOUT)
        )
        self.assertTrue(self.control_plane.is_ready())

    def test_scheduled_backup_warns_that_it_only_contains_keys(self) -> None:
        self.start_control_plane(
            {
                **self.database,
                "backup.passphrase": "a passphrase that is long enough",
                "backup.dir": str(self.directory),
            }
        )
        wait_for(
            "a backup",
            lambda: "keys only; back up PostgreSQL" in self.control_plane.log.read_text(),
        )
        self.assertNotIn("warning", self.control_plane.run("backup", self.directory / "manual"))

        self.control_plane.shut_down()

        self.control_plane.configure({"keys.dir": str(self.directory / "restored-keys")})
        self.control_plane.run("restore", max(self.directory.glob("*.backup")))
        self.control_plane.start_and_wait()

"""Two control planes share PostgreSQL, and one fails or is upgraded."""

import os
import signal
from urllib.parse import urlsplit

import pytest

from harness.addresses import free_address
from harness.clock import wait_for
from harness.database import query, scratch_database

from .case import DEADLINE, FleetCase
from .proxies import Relay


class Replicas(FleetCase):
    def setUp(self):
        url = urlsplit(
            self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        )
        super().setUp()
        self.database = url.geturl()
        addresses = [free_address(self.host) for _ in range(2)]
        self.relays = {address: Relay((url.hostname, url.port)) for address in addresses}
        self.planes = {}
        for address, relay in self.relays.items():
            self.addCleanup(relay.server.close)
            database = url._replace(
                netloc=f"{url.netloc.rpartition('@')[0]}@{relay.address}"
            ).geturl()
            settings = {"database.url": database, "link.advertise": addresses}
            self.planes[address] = plane = self.site.new_control_plane(address, settings)
            plane.start()
            wait_for(
                "it to wait",
                lambda log=plane.log: "waiting for the database" in log.read_text(),
                DEADLINE,
            )
            relay.is_open.set()
            wait_for(
                "it to start", lambda log=plane.log: '"listening"' in log.read_text(), DEADLINE
            )
        self.api.address = addresses[0]
        wait_for("the first replica", self.planes[addresses[0]].is_ready, DEADLINE)
        self.site.sign_in()
        self.only = self.site.connect_agent("here", {"link.transport": "quic"})
        self.shop = self.monitor("shop")
        self.flows(self.shop, 10, "the first result")
        self.used = self.only.status()["address"]
        self.api.address = next(address for address in addresses if address != self.used)

    def recovers(self, what):
        self.flows(self.shop, 20, f"a replica is {what}: results flow")
        self.assertEqual(self.only.status()["address"], self.api.address)
        self.assert_each_check_is_stored_once(self.shop)

    def test_replica_without_database_sends_its_agent_away(self):
        self.relays[self.used].is_open.clear()
        self.recovers("cut from its database")

    @pytest.mark.campaign
    def test_killed_replica_loses_its_agent(self):
        self.planes[self.used].stop(kill=True)
        self.recovers("killed")

    @pytest.mark.slow
    def test_frozen_replica_loses_its_agent(self):
        self.planes[self.used].process.send_signal(signal.SIGSTOP)
        self.recovers("frozen")

    def migrate(self, version, name):
        """Does what a newer version may do: it adds a column to each table."""
        tables = "SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND tablename <> '_sqlx_migrations'"
        added = (
            f"ALTER TABLE {table} ADD later_{version} TEXT"
            for table in query(self.database, tables).split()
        )
        query(self.database, "".join(f"BEGIN; {statement}; COMMIT;" for statement in added))
        columns = "version, description, success, checksum, execution_time"
        query(
            self.database,
            f"INSERT INTO _sqlx_migrations ({columns}) VALUES ({version}, '{name}', TRUE, '', 0)",
        )

    def test_replicas_work_and_restart_after_a_compatible_migration(self):
        self.migrate(9001, "columns compatible")
        for plane in self.planes.values():
            plane.stop(kill=False)
            plane.start_and_wait()
            self.flows(self.shop, 20, "a replica has restarted: results flow")
        self.assert_each_check_is_stored_once(self.shop)
        self.migrate(9002, "not for older programs")
        plane.stop(kill=False)
        plane.start()
        self.assertEqual(plane.process.wait(DEADLINE), 1)
        self.assertIn("not compatible with this version", plane.log.read_text())

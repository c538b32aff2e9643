"""Tests for failover and upgrades. Two control plane replicas share a PostgreSQL database."""

import os
import signal
from urllib.parse import urlsplit

import pytest

from harness.addresses import free_address
from harness.clock import wait_for
from harness.database import query, scratch_database

from .case import TIMEOUT, FleetCase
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
        self.replicas = {}
        for address, relay in self.relays.items():
            self.addCleanup(relay.server.close)
            database_url = url._replace(
                netloc=f"{url.netloc.rpartition('@')[0]}@{relay.address}"
            ).geturl()
            settings = {"database.url": database_url, "link.advertise": addresses}
            replica = self.installation.new_control_plane(address, settings)
            self.replicas[address] = replica

            replica.start()
            wait_for(
                "the replica to wait for the database",
                lambda log=replica.log: "waiting for the database" in log.read_text(),
            )
            relay.is_open.set()
            wait_for(
                "the replica to start", lambda log=replica.log: '"listening"' in log.read_text()
            )

        self.api.address = addresses[0]
        wait_for("the first replica", self.replicas[addresses[0]].is_ready)
        self.installation.set_up_account()
        self.agent = self.installation.connect_agent("here", {"link.transport": "quic"})
        self.monitor_id = self.create_monitor("shop")
        self.wait_for_new_result(self.monitor_id, 10, "the first result")

        self.connected_address = self.agent.status()["address"]
        self.api.address = next(
            address for address in addresses if address != self.connected_address
        )

    def assert_agent_fails_over(self, failure):
        self.wait_for_new_result(self.monitor_id, 20, f"a replica is {failure}: results flow")
        self.assertEqual(self.agent.status()["address"], self.api.address)
        self.assert_each_check_is_stored_once(self.monitor_id)

    def test_agent_fails_over_when_replica_loses_database(self):
        self.relays[self.connected_address].is_open.clear()
        self.assert_agent_fails_over("cut from its database")

    @pytest.mark.campaign
    def test_agent_fails_over_when_replica_is_killed(self):
        self.replicas[self.connected_address].stop(kill=True)
        self.assert_agent_fails_over("killed")

    @pytest.mark.slow
    def test_agent_fails_over_when_replica_freezes(self):
        self.replicas[self.connected_address].process.send_signal(signal.SIGSTOP)
        self.assert_agent_fails_over("frozen")

    def simulate_migration(self, version, name):
        """Simulates a newer release's migration by adding a column to every table."""
        list_tables_sql = (
            "SELECT tablename FROM pg_tables "
            "WHERE schemaname = 'public' AND tablename <> '_sqlx_migrations'"
        )
        statements = (
            f"ALTER TABLE {table} ADD later_{version} TEXT"
            for table in query(self.database, list_tables_sql).split()
        )
        query(self.database, "".join(f"BEGIN; {statement}; COMMIT;" for statement in statements))
        columns = "version, description, success, checksum, execution_time"
        query(
            self.database,
            f"INSERT INTO _sqlx_migrations ({columns}) VALUES ({version}, '{name}', TRUE, '', 0)",
        )

    def test_replicas_work_and_restart_after_a_compatible_migration(self):
        self.simulate_migration(9001, "columns compatible")
        for replica in self.replicas.values():
            replica.stop(kill=False)
            replica.start_and_wait()
            self.wait_for_new_result(self.monitor_id, 20, "a replica has restarted: results flow")
        self.assert_each_check_is_stored_once(self.monitor_id)
        self.simulate_migration(9002, "not for older programs")
        replica.stop(kill=False)
        replica.start()
        self.assertEqual(replica.process.wait(TIMEOUT), 1)
        self.assertIn("not compatible with this version", replica.log.read_text())

"""Two control planes share PostgreSQL, and the one that has the agent fails."""

import os
import signal
from urllib.parse import urlsplit

from timeline.clock import wait_for
from timeline.programs import free_address, scratch_database

from .bed import DEADLINE, Bed
from .servers import Relay


class Replicas(Bed):
    def setUp(self):
        super().setUp()
        url = urlsplit(self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"], self.folder)))
        addresses = [free_address(self.host) for _ in range(2)]
        self.relays = {address: Relay((url.hostname, url.port)) for address in addresses}
        self.planes = {}
        for address, relay in self.relays.items():
            self.addCleanup(relay.server.close)
            database = url._replace(netloc=f"{url.netloc.rpartition('@')[0]}@{relay.address}").geturl()
            settings = {"database.url": database, "link.advertise": addresses}
            self.planes[address] = plane = self.control_plane(address, settings)
            log = plane.config.with_suffix(".log")
            wait_for("it to wait", lambda log=log: "waiting for the database" in log.read_text(), DEADLINE)
            relay.is_open.set()
            wait_for("it to start", lambda log=log: '"listening"' in log.read_text(), DEADLINE)
        self.sign_in(addresses[0])
        self.only = self.join(self.token("here"), {"link.transport": "quic"})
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

    def test_killed_replica_loses_its_agent(self):
        self.planes[self.used].stop(kill=True)
        self.recovers("killed")

    def test_frozen_replica_loses_its_agent(self):
        self.planes[self.used].process.send_signal(signal.SIGSTOP)
        self.recovers("frozen")

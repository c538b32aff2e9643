"""Tests that an idle control plane stops polling, and still reacts to deadlines and faults."""

import json
import sqlite3
import time
from contextlib import closing
from urllib.parse import urlsplit

from harness.clock import wait_for

from .case import FleetCase

# The correlator normally runs twice a second, and once a minute in idle mode.
IDLE_GAP_SECONDS = 3
JOB_DEADLINE_SECONDS = 16
# Includes the wait for other incidents of the group. Without a wake-up, the alert could take 70 s.
MAX_ALERT_DELAY_SECONDS = 8
FAULT_SECONDS = 3


class Idle(FleetCase):
    def setUp(self):
        super().setUp()
        self.database = self.directory / "control-plane.db"
        self.start_control_plane({"database.url": f"sqlite://{self.database}"})

    def wait_until_idle(self):
        series = 'hyperverge_task_last_success_timestamp_seconds{task="correlator"}'
        wait_for("idle mode", lambda: time.time() - self.api.metric(series) > IDLE_GAP_SECONDS)

    def correlator_log(self):
        lines = self.control_plane.log.read_text().splitlines(keepends=True)
        complete = [line for line in lines if line.endswith("\n")]
        return [json.loads(line) for line in complete if '"task":"correlator"' in line]

    def execute(self, sql):
        with closing(sqlite3.connect(self.database)) as connection:
            connection.execute(sql)

    def test_missed_job_is_reported_on_time(self):
        fields = {"kind": "heartbeat", "target": "job", "timeout": None}
        interval = f"{JOB_DEADLINE_SECONDS - 1}s"
        self.create_monitor("job", interval=interval, heartbeat={"grace": "1s"}, **fields)
        url = self.api.call("GET", "monitors/job/heartbeat")["url"]
        self.assertTrue(self.api.responds_ok(urlsplit(url).path))
        deadline = time.time() + JOB_DEADLINE_SECONDS

        self.wait_until_idle()
        self.assertEqual(self.notifications, [])
        self.wait_for_notification("job")
        self.assertLess(time.time() - deadline, MAX_ALERT_DELAY_SECONDS)

    def test_lasting_fault_is_logged_once_and_then_counted(self):
        self.wait_until_idle()
        self.execute("ALTER TABLE incident_groups RENAME TO misplaced")
        renamed_at = time.time()
        wait_for("the first failure", self.correlator_log)
        self.assertLess(time.time() - renamed_at, MAX_ALERT_DELAY_SECONDS, "the write wakes it")

        time.sleep(FAULT_SECONDS)
        self.execute("ALTER TABLE misplaced RENAME TO incident_groups")
        wait_for("the recovery", lambda: "recovered" in self.correlator_log()[-1]["message"])

        failure, recovery = self.correlator_log()
        self.assertIn("incident_groups", failure["error"])
        self.assertGreater(recovery["failures"], 1)

    def test_heartbeat_shares_the_commit_of_a_batch(self):
        self.installation.connect_agents(["eu"])
        self.wait_until_idle()

        def heartbeat_and_batch():
            with closing(sqlite3.connect(self.database)) as connection:
                return connection.execute(
                    "SELECT last_heartbeat_at, (SELECT MAX(received_at) FROM agent_batches) FROM agents"
                ).fetchone()

        wait_for("a batch that stores a heartbeat", lambda: len(set(heartbeat_and_batch())) == 1)

"""Tests for rotating keys without downtime, and for recovering from lost keys."""

import os
import re
import shutil

import pytest

from harness.addresses import free_address
from harness.clock import wait_for
from harness.database import scratch_database

from .case import TIMEOUT, FleetCase

KEY_KINDS = ("link", "assignment", "session", "wrapping")
HTTP_OPTIONS_WITH_SECRET = {"headers": {"Authorization": "Bearer s3cret"}}


class Keys(FleetCase):
    def assert_new_monitor_is_checked(self, name):
        monitor = self.create_monitor(name, http=HTTP_OPTIONS_WITH_SECRET, regions=["here"])
        wait_for(f"a result of {name}", lambda: self.results(monitor))

    @pytest.mark.slow
    def test_each_key_rotates_without_a_lost_result(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        shop_id = self.create_monitor("shop", http=HTTP_OPTIONS_WITH_SECRET, regions=["here"])
        early_token = self.installation.create_enrolment_token("early")
        stolen_keys = shutil.copytree(self.directory / "keys", self.directory / "stolen")
        for kind in KEY_KINDS:
            output = self.control_plane.run("keys", "rotate", kind)
            self.assertIn("All running control planes have the new key", output)
        self.assertIn("for early", self.control_plane.run("keys", "retire", "assignment", code=1))

        agents = [
            agent,
            self.installation.start_agent_with_token(early_token),
            self.installation.connect_agent("between"),
        ]
        wait_for(
            "all agents to learn the keys",
            lambda: not any(self.installation.get_agent(agent)["old_keys"] for agent in agents),
        )

        for kind in KEY_KINDS:
            self.control_plane.run("keys", "retire", kind)
        wait_for("the old session key to end", lambda: not self.api.responds_ok("/api/v1/agents"))

        self.api.log_in()
        self.assert_new_monitor_is_checked("after-retiring")
        self.assertEqual(self.notifications, [])

        self.control_plane.stop(kill=False)
        self.control_plane.start_and_wait()
        self.failing.add("shop")
        wait_for("a signed alert", lambda: self.notifications)
        self.assertEqual(
            [agent.call("doctor").stdout.count("ok   standing") for agent in agents], [1, 1, 1]
        )

        self.checks = [check for check in self.checks if check[0] == "shop"]
        self.assert_each_check_is_stored_once(shop_id)
        output = self.control_plane.run("check-config", f"--set=keys.dir={stolen_keys}", code=1)
        self.assertIn("link, assignment, session, wrapping", output)

    def test_agent_that_missed_a_rotation_is_listed_and_enrols_again(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        agent.shut_down()
        self.control_plane.run("keys", "rotate", "assignment")
        output = self.control_plane.run("keys", "list")
        self.assertRegex(output, f"only trust an old assignment key.*\n  agent {agent.id[:8]}")
        self.assertIn(agent.id[:8], self.control_plane.run("keys", "retire", "assignment", code=1))

        self.control_plane.run("keys", "retire", "assignment", "--force")
        wait_for(
            "the agent to be rejected",
            lambda: "retired assignment key" in agent.call("doctor").stdout,
        )
        self.assertTrue(self.installation.get_agent(agent)["old_keys"])

        first_id = agent.id
        agent.enrol(self.installation.create_enrolment_token("here"))
        agent.start()
        self.assert_new_monitor_is_checked("shop")
        self.assertEqual(
            (agent.id, self.installation.get_agent(agent)["old_keys"]), (first_id, False)
        )

    def test_new_key_waits_for_every_replica(self):
        database = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        # Stop the replicas before their database is dropped.
        self.addCleanup(self.installation.close)
        self.start_control_plane({"database.url": database})
        agent = self.installation.connect_agent("here")
        self.assert_new_monitor_is_checked("before")

        replica_keys = shutil.copytree(self.directory / "keys", self.directory / "own-keys")
        address = free_address(self.host)
        replica = self.installation.new_control_plane(
            address, {"database.url": database, "keys.dir": str(replica_keys)}
        )
        replica.start()
        wait_for("the replica to start", lambda: '"listening"' in replica.log.read_text())
        self.assertIn(f"(pid {replica.pid})", self.control_plane.run("keys", "rotate", "wrapping"))
        self.assertRegex(self.control_plane.run("keys", "list"), r"wrapping +\w+ +next")

        shutil.copy(self.directory / "keys/wrapping.key", replica_keys)
        wait_for(
            "the new key to be in use",
            lambda: "You can retire" in self.control_plane.run("keys", "list"),
        )
        output = self.control_plane.run("keys", "retire", "wrapping")
        self.assertRegex(output, r"re-encrypted with the new key: [1-9]")

        self.api.address = address
        self.assert_new_monitor_is_checked("after")
        self.assertEqual(self.installation.get_agent(agent)["monitors"], 2)

    def test_configured_key_rotates_on_restart(self):
        self.start_control_plane({"keys.jwt_secret": "a secret of more than thirty-two bytes"})
        lines = re.findall(
            r"^[0-9a-f]{64}$", self.control_plane.run("keys", "rotate", "session"), re.MULTILINE
        )
        self.control_plane.stop(kill=False)
        del self.control_plane.settings["keys.jwt_secret"]
        self.control_plane.configure({"keys.session": "\n".join(lines)})
        self.control_plane.start()
        wait_for(
            "the new key to be in use",
            lambda: "You can retire" in self.control_plane.run("keys", "list"),
        )
        wait_for("the old token to work", lambda: self.api.responds_ok("/api/v1/agents"))

        self.control_plane.run("keys", "retire", "session")
        wait_for("the old token to end", lambda: not self.api.responds_ok("/api/v1/agents"))

    def test_agent_key_rotation_keeps_spooled_results(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        shop_id = self.create_monitor("shop")
        wait_for("a result", lambda: self.results(shop_id))

        cloned_agent = self.installation.new_agent()
        shutil.copytree(
            agent.state_dir, cloned_agent.state_dir, ignore=shutil.ignore_patterns("spool", "*.new")
        )
        self.assertEqual(agent.call("rotate-key").returncode, 0)
        self.assertIn("key has been rotated", cloned_agent.call("doctor").stdout)
        wait_for(
            "the agent to load the new key",
            lambda: "loaded a new agent key" in agent.log.read_text(),
        )
        self.wait_for_new_result(shop_id, 20, "results with the second key")

        self.control_plane.stop(kill=False)
        wait_for("waiting results", lambda: agent.status().get("waiting_batches", 0) > 1)
        agent.shut_down()
        self.control_plane.start_and_wait()
        third_key_id = agent.call("rotate-key").stdout.split()[-1]
        agent.start()
        self.wait_for_new_result(shop_id, 20, "results with the third key")
        self.assert_each_check_is_stored_once(shop_id)
        self.assertEqual(
            [(agent["id"], agent["key_id"]) for agent in self.api.items("agents")],
            [(agent.id, third_key_id)],
        )

    def test_agent_key_unknown_after_restore_creates_no_duplicate_agent(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        (self.directory / "passphrase").write_text("a long enough passphrase")
        backup_arguments = (
            "--passphrase-file",
            self.directory / "passphrase",
            self.directory / "backup",
        )
        self.control_plane.run("backup", *backup_arguments)
        self.assertEqual(agent.call("rotate-key").returncode, 0)

        agent.shut_down()
        self.control_plane.stop(kill=False)
        self.control_plane.run("restore", "--replace", "--ignore-revocations", *backup_arguments)
        self.control_plane.start_and_wait()
        self.api.log_in()
        rejected_enrolment = agent.call("enroll", self.installation.create_enrolment_token("here"))
        self.assertIn("delete the contents", rejected_enrolment.stdout + rejected_enrolment.stderr)
        self.assertEqual([agent["id"] for agent in self.api.items("agents")], [agent.id])

    @pytest.mark.slow
    def test_reset_keeps_monitors_and_lists_what_is_lost(self):
        self.start_control_plane()
        agent = self.installation.connect_agent("here")
        shop_id = self.create_monitor("shop")
        private_monitor_id = self.create_monitor("private", http=HTTP_OPTIONS_WITH_SECRET)
        wait_for("results", lambda: self.results(shop_id) and self.results(private_monitor_id))
        output = self.control_plane.run("keys", "reset", "--yes", code=1)
        self.assertIn("stop the control plane", output)

        previous_result = self.results(shop_id)[-1]
        self.control_plane.stop(kill=False)
        self.assertIn("No keys are missing", self.control_plane.run("keys", "reset", "--yes"))

        shutil.rmtree(self.directory / "keys")
        self.assertIn("No changes were made", self.control_plane.run("keys", "reset"))
        for subcommand in ("check-config", "serve"):
            self.assertIn("keys reset", self.control_plane.run(subcommand, code=1))

        output = self.control_plane.run("keys", "reset", "--yes")
        for expected in (
            f"agent {agent.id[:8]}",
            "WILL NOT RUN.*\n  private\n\n",
            "new-secret.*\n  hook",
        ):
            self.assertRegex(output, expected)

        self.control_plane.run("check-config")
        self.control_plane.start_and_wait()
        self.api.log_in()
        agent.enrol(self.installation.create_enrolment_token("here"))
        self.wait_for_new_result(shop_id, TIMEOUT, "results after the new enrolment")
        self.assertIn(previous_result, self.results(shop_id))
        wait_for(
            "the unknown verdict",
            lambda: (
                self.api.call("GET", f"monitors/{private_monitor_id}")["state"]["verdict"]
                == "unknown"
            ),
            20,
        )

        self.api.call("PATCH", f"monitors/{private_monitor_id}", {"http": HTTP_OPTIONS_WITH_SECRET})
        revision = self.api.call("GET", f"monitors/{private_monitor_id}")["revision"]
        wait_for(
            "a check of the new revision",
            lambda: any(
                result["revision"] == revision for result in self.results(private_monitor_id)
            ),
        )

"""Keys rotate while everything runs, and an installation starts again after it has lost them."""

import os
import re
import shutil

import pytest

from harness.addresses import free_address
from harness.clock import wait_for
from harness.database import scratch_database

from .case import DEADLINE, FleetCase

KINDS = ("link", "assignment", "session", "wrapping")
SECRET = {"headers": {"Authorization": "Bearer s3cret"}}


class Keys(FleetCase):
    def checks_a_new_monitor(self, name):
        monitor = self.monitor(name, http=SECRET, regions=["here"])
        wait_for(f"a result of {name}", lambda: self.results(monitor), DEADLINE)

    @pytest.mark.slow
    def test_each_key_rotates_without_a_lost_result(self):
        self.open()
        agent, shop = (
            self.site.connect_agent("here"),
            self.monitor("shop", http=SECRET, regions=["here"]),
        )
        early, stolen = (
            self.site.token("early"),
            shutil.copytree(self.folder / "keys", self.folder / "stolen"),
        )
        for kind in KINDS:
            self.assertIn(
                "All running control planes have the new key",
                self.plane.run("keys", "rotate", kind),
            )
        self.assertIn("for early", self.plane.run("keys", "retire", "assignment", code=1))
        agents = [agent, self.site.join(early), self.site.connect_agent("between")]
        wait_for(
            "all to learn the keys",
            lambda: not any(self.site.shown(one)["old_keys"] for one in agents),
            DEADLINE,
        )
        for kind in KINDS:
            self.plane.run("keys", "retire", kind)
        wait_for(
            "the old session key to end", lambda: not self.api.accepts("/api/v1/agents"), DEADLINE
        )
        self.api.log_in()
        self.checks_a_new_monitor("after-retiring")
        self.assertEqual(self.notifications, [])
        self.plane.stop(kill=False)
        self.plane.start_and_wait()
        self.failing.add("shop")
        wait_for("a signed alert", lambda: self.notifications, DEADLINE)
        self.assertEqual(
            [one.call("doctor").stdout.count("ok   standing") for one in agents], [1, 1, 1]
        )
        self.checks = [check for check in self.checks if check[0] == "shop"]
        self.assert_each_check_is_stored_once(shop)
        self.assertIn(
            "link, assignment, session, wrapping",
            self.plane.run("check-config", f"--set=keys.dir={stolen}", code=1),
        )

    def test_agent_that_missed_a_rotation_is_listed_and_enrols_again(self):
        self.open()
        agent = self.site.connect_agent("here")
        agent.shut_down()
        self.plane.run("keys", "rotate", "assignment")
        self.assertRegex(
            self.plane.run("keys", "list"),
            f"only trust an old assignment key.*\n  agent {agent.id[:8]}",
        )
        self.assertIn(agent.id[:8], self.plane.run("keys", "retire", "assignment", code=1))
        self.plane.run("keys", "retire", "assignment", "--force")
        wait_for(
            "the refusal", lambda: "retired assignment key" in agent.call("doctor").stdout, DEADLINE
        )
        self.assertTrue(self.site.shown(agent)["old_keys"])
        first_id = agent.id
        agent.enrol(self.site.token("here"))
        agent.start()
        self.checks_a_new_monitor("shop")
        self.assertEqual((agent.id, self.site.shown(agent)["old_keys"]), (first_id, False))

    def test_new_key_waits_for_every_replica(self):
        database = self.enterContext(scratch_database(os.environ["HYPERVERGE_TEST_POSTGRES_URL"]))
        # The replicas must end before their database does.
        self.addCleanup(self.site.close)
        self.open({"database.url": database})
        agent = self.site.connect_agent("here")
        self.checks_a_new_monitor("before")
        own_keys = shutil.copytree(self.folder / "keys", self.folder / "own-keys")
        address = free_address(self.host)
        other = self.site.new_control_plane(
            address, {"database.url": database, "keys.dir": str(own_keys)}
        )
        other.start()
        wait_for("it to start", lambda: '"listening"' in other.log.read_text(), DEADLINE)
        self.assertIn(f"(pid {other.pid})", self.plane.run("keys", "rotate", "wrapping"))
        self.assertRegex(self.plane.run("keys", "list"), r"wrapping +\w+ +next")
        shutil.copy(self.folder / "keys/wrapping.key", own_keys)
        wait_for("its use", lambda: "You can retire" in self.plane.run("keys", "list"), DEADLINE)
        self.assertRegex(
            self.plane.run("keys", "retire", "wrapping"), r"re-encrypted with the new key: [1-9]"
        )
        self.api.address = address
        self.checks_a_new_monitor("after")
        self.assertEqual(self.site.shown(agent)["monitors"], 2)

    def test_key_in_the_configuration_rotates_by_a_restart(self):
        self.open({"keys.jwt_secret": "a secret of more than thirty-two bytes"})
        lines = re.findall(
            r"^[0-9a-f]{64}$", self.plane.run("keys", "rotate", "session"), re.MULTILINE
        )
        self.plane.stop(kill=False)
        del self.plane.settings["keys.jwt_secret"]
        self.plane.configure({"keys.session": "\n".join(lines)})
        self.plane.start()
        wait_for("its use", lambda: "You can retire" in self.plane.run("keys", "list"), DEADLINE)
        wait_for("the old token to work", lambda: self.api.accepts("/api/v1/agents"), DEADLINE)
        self.plane.run("keys", "retire", "session")
        wait_for("the old token to end", lambda: not self.api.accepts("/api/v1/agents"), DEADLINE)

    def test_agent_changes_its_key_and_keeps_its_waiting_results(self):
        self.open()
        agent, shop = self.site.connect_agent("here"), self.monitor("shop")
        wait_for("a result", lambda: self.results(shop), DEADLINE)
        thief = self.site.new_agent()
        shutil.copytree(agent.state, thief.state, ignore=shutil.ignore_patterns("spool", "*.new"))
        self.assertEqual(agent.call("rotate-key").returncode, 0)
        self.assertIn("key has been rotated", thief.call("doctor").stdout)
        wait_for(
            "the agent to use it",
            lambda: "loaded a new agent key" in agent.log.read_text(),
            DEADLINE,
        )
        self.flows(shop, 20, "results with the second key")
        self.plane.stop(kill=False)
        wait_for("waiting results", lambda: agent.status().get("waiting_batches", 0) > 1, DEADLINE)
        agent.shut_down()
        self.plane.start_and_wait()
        third = agent.call("rotate-key").stdout.split()[-1]
        agent.start()
        self.flows(shop, 20, "results with the third key")
        self.assert_each_check_is_stored_once(shop)
        self.assertEqual(
            [(one["id"], one["key_id"]) for one in self.api.items("agents")], [(agent.id, third)]
        )

    def test_key_that_a_restore_forgot_enrols_no_second_agent(self):
        self.open()
        agent = self.site.connect_agent("here")
        (self.folder / "passphrase").write_text("a long enough passphrase")
        backup = ("--passphrase-file", self.folder / "passphrase", self.folder / "backup")
        self.plane.run("backup", *backup)
        self.assertEqual(agent.call("rotate-key").returncode, 0)
        agent.shut_down()
        self.plane.stop(kill=False)
        self.plane.run("restore", "--replace", *backup)
        self.plane.start_and_wait()
        self.api.log_in()
        refused = agent.call("enroll", self.site.token("here"))
        self.assertIn("delete the contents", refused.stdout + refused.stderr)
        self.assertEqual([one["id"] for one in self.api.items("agents")], [agent.id])

    @pytest.mark.slow
    def test_reset_keeps_monitors_and_lists_what_is_lost(self):
        self.open()
        agent, shop = self.site.connect_agent("here"), self.monitor("shop")
        private = self.monitor("private", http=SECRET)
        wait_for("results", lambda: self.results(shop) and self.results(private), DEADLINE)
        self.assertIn("stop the control plane", self.plane.run("keys", "reset", "--yes", code=1))
        before = self.results(shop)[-1]
        self.plane.stop(kill=False)
        self.assertIn("No keys are missing", self.plane.run("keys", "reset", "--yes"))
        shutil.rmtree(self.folder / "keys")
        self.assertIn("No changes were made", self.plane.run("keys", "reset"))
        for verb in ("check-config", "serve"):
            self.assertIn("keys reset", self.plane.run(verb, code=1))
        listed = self.plane.run("keys", "reset", "--yes")
        for expected in (
            f"agent {agent.id[:8]}",
            "WILL NOT RUN.*\n  private\n\n",
            "new-secret.*\n  hook",
        ):
            self.assertRegex(listed, expected)
        self.plane.run("check-config")
        self.plane.start_and_wait()
        self.api.log_in()
        agent.enrol(self.site.token("here"))
        self.flows(shop, DEADLINE, "results after the new enrolment")
        self.assertIn(before, self.results(shop))
        wait_for(
            "no green",
            lambda: self.api.call("GET", f"monitors/{private}")["state"]["verdict"] == "unknown",
            20,
        )
        self.api.call("PATCH", f"monitors/{private}", {"http": SECRET})
        revision = self.api.call("GET", f"monitors/{private}")["revision"]
        wait_for(
            "its checks",
            lambda: any(one["revision"] == revision for one in self.results(private)),
            DEADLINE,
        )

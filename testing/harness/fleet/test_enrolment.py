"""Tests for automatic enrolment, in which an agent reads a token from its configuration."""

import os
import shutil
import stat
import subprocess

from harness.addresses import free_address
from harness.api import Api
from harness.clock import wait_for
from harness.programs import Agent

from .case import FleetCase

TOKEN_VARIABLE = "HYPERVERGE_ENROLLMENT__TOKEN"
# This wrapper drops all Linux capabilities, so that file permissions also apply to root.
DROP_CAPABILITIES_PREFIX = ("setpriv", "--bounding-set=-all", "--inh-caps=-all")
OTHER_UID = 65532


class Enrolment(FleetCase):
    def setUp(self) -> None:
        super().setUp()
        self.start_control_plane()
        self.token = self.installation.create_enrolment_token("here")

    def new_agent(self, *prefix: str) -> Agent:
        variables = ["env", f"{TOKEN_VARIABLE}={self.token}", "LOG_LEVEL=debug"]
        return self.installation.new_agent(prefix=[*variables, *prefix])

    def start_and_connect(self, agent: Agent) -> None:
        agent.start()
        wait_for("a connection", lambda: agent.require_alive() or agent.status().get("transport"))

    def assert_token_is_hidden(self, output: str) -> None:
        self.assertNotIn(self.token[-60:-20], output)

    def test_agent_waits_for_the_control_plane_and_enrols_only_once(self) -> None:
        monitor_id = self.create_monitor("shop")
        agent = self.new_agent()
        # Use WebSocket, so that the agent retries sooner. A refused TCP connection fails
        # immediately, whereas a QUIC connection waits for a timeout.
        agent.configure({"link.transport": "websocket"})
        health = Api(str(agent.settings["server.listen"]))
        with self.installation.control_plane_stopped(kill=False):
            agent.start()
            wait_for("a retry", lambda: agent.log.read_text().count("will retry") > 1)
            self.assertTrue(health.responds_ok("/live"))
            self.assertFalse(health.responds_ok("/ready"))
            self.assertIn("not enrolled yet", agent.run("status", code=1))
            self.assert_token_is_hidden(agent.run("doctor", code=1))
            agent.shut_down()
            agent.start()

        wait_for("a result", lambda: self.results(monitor_id))
        self.assertTrue(health.responds_ok("/ready"))
        agent.shut_down()
        self.start_and_connect(agent)
        agent.shut_down()
        self.assertEqual(len(self.api.items("agents")), 1)

        shutil.rmtree(agent.state_dir)
        output = agent.run("run", code=1)
        self.assertIn("already been used", output)
        self.assert_token_is_hidden(output + agent.log.read_text())

    def test_revoked_agent_enrols_again_only_after_losing_its_key(self) -> None:
        self.token = self.installation.create_enrolment_token("here", uses=5)
        agent = self.new_agent()
        self.start_and_connect(agent)
        agent.id = agent.status()["agent"]
        agent.shut_down()

        self.installation.revoke(agent)
        agent.start()
        wait_for("the rejection", lambda: "this agent is revoked" in agent.call("status").stdout)
        agent.shut_down()
        self.assertEqual(len(self.api.items("agents")), 1)

        shutil.rmtree(agent.state_dir)
        self.start_and_connect(agent)
        self.assertEqual(len(self.api.items("agents")), 2)

    def test_token_file_is_needed_only_for_the_first_start(self) -> None:
        file = self.directory / "token"
        file.write_text(f"\ufeff{self.token}\r\n")
        agent = self.installation.new_agent({"enrollment.token_file": str(file)})
        self.start_and_connect(agent)
        agent.shut_down()

        file.unlink()
        agent.run("check-config")
        self.start_and_connect(agent)

    def test_errors_give_the_setting_but_not_the_token(self) -> None:
        for settings in (
            {"enrollment.token": self.token[:-9]},
            {"enrollment.token": [self.token]},
            {"enrollment.tokn": self.token},
            {"enrollment.token_file": self.token},
            {"enrollment.token": self.token, "enrollment.token_file": "/dev/null"},
        ):
            for command in ("run", "check-config", "doctor"):
                output = self.installation.new_agent(settings).run(command, code=1)
                self.assertIn("enrollment.token", output)
                self.assert_token_is_hidden(output)

    def test_key_stays_private_on_a_volume_of_another_owner(self) -> None:
        agent = self.new_agent(*DROP_CAPABILITIES_PREFIX)
        agent.state_dir.mkdir()
        os.chown(agent.state_dir, OTHER_UID, os.getgid())
        agent.state_dir.chmod(0o2775)
        self.start_and_connect(agent)
        agent.shut_down()
        shared = [path for path in agent.state_dir.iterdir() if path.stat().st_mode & 0o077]
        self.assertEqual(shared, [])

        # Make the files group-writable. Kubernetes does this whenever it mounts a volume with
        # `fsGroup`.
        subprocess.run(["chmod", "-R", "g+rwX", agent.state_dir], check=True)
        self.start_and_connect(agent)
        self.assertEqual(stat.S_IMODE((agent.state_dir / "agent.key").stat().st_mode), 0o600)
        agent.run("rotate-key")

    def test_agent_returns_to_the_url_in_its_token(self) -> None:
        agent = self.new_agent()
        self.start_and_connect(agent)
        agent.shut_down()

        unused_url = f"http://{free_address(self.host)}"
        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.configure({"server.public_url": unused_url})
        agent.start()
        enrolment_file = agent.state_dir / "enrollment.json"
        wait_for("the new URL", lambda: unused_url in enrolment_file.read_text())
        agent.shut_down()

        agent.configure({"link.transport": "websocket"})
        self.start_and_connect(agent)
        self.assertIn(self.installation.address, agent.status()["address"])

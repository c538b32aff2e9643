"""Tests `hyperverge one-host` and the agent install command.

`make campaign NAME=manual` runs the same installation on fresh Debian hosts.
"""

import hashlib
import json
import os
import pty
import signal
import socket
import subprocess
from http.client import HTTPConnection
from pathlib import Path

from harness.api import OWNER_CREDENTIALS
from harness.clock import wait_for
from harness.programs import child_pids, clean_environment

from .case import BIN_DIR, TIMEOUT, FleetCase
from .shell import ShellCase
from .test_platforms import service_link_variables

DEB_FILENAME = "hyperverge-agent_1.0.0-1_amd64.deb"
JWT_SECRET = "planted " * 5


class OneHostCommand(FleetCase):
    def start_one_host(self, settings="", agent_settings=""):
        """Starts `hyperverge one-host`.

        By default, it stores all its state in the `--data` directory.
        """
        config = self.directory / "one.toml"
        agent = self.directory / "agent.toml"
        config.write_text(
            f'server.listen = "{self.installation.address}"\n'
            f'link.listen = "127.0.0.1:{self.installation.address.split(":")[1]}"\n{settings}'
        )
        agent.write_text(
            'server.listen = "127.0.0.1:0"\ndomains.registries = ""\n' + agent_settings
        )

        self.log = self.directory / "one-host.log"
        command = [
            BIN_DIR / "hyperverge",
            "one-host",
            "--data",
            self.directory / "data",
            "--config",
            config,
            "--agent-config",
            agent,
        ]
        variables = clean_environment() | {
            "HYPERVERGE_AGENT_EGRESS__ALLOW": "127.0.0.0/8",
            "JWT_SECRET": JWT_SECRET,
        }
        variables |= service_link_variables("HYPERVERGE", "HYPERVERGE_AGENT", "HYPERVERGE_AGENT_EU")
        with self.log.open("w") as log:
            process = self.enterContext(
                subprocess.Popen(command, stdout=log, stderr=log, env=variables)
            )
        self.addCleanup(process.terminate)
        wait_for("the control plane", lambda: self.api.responds_ok("/ready"))
        return process

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), 0)

    def read_setup_code(self):
        url_prefix = f"http://{self.installation.address}/#setup="
        wait_for("the printed address", lambda: url_prefix in self.log.read_text())
        return self.log.read_text().split(url_prefix)[1].split()[0]

    def register(self, **code):
        connection = HTTPConnection(self.installation.address)
        self.addCleanup(connection.close)
        headers = {"content-type": "application/json", "origin": "http://monitor.example.com:8000"}
        connection.request("POST", "/auth/register", json.dumps(OWNER_CREDENTIALS | code), headers)
        return connection.getresponse().status

    def agent_pid(self, process):
        return next(
            pid
            for pid in child_pids(process.pid)
            if b"hyperverge-agent" in Path(f"/proc/{pid}/cmdline").read_bytes()
        )

    def wait_for_health(self, is_healthy: bool) -> None:
        def has_expected_health() -> bool:
            result = self.control_plane.call("healthcheck")
            return result.returncode == 0 if is_healthy else "agent cannot start" in result.stderr

        wait_for(f"healthy to be {is_healthy}", has_expected_health)
        self.assertTrue(self.api.responds_ok("/ready"))

    def test_reload_does_not_report_the_registration_url_as_changed(self) -> None:
        process = self.start_one_host()
        self.assertEqual(self.register(setup_code=self.read_setup_code()), 201)
        process.send_signal(signal.SIGHUP)
        wait_for("the reload", lambda: "configuration reloaded" in self.log.read_text())
        self.assertIn('"configuration reloaded","changed":""', self.log.read_text())

    def test_healthcheck_fails_while_the_agent_cannot_start(self) -> None:
        self.start_one_host(agent_settings="egres.allow = []")
        self.wait_for_health(False)

        with socket.create_server(("127.0.0.1", 0)) as occupied:
            (self.directory / "agent.toml").write_text(
                f'server.listen = "127.0.0.1:{occupied.getsockname()[1]}"\ndomains.registries = ""'
            )
            self.wait_for_health(True)
            self.assertEqual(self.register(setup_code=self.read_setup_code()), 201)
            self.wait_for_health(False)
        self.wait_for_health(True)

        (self.directory / "data/agent/enrollment.json").unlink()
        self.wait_for_health(False)

    def test_configured_database_and_state_directory_are_used(self):
        process = self.start_one_host(
            f'database.url = "sqlite://{self.directory}/other.db"',
            f'state_dir = "{self.directory}/state"',
        )
        self.assertEqual(self.register(setup_code=self.read_setup_code()), 201)

        self.api.log_in()
        wait_for("the agent", (self.directory / "state/enrollment.json").exists)
        self.wait_for_new_result(self.create_monitor("shop"), 10, "a check by the local agent")
        self.assertTrue((self.directory / "other.db").exists())
        self.assertEqual(os.listdir(self.directory / "data"), ["one-host"])

        self.stop(process)
        command = [
            BIN_DIR / "hyperverge",
            "one-host",
            "--data",
            self.directory / "data",
            "--agent-config",
            self.directory / "agent.toml",
        ]
        listeners = {
            "HYPERVERGE_SERVER__LISTEN": "127.0.0.1:0",
            "HYPERVERGE_LINK__LISTEN": "127.0.0.1:0",
        }
        variables = (
            clean_environment()
            | listeners
            | {"HYPERVERGE_AGENT_EGRES__ALLOW": "1", "WORKER_PORT": "1", "DATABASE_URL": ""}
        )
        completed_process = subprocess.run(
            command, capture_output=True, text=True, env=variables, timeout=TIMEOUT, check=False
        )

        for message in (
            "keeps its database elsewhere",
            "agent cannot run checks",
            "HYPERVERGE_AGENT_EGRES__ALLOW",
            "WORKER_PORT is ignored",
        ):
            self.assertIn(message, completed_process.stdout + completed_process.stderr)
        self.assertEqual(os.listdir(self.directory / "data"), ["one-host"])

    def test_registration_requires_setup_code_and_enrols_local_agent(self):
        process = self.start_one_host()
        code = self.read_setup_code()
        self.stop(process)
        process = self.start_one_host()
        self.assertEqual(self.read_setup_code(), code)
        self.assertTrue(self.api.call("GET", "auth/methods")["needs_setup_code"])
        self.assertEqual(
            [self.register(), self.register(setup_code=""), self.register(setup_code="0" * 32)],
            [403] * 3,
        )
        self.assertEqual(
            [self.register(setup_code=f" {code.upper()} "), self.register(setup_code=code)],
            [201, 403],
        )
        self.assertFalse(self.api.call("GET", "auth/methods")["needs_setup_code"])

        self.api.log_in()
        wait_for("the agent", lambda: bool(self.api.items("agents")))
        monitor = self.create_monitor("shop")
        self.wait_for_new_result(monitor, 10, "a check by the local agent")
        self.assertEqual(
            sorted(os.listdir(self.directory / "data/one-host")), ["complete", "public-url"]
        )

        agent = self.agent_pid(process)
        self.assertNotIn(b"planted", Path(f"/proc/{agent}/environ").read_bytes())
        os.kill(agent, signal.SIGKILL)
        wait_for("the agent to exit", lambda: not Path(f"/proc/{agent}").exists())
        self.wait_for_new_result(monitor, 15, "a check after the agent was killed")
        self.assertIn(
            b"url='http://monitor.example.com:8000'",
            self.api.raw_request("GET", "/install/agent.sh")[1],
        )

        self.stop(process)
        self.start_one_host(
            f'database.url = "sqlite://{self.directory}/other.db"',
            f'state_dir = "{self.directory}/state"',
        )
        self.wait_for_new_result(monitor, 15, "a check after a restart")
        for key in ("database.url", "state_dir"):
            self.assertIn(f"{key} is ignored", self.log.read_text())
        self.assertEqual([agent["region"] for agent in self.api.items("agents")], ["local"])
        self.assertEqual(len(self.api.items("enrollment-tokens")), 1)
        self.assertNotIn("#setup=", self.log.read_text())
        self.assertIn(
            b"url='http://monitor.example.com:8000'",
            self.api.raw_request("GET", "/install/agent.sh")[1],
        )

    def run_admin_command(self, *arguments: str) -> str:
        database_setting = f"database.url=sqlite://{self.directory}/data/control-plane.db"
        command = [
            str(BIN_DIR / "hyperverge-control-plane"),
            *arguments,
            "--config",
            str(self.directory / "one.toml"),
            "--set",
            database_setting,
        ]
        variables = clean_environment() | {
            "HYPERVERGE_BACKUP_PASSPHRASE": "correct horse battery staple",
            "JWT_SECRET": JWT_SECRET,
        }
        completed_process = subprocess.run(
            command, capture_output=True, text=True, env=variables, check=False
        )
        self.assertEqual(
            completed_process.returncode, 0, completed_process.stdout + completed_process.stderr
        )
        return completed_process.stdout

    def test_local_agent_reenrols_after_older_keys_are_restored(self) -> None:
        process = self.start_one_host()
        self.assertEqual(self.register(setup_code=self.read_setup_code()), 201)
        self.api.log_in()
        wait_for("the agent", lambda: bool(self.api.items("agents")))

        monitor = self.create_monitor("shop")
        self.wait_for_new_result(monitor, TIMEOUT, "a check by the local agent")
        backup = str(self.directory / "backup")
        self.run_admin_command("backup", backup)

        enrolment_file = self.directory / "data/agent/enrollment.json"
        [old_key] = json.loads(enrolment_file.read_text())["link_keys"]
        self.run_admin_command("keys", "rotate", "link")
        wait_for(
            "the new key", lambda: json.loads(enrolment_file.read_text())["link_keys"] != [old_key]
        )

        self.run_admin_command("keys", "retire", "link", "--force")
        wait_for(
            "the retirement",
            lambda: old_key not in json.loads(enrolment_file.read_text())["link_keys"],
        )

        self.stop(process)

        self.assertIn(
            "re-enrolled automatically", self.run_admin_command("restore", "--replace", backup)
        )

        self.start_one_host()
        self.api.log_in()
        self.wait_for_new_result(monitor, TIMEOUT, "a check after the restore")
        self.assertEqual([agent["region"] for agent in self.api.items("agents")], ["local"])

    def test_local_agent_reenrols_if_the_backup_predates_it(self) -> None:
        process = self.start_one_host()
        code = self.read_setup_code()
        # The agent can't enrol while its supervisor is paused.
        process.send_signal(signal.SIGSTOP)
        self.assertEqual(self.register(setup_code=code), 201)
        backup = str(self.directory / "backup")
        self.run_admin_command("backup", backup)
        process.send_signal(signal.SIGCONT)
        self.api.log_in()
        wait_for("the agent", lambda: bool(self.api.items("agents")))
        self.stop(process)

        self.assertIn("must enrol again", self.run_admin_command("restore", "--replace", backup))
        self.start_one_host()
        self.api.log_in()
        self.wait_for_new_result(self.create_monitor("shop"), TIMEOUT, "a check after the restore")


class InstallCommand(ShellCase):
    def test_install_command_runs_a_script_with_package_checksums(self):
        packages_dir = self.directory / "packages"
        self.control_plane.configure({"server.agent_packages": str(packages_dir)})
        self.start_with_cli()
        stderr = self.shell("hyperverge regions enrol east --line", 1).stderr
        self.assertIn("no agent packages", stderr)

        packages_dir.mkdir()
        content = os.urandom(200_000)
        for name in (DEB_FILENAME, "notes.txt", "hyperverge-agent_$(id)_amd64.deb"):
            (packages_dir / name).write_bytes(content)

        script = self.api.raw_request("GET", "/install/agent.sh")[1].decode()
        self.assertIn(
            f"\npackages='{hashlib.sha256(content).hexdigest()}  {DEB_FILENAME}'\n", script
        )
        self.assertEqual(self.api.raw_request("GET", f"/install/{DEB_FILENAME}"), (200, content))
        for name in ("notes.txt", "..%2Fcontrol-plane.db"):
            self.assertEqual(self.api.raw_request("GET", f"/install/{name}")[0], 404)

        completed_process = self.shell("hyperverge regions enrol east --line")
        self.assertIn("Other hosts cannot reach", completed_process.stderr)
        # The unknown argument makes the script exit before it changes this host.
        install_command = (
            f"TMPDIR=$PWD; export TMPDIR; {completed_process.stdout.strip()} --nothing"
        )
        self.assertIn("Unknown argument", self.shell(install_command, 1).stderr)

        piped_run = self.shell("hyperverge regions enrol east")
        self.assertRegex(piped_run.stdout, r"\Ahvt1_\S+\n\Z")
        self.assertEqual(piped_run.stderr, "")

        terminal = pty.openpty()
        for descriptor in terminal:
            self.addCleanup(os.close, descriptor)

        command = [BIN_DIR / "hyperverge", "regions", "enrol", "east"]
        interactive_run = subprocess.run(
            command,
            stdout=terminal[1],
            stderr=subprocess.PIPE,
            env=self.environment,
            text=True,
            check=True,
        )
        self.assertIn("sha256sum", interactive_run.stderr)


class FailedStart(FleetCase):
    def test_failed_start_suggests_diagnostic_command(self):
        self.control_plane.configure({"server.listen": "nowhere"})
        output = self.control_plane.run("serve", code=1)
        self.assertIn("`hyperverge-control-plane check-config`", output)

        config = self.directory / "agent.toml"
        config.write_text(f'state_dir = "{self.directory}/agent"\n')
        completed_process = subprocess.run(
            [BIN_DIR / "hyperverge-agent", "run", "--config", config],
            capture_output=True,
            text=True,
            env=clean_environment(),
            check=False,
        )
        self.assertIn("`hyperverge-agent doctor`", completed_process.stdout)

"""`hyperverge one-host`, and what a control plane gives a new host. `make campaign NAME=manual` installs it on real ones."""

import hashlib
import json
import os
import pty
import signal
import subprocess
from http.client import HTTPConnection
from pathlib import Path

from harness.api import OWNER
from harness.clock import wait_for
from harness.programs import environment

from .case import DEADLINE, PROGRAMS, FleetCase
from .shell import ShellCase
from .test_platforms import links

DEB = "hyperverge-agent_1.0.0-1_amd64.deb"
JWT_SECRET = "planted " * 5


class OneHost(FleetCase):
    def start(self, settings="", agent_settings=""):
        """Without further settings, the database and the agent's state are in `--data`."""
        config, agent = self.folder / "one.toml", self.folder / "agent.toml"
        config.write_text(
            f'server.listen = "{self.site.address}"\nlink.listen = "127.0.0.1:{self.site.address.split(":")[1]}"\n{settings}'
        )
        agent.write_text(
            'server.listen = "127.0.0.1:0"\ndomains.registries = ""\n' + agent_settings
        )
        self.log = self.folder / "one-host.log"
        command = [
            PROGRAMS / "hyperverge",
            "one-host",
            "--data",
            self.folder / "data",
            "--config",
            config,
            "--agent-config",
            agent,
        ]
        variables = environment() | {
            "HYPERVERGE_AGENT_EGRESS__ALLOW": "127.0.0.0/8",
            "JWT_SECRET": JWT_SECRET,
        }
        variables |= links("HYPERVERGE", "HYPERVERGE_AGENT", "HYPERVERGE_AGENT_EU")
        with self.log.open("w") as log:
            process = self.enterContext(
                subprocess.Popen(command, stdout=log, stderr=log, env=variables)
            )
        self.addCleanup(process.terminate)
        wait_for("the control plane", lambda: self.api.accepts("/ready"), DEADLINE)
        return process

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(DEADLINE), 0)

    def printed_code(self):
        start = f"http://{self.site.address}/#setup="
        wait_for("the printed address", lambda: start in self.log.read_text(), DEADLINE)
        return self.log.read_text().split(start)[1].split()[0]

    def register(self, **code):
        connection = HTTPConnection(self.site.address)
        self.addCleanup(connection.close)
        headers = {"content-type": "application/json", "origin": "http://monitor.example.com:8000"}
        connection.request("POST", "/auth/register", json.dumps(OWNER | code), headers)
        return connection.getresponse().status

    def agent_pid(self, process):
        children = [
            pid
            for file in Path(f"/proc/{process.pid}/task").glob("*/children")
            for pid in file.read_text().split()
        ]
        return next(
            int(pid)
            for pid in children
            if b"hyperverge-agent" in Path(f"/proc/{pid}/cmdline").read_bytes()
        )

    def test_configured_database_and_state_directory_are_used(self):
        process = self.start(
            f'database.url = "sqlite://{self.folder}/other.db"',
            f'state_dir = "{self.folder}/state"',
        )
        self.assertEqual(self.register(setup_code=self.printed_code()), 201)
        self.api.log_in()
        wait_for("the agent", (self.folder / "state/enrollment.json").exists, DEADLINE)
        self.flows(self.monitor("shop"), 10, "a check by the local agent")
        self.assertTrue((self.folder / "other.db").exists())
        self.assertEqual(os.listdir(self.folder / "data"), ["one-host"])

        self.stop(process)
        command = [
            PROGRAMS / "hyperverge",
            "one-host",
            "--data",
            self.folder / "data",
            "--agent-config",
            self.folder / "agent.toml",
        ]
        listeners = {
            "HYPERVERGE_SERVER__LISTEN": "127.0.0.1:0",
            "HYPERVERGE_LINK__LISTEN": "127.0.0.1:0",
        }
        variables = (
            environment()
            | listeners
            | {"HYPERVERGE_AGENT_EGRES__ALLOW": "1", "WORKER_PORT": "1", "DATABASE_URL": ""}
        )
        done = subprocess.run(
            command, capture_output=True, text=True, env=variables, timeout=DEADLINE, check=False
        )
        for message in (
            "keeps its database elsewhere",
            "agent cannot run checks",
            "HYPERVERGE_AGENT_EGRES__ALLOW",
            "WORKER_PORT is ignored",
        ):
            self.assertIn(message, done.stdout + done.stderr)
        self.assertEqual(os.listdir(self.folder / "data"), ["one-host"])

    def test_owner_needs_the_code_and_gets_an_agent(self):
        process = self.start()
        code = self.printed_code()
        self.stop(process)
        process = self.start()
        self.assertEqual(self.printed_code(), code)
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
        wait_for("the agent", lambda: bool(self.api.items("agents")), DEADLINE)
        monitor = self.monitor("shop")
        self.flows(monitor, 10, "a check by the own agent")
        self.assertEqual(
            sorted(os.listdir(self.folder / "data/one-host")), ["complete", "public-url"]
        )

        agent = self.agent_pid(process)
        self.assertNotIn(b"planted", Path(f"/proc/{agent}/environ").read_bytes())
        os.kill(agent, signal.SIGKILL)
        wait_for("its end", lambda: not Path(f"/proc/{agent}").exists(), DEADLINE)
        self.flows(monitor, 15, "a check after the agent was killed")
        self.assertIn(
            b"url='http://monitor.example.com:8000'",
            self.api.exchange("GET", "/install/agent.sh")[1],
        )

        self.stop(process)
        self.start(
            f'database.url = "sqlite://{self.folder}/other.db"',
            f'state_dir = "{self.folder}/state"',
        )
        self.flows(monitor, 15, "a check after a restart")
        for key in ("database.url", "state_dir"):
            self.assertIn(f"{key} is ignored", self.log.read_text())
        self.assertEqual([agent["region"] for agent in self.api.items("agents")], ["local"])
        self.assertEqual(len(self.api.items("enrollment-tokens")), 1)
        self.assertNotIn("#setup=", self.log.read_text())
        self.assertIn(
            b"url='http://monitor.example.com:8000'",
            self.api.exchange("GET", "/install/agent.sh")[1],
        )

    def administer(self, *arguments: str) -> str:
        database = f"database.url=sqlite://{self.folder}/data/control-plane.db"
        command = [
            str(PROGRAMS / "hyperverge-control-plane"),
            *arguments,
            "--config",
            str(self.folder / "one.toml"),
            "--set",
            database,
        ]
        variables = environment() | {
            "HYPERVERGE_BACKUP_PASSPHRASE": "correct horse battery staple",
            "JWT_SECRET": JWT_SECRET,
        }
        done = subprocess.run(command, capture_output=True, text=True, env=variables, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_own_agent_is_enrolled_again_after_older_keys_are_restored(self) -> None:
        process = self.start()
        self.assertEqual(self.register(setup_code=self.printed_code()), 201)
        self.api.log_in()
        wait_for("the agent", lambda: bool(self.api.items("agents")), DEADLINE)
        monitor = self.monitor("shop")
        self.flows(monitor, DEADLINE, "a check by the own agent")
        backup = str(self.folder / "backup")
        self.administer("backup", backup)

        enrolment = self.folder / "data/agent/enrollment.json"
        [old_key] = json.loads(enrolment.read_text())["link_keys"]
        self.administer("keys", "rotate", "link")
        wait_for(
            "the new key",
            lambda: json.loads(enrolment.read_text())["link_keys"] != [old_key],
            DEADLINE,
        )
        self.administer("keys", "retire", "link", "--force")
        wait_for(
            "the retirement",
            lambda: old_key not in json.loads(enrolment.read_text())["link_keys"],
            DEADLINE,
        )
        self.stop(process)

        self.assertIn("re-enrolled automatically", self.administer("restore", "--replace", backup))
        self.start()
        self.api.log_in()
        self.flows(monitor, DEADLINE, "a check after the restore")
        self.assertEqual([agent["region"] for agent in self.api.items("agents")], ["local"])


class Line(ShellCase):
    def test_line_pins_the_script_and_the_script_pins_the_packages(self):
        packages = self.folder / "packages"
        self.plane.configure({"server.agent_packages": str(packages)})
        self.prepare()
        self.assertIn(
            "no agent packages", self.shell("hyperverge regions enrol east --line", 1).stderr
        )

        packages.mkdir()
        content = os.urandom(200_000)
        for name in (DEB, "notes.txt", "hyperverge-agent_$(id)_amd64.deb"):
            (packages / name).write_bytes(content)
        script = self.api.exchange("GET", "/install/agent.sh")[1].decode()
        self.assertIn(f"\npackages='{hashlib.sha256(content).hexdigest()}  {DEB}'\n", script)
        self.assertEqual(self.api.exchange("GET", f"/install/{DEB}"), (200, content))
        for name in ("notes.txt", "..%2Fcontrol-plane.db"):
            self.assertEqual(self.api.exchange("GET", f"/install/{name}")[0], 404)

        done = self.shell("hyperverge regions enrol east --line")
        self.assertIn("Other hosts cannot reach", done.stderr)
        # With an unknown argument, the script ends before it touches this host.
        line = f"TMPDIR=$PWD; export TMPDIR; {done.stdout.strip()} --nothing"
        self.assertIn("Unknown argument", self.shell(line, 1).stderr)
        (packages / DEB).write_bytes(b"changed")
        refused = self.shell(line, 1)
        self.assertIn("did NOT match", refused.stderr)
        self.assertNotIn("Unknown argument", refused.stderr)

        piped = self.shell("hyperverge regions enrol east")
        self.assertRegex(piped.stdout, r"\Ahvt1_\S+\n\Z")
        self.assertEqual(piped.stderr, "")
        terminal = pty.openpty()
        for end in terminal:
            self.addCleanup(os.close, end)
        command = [PROGRAMS / "hyperverge", "regions", "enrol", "east"]
        shown = subprocess.run(
            command,
            stdout=terminal[1],
            stderr=subprocess.PIPE,
            env=self.environment,
            text=True,
            check=True,
        )
        self.assertIn("sha256sum", shown.stderr)


class FailedStart(FleetCase):
    def test_failed_start_names_the_command_that_finds_the_cause(self):
        self.plane.configure({"server.listen": "nowhere"})
        self.assertIn("`hyperverge-control-plane check-config`", self.plane.run("serve", code=1))
        config = self.folder / "agent.toml"
        config.write_text(f'state_dir = "{self.folder}/agent"\n')
        done = subprocess.run(
            [PROGRAMS / "hyperverge-agent", "run", "--config", config],
            capture_output=True,
            text=True,
            env=environment(),
            check=False,
        )
        self.assertIn("`hyperverge-agent doctor`", done.stdout)

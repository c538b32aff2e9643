"""An installation whose parts a case starts, stops and configures one by one."""

import json
import os
import subprocess
import tempfile
import time
import unittest
from collections import Counter
from pathlib import Path

from timeline.api import Api
from timeline.clock import wait_for
from timeline.programs import Program, free_address
from timeline.servers import PATH, Servers

PROGRAMS = Path(os.environ["HYPERVERGE_TEST_BIN_DIR"])
IS_CAMPAIGN = "HYPERVERGE_TEST_CAMPAIGN" in os.environ
ALLOW = ["127.0.0.0/8", "10.0.0.0/8"]
DEADLINE = 90


def toml(settings):
    return "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())


def within(what, condition, goal):
    """Waits for the condition. Only the campaign, on a quiet machine, holds it to the goal in seconds."""
    start = time.time()
    wait_for(what, condition, goal if IS_CAMPAIGN else DEADLINE)
    print(f"{what}: {time.time() - start:.1f} s (goal {goal} s)", flush=True)


class Agent:
    def __init__(self, bed, settings, prefix, programs):
        self.config = bed.folder / f"agent-{len(bed.agents)}.toml"
        self.state = self.config.with_suffix("")
        self.settings = {"state_dir": str(self.state), "server.listen": free_address("127.0.0.1"), **settings}
        self.config.write_text(toml(self.settings))
        self.command, self.bed = [*prefix, str(programs / "hyperverge-agent"), "--config", str(self.config)], bed

    def call(self, *arguments):
        return subprocess.run([*self.command, *arguments], capture_output=True, text=True, check=False, timeout=DEADLINE)

    def enrol(self, token):
        done = self.call("enroll", token)
        self.bed.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.id = json.loads((self.state / "enrollment.json").read_text())["agent_id"]

    def start(self):
        self.process = self.bed.spawn([*self.command, "run"], self.config.with_suffix(".log"))

    def stop(self):
        self.process.terminate()
        self.bed.assertEqual(self.process.wait(DEADLINE), 0)

    def status(self):
        answer = self.call("status", "--json").stdout
        return json.loads(answer) if answer.startswith("{") else {}

    def shown(self):
        return self.bed.api.call("GET", f"agents/{self.id}")


class Bed(unittest.TestCase):
    """`checks` holds monitor, region and slot of each request to the target."""

    host = "127.0.0.1"

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="hyperverge-fleet-")))
        self.addCleanup(self.print_logs)
        self.checks, self.notifications, self.agents, self.failing = [], [], [], set()
        servers = Servers()
        self.target, self.webhook = servers.listen(self.host, self.answer), servers.listen(self.host, self.receive)

    def print_logs(self):
        if not self._outcome.success:
            for log in sorted(self.folder.glob("*.log")):
                lines = [line for line in log.read_text().splitlines() if '"request"' not in line]
                print(f"---- {log.name}", *lines[-25:], sep="\n")

    async def answer(self, headers, _body):
        monitor, region, slot = headers["x-hyperverge-check"].split("/")
        self.checks.append((monitor, region, slot))
        return 500 if monitor in self.failing else 200

    async def receive(self, headers, body):
        self.notifications.append(json.loads(body) if body else headers[PATH])
        return 200

    def spawn(self, command, log):
        with log.open("ab") as file:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        self.addCleanup(lambda: (process.kill(), process.wait()))
        return process

    def control_plane(self, address, settings=None):
        """Starts one with the same address for HTTP and QUIC, and does not wait for it."""
        config = self.folder / f"control-plane-{address.rpartition(':')[2]}.toml"
        usual = {
            "server.listen": address,
            "server.public_url": f"http://{address}",
            "link.listen": address,
            "link.advertise": [address],
            "database.url": f"sqlite://{self.folder}/control-plane.db",
            "keys.dir": f"{self.folder}/keys",
            "mail.smtp_url": f"smtp://{self.webhook}",
            "egress.allow": ALLOW,
            "correlator.group_wait": "1s",
        }
        config.write_text(toml(usual | (settings or {})))
        program = Program(PROGRAMS / "hyperverge-control-plane", "serve", config)
        program.start()
        self.addCleanup(program.stop, kill=True)
        return program

    def sign_in(self, address):
        self.api = Api(address)
        wait_for("the control plane", lambda: self.api.accepts("/ready"), DEADLINE)
        self.api.register()
        self.api.log_in()
        self.api.create("channels", {"name": "hook", "kind": "webhook", "config": {"url": f"http://{self.webhook}/"}})

    def open(self, settings=None):
        self.address = free_address(self.host)
        self.plane = self.control_plane(self.address, settings)
        self.sign_in(self.address)

    def token(self, region, **more):
        return self.api.call("POST", "enrollment-tokens", {"region": region, **more})["token"]

    def agent(self, settings=None, prefix=(), programs=PROGRAMS):
        self.agents.append(Agent(self, {"egress.allow": ALLOW} | (settings or {}), prefix, programs))
        return self.agents[-1]

    def join(self, token, *arguments, **more):
        agent = self.agent(*arguments, **more)
        agent.enrol(token)
        agent.start()
        wait_for("the agent to connect", lambda: agent.shown()["last_heartbeat_at"], DEADLINE)
        return agent

    def monitor(self, name, **more):
        usual = {"name": name, "target": f"http://{self.target}/", "interval": "1s", "timeout": "1s"}
        return self.api.create("monitors", usual | more)

    def results(self, monitor):
        return self.api.items(f"monitors/{monitor}/results")

    def flows(self, monitor, goal, what):
        """Waits for the result of a check that starts from now on."""
        seen = len(self.checks)

        def has_arrived():
            later = {slot for _, _, slot in self.checks[seen:]}
            return any(str(result["slot"]) in later for result in self.results(monitor))

        within(what, has_arrived, goal)

    def assert_each_check_is_stored_once(self, monitor):
        made = {slot for _, _, slot in list(self.checks) if slot.isdigit()}
        wait_for("all results", lambda: made <= {str(one["slot"]) for one in self.results(monitor)}, DEADLINE)
        stored = Counter(one["slot"] for one in self.results(monitor) if not one.get("burst_id"))
        self.assertEqual(set(stored.values()), {1})

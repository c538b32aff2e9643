"""A control plane with its agents and its receivers. Each action on it is written to the log of the round."""

import secrets
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import cycle
from pathlib import Path

from .alerting import Alerting
from .answers import Notification
from .api import Api
from .clock import duration, wait_for
from .limits import GROUP_WAIT, LIVENESS_GRACE, REGIONS, START_DEADLINE
from .log import InstallationLog, Note
from .programs import Program, free_address
from .servers import Servers, receiver
from .spans import Span

LOOPBACK = '["127.0.0.0/8"]'


class Installation:
    def __init__(self, programs: Path, folder: Path, database: str, servers: Servers) -> None:
        self.programs, self.folder, self.servers = programs, folder, servers
        self.log = InstallationLog()
        self.notifications: dict[str, Notification] = {}
        self.agents: dict[str, Program] = {}
        # Held during an edit and during an absence, so that no edit has an uncertain result.
        self.present = threading.Lock()
        network = f"127.{100 + secrets.randbelow(150)}"
        # Each target has a network of its own. Otherwise its incidents would be grouped with others.
        self.target_hosts = cycle(f"{network}.{number}.1" for number in range(1, 256))
        self.webhook = servers.listen(f"{network}.0.1", receiver(self.notifications))
        self.alerting = Alerting(servers, f"{network}.0.1", folder)
        self.api = Api(free_address(f"{network}.0.1"))
        config = folder / "control-plane.toml"
        config.write_text(f"""
            server = {{ listen = "{self.api.address}", public_url = "http://{self.api.address}" }}
            link = {{ listen = "{self.api.address}", advertise = ["{self.api.address}"] }}
            database.url = "{database}"
            keys.dir = "{folder}/keys"
            mail.smtp_url = "smtp://{self.webhook}"
            egress.allow = {LOOPBACK}
            correlator.group_wait = "{duration(GROUP_WAIT)}"
            liveness.grace = "{duration(LIVENESS_GRACE)}"
        """)
        self.control_plane = Program(programs / "hyperverge-control-plane", "serve", config)

    def open(self) -> None:
        self.start_control_plane()
        self.api.register()
        self.api.log_in()
        self.api.create("channels", {"name": "hook", "kind": "webhook", "config": {"url": f"http://{self.webhook}/"}})
        self.alerting.connect(self.api)

    def close(self) -> None:
        self.alerting.close()
        for program in [*self.agents.values(), self.control_plane]:
            program.stop(kill=True)

    def begin_round(self) -> InstallationLog:
        """Returns to one agent in each of the usual regions, and starts a new log."""
        self.log = InstallationLog()
        self.api.log_in()
        for region in sorted(self.agents.keys() - set(REGIONS)):
            self.revoke(region)
        for region in sorted(set(REGIONS) - self.agents.keys()):
            self.add_agent(region)
        wait_for("the agents to connect", self.agents_are_online, START_DEADLINE)
        self.log = InstallationLog()
        return self.log

    def agents_are_online(self) -> bool:
        self.require_alive()
        agents = [one for one in self.api.items("agents") if one["state"] == "enrolled"]
        return all(one.get("last_heartbeat_at") and not one.get("lost_at") for one in agents)

    def require_alive(self) -> None:
        for program in [self.control_plane, *self.agents.values()]:
            program.require_alive()

    def note(self, start: float, text: str) -> Span:
        span = Span(start, time.time())
        self.log.notes.append(Note(span, text))
        return span

    def start_control_plane(self) -> None:
        def is_ready() -> bool:
            self.control_plane.require_alive()
            return self.api.accepts("/ready")

        self.control_plane.start()
        wait_for("the control plane to be ready", is_ready, START_DEADLINE)

    @contextmanager
    def control_plane_absent(self, kill: bool) -> Iterator[None]:
        with self.present:
            start = time.time()
            self.control_plane.stop(kill)
            yield
            self.start_control_plane()
            self.log.absences.append(self.note(start, f"the control plane is {'killed' if kill else 'stopped'}"))

    @contextmanager
    def agents_absent(self, regions: tuple[str, ...], kill: bool) -> Iterator[None]:
        start = time.time()
        for region in regions:
            self.agents[region].stop(kill)
            self.log.agent_stops.append((region, Span(start, time.time())))
        yield
        for region in regions:
            self.agents[region].start()
        self.note(start, f"{'killed' if kill else 'stopped'}: the agent of {', '.join(regions)}")

    def enrol_agent(self, region: str, may_check: bool = True, transport: str = "") -> Program:
        config = self.folder / f"agent-{region}-{secrets.token_hex(2)}.toml"
        config.write_text(f"""
            state_dir = "{config.with_suffix("")}"
            server.listen = "127.0.0.1:0"
            egress.allow = {LOOPBACK if may_check else "[]"}
            {f'link.transport = "{transport}"' if transport else ""}
        """)
        agent = self.agents[region] = Program(self.programs / "hyperverge-agent", "run", config)
        agent.run("enroll", self.api.call("POST", "enrollment-tokens", {"region": region})["token"])
        return agent

    def add_agent(self, region: str, may_check: bool = True, transport: str = "") -> None:
        start = time.time()
        self.enrol_agent(region, may_check, transport).start()
        self.note(start, f"an agent is added in {region}{'' if may_check else ', which may not reach the targets'}")

    def replace_agent(self, region: str, transport: str, drains: bool) -> None:
        """No check is missed, so the truth does not change."""
        start, old = time.time(), self.agents[region]
        [shown] = self.api.items("agents", region=region, state="enrolled")
        path = f"agents/{shown['id']}"
        self.add_agent(region, transport=transport)
        try:
            wait_for("the new agent to connect", self.agents_are_online, START_DEADLINE)
            if drains:
                self.api.call("POST", f"{path}/drain")
                wait_for("the draining", lambda: not self.api.call("GET", path)["monitors"], START_DEADLINE)
        finally:
            old.stop(kill=False)
        self.api.call("POST", f"{path}/revoke")
        self.note(start, f"the agent of {region} is {'drained and ' if drains else ''}replaced by one on {transport}")

    def rotate_keys(self, region: str) -> None:
        """Replaces each key of the control plane but that of our session, and the key of one agent."""
        start, kinds = time.time(), ("link", "assignment", "wrapping")
        for kind in kinds:
            self.control_plane.run("keys", "rotate", kind)
        self.agents[region].run("rotate-key")

        def all_have_learned() -> bool:
            return not any(agent["old_keys"] for agent in self.api.items("agents", state="enrolled"))

        wait_for("the agents to learn the keys", all_have_learned, START_DEADLINE)
        for kind in kinds:
            self.control_plane.run("keys", "retire", kind)
        self.note(start, f"the keys of the control plane and of the agent of {region} are replaced")

    def revoke(self, region: str) -> None:
        agents = [one for one in self.api.items("agents") if one["region"] == region and one["state"] == "enrolled"]
        start = time.time()
        for agent in agents:
            self.api.call("POST", f"agents/{agent['id']}/revoke")
        self.log.revocations[region] = call = self.note(start, f"the agent of {region} is revoked")
        self.log.agent_stops.append((region, call))
        self.agents.pop(region).stop(kill=True)

"""An installation on loopback: control planes, agents, and a webhook that is the default channel.

with new_installation(programs) as installation:
    installation.connect_agent("east")
    installation.api.create("monitors", {"name": "shop", "target": url})
"""

import secrets
import subprocess
import tempfile
import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from itertools import count, cycle
from pathlib import Path
from typing import Any

from .addresses import free_address, split
from .answers import Notification
from .api import Api
from .clock import duration, wait_for
from .database import scratch_database
from .http_servers import Handler, Servers, notification_recorder
from .limits import GROUP_WAIT, LIVENESS_GRACE, START_DEADLINE
from .mailbox import Mailbox
from .programs import Agent, Config, ControlPlane

# Shorter than the defaults, so that notifications arrive within seconds.
SHORT_WAITS: Config = {
    "correlator.group_wait": duration(GROUP_WAIT),
    "liveness.grace": duration(LIVENESS_GRACE),
}


class Installation:
    """Owns the processes of one installation, with their logs and state.

    `open` starts the control plane, and `close` kills every process.
    """

    def __init__(
        self,
        programs: Path,
        folder: Path,
        settings: Config,
        host: str | None = None,
        receive: Handler | None = None,
    ) -> None:
        """If `receive` is given, it handles webhook requests, and `notifications` stays empty."""
        self.programs = programs.resolve()
        self.folder = folder
        self.cleanup = ExitStack()
        self.servers = Servers()
        self.network = f"127.{100 + secrets.randbelow(150)}"
        self.host = host or f"{self.network}.0.1"
        # Each target gets its own /24 network, so that its incidents aren't grouped with those of
        # other targets.
        self.target_hosts = cycle(f"{self.network}.{number}.1" for number in range(1, 256))
        self.notifications: dict[str, Notification] = {}
        self.webhook = self.servers.listen(
            self.host, receive or notification_recorder(self.notifications)
        )
        # The agents that `require_alive` checks, usually keyed by region.
        self.agents: dict[str, Agent] = {}
        self.agent_numbers = count()
        # Timeline tests hold this lock during edits and while the control plane is stopped, so that
        # a shutdown never interrupts an edit.
        self.present = threading.Lock()
        self.mailbox = Mailbox(self.servers, self.host)
        self.settings: Config = {
            "database.url": f"sqlite://{folder}/control-plane.db",
            "keys.dir": f"{folder}/keys",
            "mail.smtp_url": self.mailbox.url,
            "egress.allow": ["127.0.0.0/8"],
            **settings,
        }
        self.address = free_address(self.host)
        self.api = Api(self.address)
        self.control_plane = self.new_control_plane(self.address)

    def open(self) -> None:
        self.control_plane.start_and_wait()
        self.sign_in()

    def close(self) -> None:
        self.cleanup.close()

    def sign_in(self) -> None:
        """Registers the owner, and creates the channel `hook`."""
        self.api.register()
        self.api.log_in()
        self.api.create(
            "channels",
            {"name": "hook", "kind": "webhook", "config": {"url": f"http://{self.webhook}/"}},
        )

    def new_control_plane(self, address: str, settings: Config | None = None) -> ControlPlane:
        """Configures a replica that serves HTTP and QUIC on `address`, without starting it."""
        listeners = {
            "server.listen": address,
            "server.public_url": f"http://{address}",
            "link.listen": address,
        }
        config = self.folder / f"control-plane-{split(address)[1]}.toml"
        merged = {**listeners, "link.advertise": [address], **self.settings, **(settings or {})}
        control_plane = ControlPlane(self.programs / "hyperverge-control-plane", config, merged)
        self.cleanup.callback(control_plane.stop, kill=True)
        return control_plane

    @contextmanager
    def control_plane_absent(self, kill: bool) -> Iterator[None]:
        self.control_plane.stop(kill)
        yield
        self.control_plane.start_and_wait()

    def new_agent(self, settings: Config | None = None, prefix: Sequence[str] = ()) -> Agent:
        """Configures an agent, without enrolling or starting it."""
        number = next(self.agent_numbers)
        state = self.folder / f"agent-{number}"
        listen = free_address(f"{self.network}.0.{2 + number % 250}")
        defaults = {
            "state_dir": str(state),
            "server.listen": listen,
            "egress.allow": self.settings["egress.allow"],
        }
        agent = Agent(
            self.programs / "hyperverge-agent",
            state.with_suffix(".toml"),
            {**defaults, **(settings or {})},
            prefix,
        )
        self.cleanup.callback(agent.stop, kill=True)
        return agent

    def token(self, region: str, **fields: object) -> str:
        return str(
            self.api.call("POST", "enrollment-tokens", {"region": region, **fields})["token"]
        )

    def enrol_agent(self, region: str, settings: Config | None = None) -> Agent:
        """Configures and enrols an agent, without starting it."""
        agent = self.agents[region] = self.new_agent(settings)
        agent.enrol(self.token(region))
        return agent

    def join(self, token: str, settings: Config | None = None, prefix: Sequence[str] = ()) -> Agent:
        """Enrols and starts an agent, and waits for its first heartbeat."""
        agent = self.new_agent(settings, prefix)
        agent.enrol(token)
        agent.start()
        wait_for(
            "the agent to connect",
            lambda: self.shown(agent).get("last_heartbeat_at"),
            START_DEADLINE,
        )
        return agent

    def connect_agent(
        self, region: str, settings: Config | None = None, prefix: Sequence[str] = ()
    ) -> Agent:
        agent = self.agents[region] = self.join(self.token(region), settings, prefix)
        return agent

    def connect_agents(self, regions: Sequence[str]) -> None:
        """Starts one agent per region, then waits until all of them are online."""
        for region in regions:
            self.enrol_agent(region).start()
        wait_for("the agents to connect", self.agents_are_online, START_DEADLINE)

    def shown(self, agent: Agent) -> Any:
        """Returns the agent's API resource."""
        return self.api.call("GET", f"agents/{agent.id}")

    def revoke(self, agent: Agent) -> None:
        self.api.call("POST", f"agents/{agent.id}/revoke")

    def agents_are_online(self) -> bool:
        self.require_alive()
        agents = [agent for agent in self.api.items("agents") if agent["state"] == "enrolled"]
        return all(agent.get("last_heartbeat_at") and not agent.get("lost_at") for agent in agents)

    def require_alive(self) -> None:
        for program in [self.control_plane, *self.agents.values()]:
            program.require_alive()

    def spawn(self, command: Sequence[str | Path], log: str) -> subprocess.Popen[bytes]:
        """Starts a supporting process, such as a proxy, and writes its output to the file `log`."""
        with (self.folder / log).open("ab") as file:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        self.cleanup.callback(self.cleanup.enter_context(process).kill)
        return process


@contextmanager
def new_installation(
    programs: Path, postgres: str | None = None, settings: Config = SHORT_WAITS
) -> Iterator[Installation]:
    """Yields a running installation in a temporary directory.

    It uses a scratch database on the `postgres` server if one is given, and SQLite otherwise.
    """
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hyperverge-")))
        database = (
            {"database.url": stack.enter_context(scratch_database(postgres))} if postgres else {}
        )
        installation = stack.enter_context(
            closing(Installation(programs, folder, {**settings, **database}))
        )
        installation.open()
        yield installation

"""Tests for running on restrictive platforms.

They cover injected environment variables, open file limits, read-only file systems and firewalls.
"""

import resource
import select
import socket
import subprocess
import threading
from socketserver import StreamRequestHandler, ThreadingTCPServer

from harness.addresses import split_address
from harness.api import OWNER_CREDENTIALS
from harness.clock import wait_for

from .case import TIMEOUT, FleetCase
from .shell import ShellCase

FIREWALL_BLOCK_PAGE = b"<!DOCTYPE html>\n<html><head><title>Request blocked</title></head></html>"


def service_link_variables(*services: str) -> dict[str, str]:
    """Returns the variables that Kubernetes and Docker inject for these services."""
    suffixes = {
        "SERVICE_HOST": "127.0.0.9",
        "SERVICE_PORT_HTTP": "80",
        "PORT": "tcp://127.0.0.9:80",
        "PORT_80_TCP_ADDR": "127.0.0.9",
        "NAME": "/web/alias",
        "ENV_PASSWORD_FILE": "/missing",
    }
    return {
        f"{service}_{suffix}": value for service in services for suffix, value in suffixes.items()
    }


class Firewall(StreamRequestHandler):
    """Simulates a web application firewall in front of the control plane.

    The firewall blocks requests that lack HyperVerge's User-Agent. It also blocks paths under
    `/blocked/<status>`. For example, `/blocked/403` returns HTTP 403.
    """

    rbufsize = 0

    def handle(self) -> None:
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            if not (line := self.rfile.readline()):
                return
            head += line
        if b" /blocked/202" in head:
            self.wfile.write(b"HTTP/1.1 202 -\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
        elif b"\nuser-agent: hyperverge" not in head.lower() or b" /blocked/" in head:
            status = 200 if b" /blocked/200" in head else 403
            self.wfile.write(
                b"HTTP/1.1 %d -\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s"
                % (status, len(FIREWALL_BLOCK_PAGE), FIREWALL_BLOCK_PAGE)
            )
        elif head.startswith(b"CONNECT "):
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            self.handle()
        else:
            self.forward(head)

    def forward(self, head: bytes) -> None:
        with socket.create_connection(self.server.upstream) as upstream:
            upstream.sendall(head)
            peers = {self.connection: upstream, upstream: self.connection}
            while True:
                for readable_socket in select.select(list(peers), [], [])[0]:
                    if not (data := readable_socket.recv(65536)):
                        return
                    peers[readable_socket].sendall(data)


class Servers(FleetCase):
    def test_service_links_are_ignored_and_overridden_settings_are_reported(self) -> None:
        variables = service_link_variables(
            "HYPERVERGE", "HYPERVERGE_LINK", "WORKER", "SCHEDULER", "NOTIFIER"
        )
        variables |= {"LOG_LEVEL": "info", "PORT": "", "DATABASE_URL": "", "NOT_UNICODE": "\udcff"}
        self.control_plane.prefix = [
            "env",
            *(f"{name}={value}" for name, value in variables.items()),
        ]
        self.start_control_plane({"log.level": "debug"})

        agent = self.installation.connect_agent(
            "east", {"log.level": "debug"}, self.control_plane.prefix
        )
        for role in ("scheduler", "notifier"):
            self.control_plane.run("check-config", "--roles", role)

        warning = "log.level is ignored, because LOG_LEVEL overrides it"
        for program in (self.control_plane, agent):
            self.assertIn(warning, program.run("check-config"))
            program.shut_down()
            self.assertIn(warning, program.log.read_text())

    def test_hanging_targets_do_not_use_up_a_low_file_limit(self) -> None:
        self.control_plane.prefix = ["prlimit", "--nofile=256:1024"]
        self.start_control_plane()
        agent = self.installation.connect_agent("east", prefix=["prlimit", "--nofile=64:128"])
        self.assertEqual(
            resource.prlimit(self.control_plane.pid, resource.RLIMIT_NOFILE), (1024, 1024)
        )
        self.assertEqual(resource.prlimit(agent.pid, resource.RLIMIT_NOFILE), (128, 128))

        # This socket simulates an unresponsive target. It never accepts connections, so its backlog
        # fills up and new connections hang.
        port = self.enterContext(socket.create_server(("", 0), backlog=0)).getsockname()[1]
        network = {"addresses": [f"127.0.0.{number}" for number in range(11, 17)]}
        healthy_id = self.create_monitor("healthy")
        # Each of these monitors connects to six addresses. Together, they need more sockets than
        # the agent's open file limit allows.
        hanging_ids = [
            self.create_monitor(
                f"hang-{number}",
                target=f"http://host-{number % 4}.test:{port}/",
                interval="4s",
                timeout="4s",
                network=network,
            )
            for number in range(24)
        ]
        wait_for("a timeout", lambda: self.results(hanging_ids[-1]))
        self.wait_for_new_result(healthy_id, 5, "a check of the healthy target")

        results = [
            result for monitor in [healthy_id, *hanging_ids] for result in self.results(monitor)
        ]
        self.assertEqual([result for result in results if result["outcome"] == "unsupported"], [])
        self.assertIn("the limit on open files is too low", agent.log.read_text())


class Clients(ShellCase):
    def test_clients_work_through_firewall_and_report_block_pages(self) -> None:
        self.start_with_cli()
        firewall = self.enterContext(ThreadingTCPServer((self.host, 0), Firewall))
        firewall.daemon_threads = True
        firewall.upstream = split_address(self.installation.address)
        threading.Thread(target=firewall.serve_forever, daemon=True).start()
        self.addCleanup(firewall.shutdown)
        url = f"http://{self.host}:{firewall.server_address[1]}"

        self.installation.connect_agent("east", {"link.transport": "websocket", "link.proxy": url})
        self.assertIn("east", self.shell(f"HYPERVERGE_URL={url} hyperverge agents list").stdout)
        self.assertIn("<html", self.shell(f"HYPERVERGE_URL={url} hyperverge report").stdout)

        commands = ("monitors list", "regions delete-token 0198", "report", "report --format csv")
        for command in commands:
            stderr = self.shell(f"HYPERVERGE_URL={url}/blocked/202 hyperverge {command}", 1).stderr
            self.assertIn("firewall", stderr)

        for status, code in ((403, 3), (200, 1)):
            for command in commands:
                error = self.shell(
                    f"HYPERVERGE_URL={url}/blocked/{status} hyperverge {command}", code
                ).stderr
                self.assertIn('an HTML page ("Request blocked")', error)
                self.assertNotIn("<html", error)

    def test_login_needs_neither_a_home_nor_a_temporary_directory(self) -> None:
        self.start_with_cli()
        del self.environment["HYPERVERGE_TOKEN"]
        self.environment |= {
            "HOME": "/proc",
            "TMPDIR": "/proc",
            "HYPERVERGE_PASSWORD": OWNER_CREDENTIALS["password"],
        }
        script = (
            "mount -t tmpfs shm /dev/shm && "
            f"hyperverge login --email {OWNER_CREDENTIALS['email']} >&2 && env -u HOME hyperverge whoami"
        )
        command = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", script]
        self.assertIn(
            OWNER_CREDENTIALS["email"],
            subprocess.check_output(command, env=self.environment, text=True, timeout=TIMEOUT),
        )

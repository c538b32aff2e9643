"""Tests for the CLI's HTTP proxy support. They use tinyproxy in an empty network namespace.

Each process gets its own /etc/hosts file. A test uses that file to control whether the process can
reach the control plane directly.
"""

import os
import socket
import subprocess

import pytest

from harness.addresses import is_listening
from harness.clock import wait_for

from .case import BIN_DIR, TIMEOUT, FleetCase
from .certificates import create_certificate
from .proxies import spawn_nginx, start_tinyproxy

DOMAIN = "monitor.example.test"
UNREACHABLE_EXIT_CODE = 6


@pytest.mark.namespace
class CliProxy(FleetCase):
    def setUp(self) -> None:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        super().setUp()
        self.start_control_plane()
        create_certificate(self.directory, "site", alt_name=f"DNS:{DOMAIN}")
        server = f"""server {{
            listen {self.host}:80; listen {self.host}:443 ssl;
            ssl_certificate site.pem; ssl_certificate_key site.key;
            location / {{ proxy_pass http://{self.installation.address}; }}
        }}"""
        spawn_nginx(self.installation, "nginx", server)
        wait_for("nginx", lambda: is_listening(f"{self.host}:443"))
        self.proxy, self.proxy_log = start_tinyproxy(
            self.installation, self.host, self.hosts_override_prefix(self.host)
        )

    def hosts_override_prefix(self, address: str | None) -> list[str]:
        """Returns a wrapper command that makes a process resolve `DOMAIN` to `address`.

        If `address` is `None`, the process can't resolve `DOMAIN`.
        """
        hosts = self.directory / f"hosts-{address}"
        hosts.write_text(f"{address} {DOMAIN}\n" if address else "")
        script = 'mount --bind "$0" /etc/hosts; exec "$@"'
        return ["unshare", "--mount", "sh", "-ec", script, str(hosts)]

    def run_cli(
        self,
        variables: dict[str, str],
        command: str = "whoami",
        address: str | None = None,
        exit_code: int = 0,
    ) -> str:
        """Runs a command, checks its exit code, and returns its standard error."""
        environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.directory),
            "HYPERVERGE_URL": f"https://{DOMAIN}",
            "HYPERVERGE_TOKEN": self.api.token,
            "HYPERVERGE_CA_FILE": str(self.directory / "site.pem"),
        }
        process = subprocess.run(
            [*self.hosts_override_prefix(address), BIN_DIR / "hyperverge", *command.split()],
            env=environment | variables,
            capture_output=True,
            text=True,
            check=False,
            timeout=TIMEOUT,
        )
        self.assertEqual(process.returncode, exit_code, (variables, process.stderr))
        return process.stderr

    def test_proxy_is_used_when_direct_connection_fails(self) -> None:
        plain_http = {"HYPERVERGE_URL": f"http://{DOMAIN}"}
        for variables in (
            {"HTTPS_PROXY": self.proxy, "https_proxy": ""},
            {"https_proxy": self.proxy.removeprefix("http://")},
            {"ALL_PROXY": self.proxy, "NO_PROXY": "other.test,"},
            {"http_proxy": self.proxy} | plain_http,
        ):
            self.assertEqual(self.run_cli(variables), "")

        # A socket that never responds acts like a firewall that drops packets.
        with socket.create_server(("127.0.0.2", 443)):
            command = f"monitors create shop --set target=http://{self.target}/"
            self.run_cli({"HTTPS_PROXY": self.proxy}, command, "127.0.0.2")
        self.assertEqual([monitor["name"] for monitor in self.api.items("monitors")], ["shop"])

        wrong_password = {"ALL_PROXY": self.proxy.replace("secret", "outdated")}
        for variables in (wrong_password, wrong_password | plain_http):
            error = self.run_cli(variables, exit_code=UNREACHABLE_EXIT_CODE)
            self.assertIn("proxy in ALL_PROXY", error)
            self.assertNotIn("outdated", error)

    def test_direct_connections_and_excluded_hosts_ignore_the_proxy(self) -> None:
        for proxy in (self.proxy, "http://127.0.0.1:9", "socks5://127.0.0.1:9", "not a URL"):
            self.assertEqual(self.run_cli({"HTTPS_PROXY": proxy}, address=self.host), "")
        for variables in (
            {"NO_PROXY": "other.test, .Example.test"},
            {"no_proxy": "*"},
            {"HYPERVERGE_URL": "https://127.0.0.1:9"},
        ):
            self.run_cli({"HTTPS_PROXY": self.proxy} | variables, exit_code=UNREACHABLE_EXIT_CODE)
        self.assertNotIn("HTTP/1.1", self.proxy_log.read_text())

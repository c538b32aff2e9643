"""Tests for the self-signed certificate, and for plain HTTP from another host."""

import hashlib
import json
import os
import pty
import ssl
import subprocess
from http.client import HTTPConnection, HTTPResponse

import pytest

from harness.addresses import split_address
from harness.api import OWNER_CREDENTIALS
from harness.programs import clean_environment

from .case import BIN_DIR, TIMEOUT, FleetCase
from .certificates import create_certificate

LAPTOP = "192.0.2.2"


class Pinning(FleetCase):
    def cli(self, *arguments: str, answer: str = "", **variables: str) -> tuple[int, str]:
        """Runs the CLI, in a terminal if there is an `answer` to type."""
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, f"{answer}\n".encode())
        variables |= {
            "XDG_CONFIG_HOME": str(self.directory),
            "HYPERVERGE_PASSWORD": OWNER_CREDENTIALS["password"],
        }
        result = subprocess.run(
            [BIN_DIR / "hyperverge", *arguments],
            stdin=terminal if answer else subprocess.DEVNULL,
            env=clean_environment() | variables,
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        return result.returncode, result.stderr

    def test_cli_asks_once_and_keeps_working_with_a_real_certificate(self) -> None:
        self.start_control_plane()
        fingerprint = self.control_plane.call("fingerprint").stdout.strip()
        served = ssl.get_server_certificate(split_address(self.installation.address))
        digest = hashlib.sha256(ssl.PEM_cert_to_DER_cert(served)).digest()
        self.assertEqual(fingerprint, digest.hex(":").upper())

        url = f"https://{self.installation.address}"
        login = ("login", url, "--email", OWNER_CREDENTIALS["email"])
        for answer, expected in (("", 1), ("n", 1), ("y", 0)):
            code, output = self.cli(*login, answer=answer)
            self.assertEqual((code, fingerprint in output), (expected, True), output)
        self.assertEqual(self.cli(*login), (0, ""))

        create_certificate(self.directory, "real")
        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.configure(
                {
                    "server.tls_cert": str(self.directory / "real.pem"),
                    "server.tls_key": str(self.directory / "real.key"),
                }
            )
        self.assertNotEqual(
            ssl.get_server_certificate(split_address(self.installation.address)), served
        )
        self.assertEqual(self.cli("whoami"), (0, ""))

        script = {"HYPERVERGE_URL": url, "HYPERVERGE_TOKEN": self.api.token}
        self.assertEqual(self.cli("whoami", HYPERVERGE_FINGERPRINT=fingerprint, **script)[0], 0)
        self.assertEqual(self.cli("whoami", "--fingerprint", "00" * 32, **script)[0], 6)


@pytest.mark.namespace
class PlainHttp(FleetCase):
    host = "192.0.2.1"

    def setUp(self) -> None:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        for address in (self.host, LAPTOP):
            subprocess.run(["ip", "address", "add", address, "dev", "lo"], check=True)
        super().setUp()

    def request(self, path: str, body: str | None = None, **headers: str) -> HTTPResponse:
        connection = HTTPConnection(
            self.installation.address, timeout=TIMEOUT, source_address=(LAPTOP, 0)
        )
        self.addCleanup(connection.close)
        connection.request("POST" if body else "GET", path, body, headers)
        return connection.getresponse()

    def test_other_hosts_can_use_only_anonymous_routes(self) -> None:
        self.start_control_plane()
        address = self.installation.address
        job = self.api.create("monitors", {"name": "job", "kind": "heartbeat", "target": "job"})
        ping_url = self.api.call("GET", f"monitors/{job}/heartbeat")["url"]
        for name, password in (("open", None), ("locked", "open sesame")):
            page = {"name": name, "title": name, "published": True, "password": password}
            self.api.create("status-pages", page)

        ping_path = ping_url.removeprefix(f"http://{address}")
        for path in (ping_path, "/status/open", "/install/bootstrap-v1.sh", "/ready"):
            self.assertEqual(self.request(path).status, 200, path)
        for path in ("/ui/", "/status/locked", "/acknowledge/token?a"):
            response = self.request(path, accept="text/html")
            self.assertEqual(response.getheader("location"), f"https://{address}{path}")

        token = f"Bearer {self.api.token}"
        for response in (
            self.request("/auth/login", json.dumps(OWNER_CREDENTIALS)),
            self.request("/status/locked", "password=open+sesame"),
            self.request("/metrics", authorization=token),
            self.request("/monitors", authorization=token, forwarded="proto=https"),
        ):
            self.assertEqual(response.status, 403)
            self.assertIn(f"https://{address}", json.load(response)["detail"])
        self.assertEqual(
            self.request("/live").getheader("hyperverge-https-url"), f"https://{address}"
        )

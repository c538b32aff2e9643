"""Tests for who may create the first account without the setup code."""

import json
import subprocess

from harness.api import OWNER_CREDENTIALS

from .case import TIMEOUT, FleetCase


class FirstAccount(FleetCase):
    def test_local_request_from_another_user_needs_the_code(self) -> None:
        self.control_plane.configure({"server.public_url": "https://monitor.example.com"})
        self.control_plane.start_and_wait()
        register = [
            *("curl", "--disable", "--silent", "--noproxy", "*", "--output", "/dev/null"),
            *("--write-out", "%{http_code}", "--json", json.dumps(OWNER_CREDENTIALS)),
            f"http://{self.installation.address}/auth/register",
        ]

        # This is how a request arrives through nginx, if it uses HTTP/1.1 and adds no headers.
        as_proxy = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", *register]
        self.assertEqual(subprocess.check_output(as_proxy, timeout=TIMEOUT), b"403")
        self.assertEqual(subprocess.check_output(register, timeout=TIMEOUT), b"201")

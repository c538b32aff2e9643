"""Tests automatic HTTPS against Pebble, a test certificate authority for the ACME protocol.

The tests listen on ports 80 and 443, so each one runs in an empty network namespace.
"""

import json
import os
import signal
import socket
import ssl
import subprocess
from base64 import urlsafe_b64encode
from http.client import HTTPConnection, HTTPResponse
from urllib.parse import urlsplit

import pytest
from cryptography import x509

from harness.addresses import is_listening
from harness.clock import wait_for

from .case import TIMEOUT, FleetCase
from .pebble import Pebble
from .proxies import spawn_nginx

DOMAIN = "monitor.example.test"
PAGE_DOMAIN = "status.example.test"
CLOSED_PORT = 9


def renewal_info_id(der: bytes) -> str:
    """Returns the ID under which a CA serves a certificate's renewal information (RFC 9773)."""
    certificate = x509.load_der_x509_certificate(der)
    issuer = certificate.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value
    serial = certificate.serial_number
    parts = (issuer.key_identifier or b"", serial.to_bytes(serial.bit_length() // 8 + 1, "big"))
    return ".".join(urlsafe_b64encode(part).decode().rstrip("=") for part in parts)


@pytest.mark.namespace
class Https(FleetCase):
    def setUp(self) -> None:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        super().setUp()
        self.ca = Pebble(self.installation)
        self.control_plane.configure(self.ca.settings)

    def connect(self, domain: str, port: int = 443) -> ssl.SSLSocket:
        return self.ca.tls_context.wrap_socket(
            socket.create_connection((self.host, port), TIMEOUT), server_hostname=domain
        )

    def fetch_certificate(self, domain: str = DOMAIN) -> bytes | None:
        """Returns the server's certificate, or `None` if a verified TLS connection fails."""
        try:
            with self.connect(domain) as connection:
                return connection.getpeercert(binary_form=True)
        except OSError:
            return None

    def wait_for_certificate(self, domain: str = DOMAIN) -> None:
        wait_for(f"a certificate for {domain}", lambda: bool(self.fetch_certificate(domain)))

    def get(self, url: str) -> HTTPResponse:
        parts = urlsplit(url)
        connection = HTTPConnection(self.host, parts.port or 80)
        self.addCleanup(connection.close)
        if parts.scheme == "https":
            connection.sock = self.connect(str(parts.hostname), parts.port or 443)
        connection.request("GET", parts.path, headers={"host": parts.netloc, "accept": "text/html"})
        return connection.getresponse()

    def add_page(self, name: str, domain: str) -> None:
        self.api.create(
            "status-pages", {"name": name, "title": name, "host": domain, "published": True}
        )

    def start_nginx(self, address: str, directives: str) -> None:
        server = f"""server {{
            listen {address} ssl;
            ssl_certificate {self.ca.certificate}; ssl_certificate_key {self.ca.key};
            {directives}
        }}"""
        spawn_nginx(self.installation, "nginx", server)
        wait_for("nginx", lambda: is_listening(address))

    def assert_old_links_open_with_hsts(self, port: int | None) -> None:
        """Asserts that old `http://` links still work in a browser that has seen the HSTS header.

        The browser changes the link to `https://` but keeps the port. That port must also serve
        HTTPS.
        """
        for url in (f"https://{DOMAIN}:{port}/status/storefront", f"https://{PAGE_DOMAIN}:{port}/"):
            response = self.get(url)
            self.assertIn(b"storefront", response.read(), url)
            self.assertNotIn("includeSubDomains", response.headers["strict-transport-security"])
        console = self.get(f"https://{DOMAIN}:{port}/ui/")
        self.assertEqual(console.getheader("location"), f"https://{DOMAIN}/ui/")

    def test_certificate_is_issued_behind_a_cdn_that_only_forwards_https(self) -> None:
        cdn = f"""
            listen {self.host}:8080;
            if ($scheme = http) {{ return 301 https://$host:8443$request_uri; }}
            location / {{ proxy_pass https://{self.host}; proxy_set_header Host $host; }}"""
        self.start_nginx(f"{self.host}:8443", cdn)
        self.ca.start(tls_port=8443, http_port=8080)
        self.start_control_plane({"acme.domain": DOMAIN})
        self.wait_for_certificate()

    def test_certificate_is_replaced_early_if_the_ca_suggests_it(self) -> None:
        # This version of Pebble doesn't suggest renewal times. The test writes the suggestions to
        # files instead, and nginx serves them.
        self.ca.start()
        address = f"{self.host}:8443"
        directory = self.ca.directory() | {"renewalInfo": f"https://{address}/"}
        (self.directory / "dir").write_text(json.dumps(directory))
        self.start_nginx(address, f"root {self.directory};")
        self.start_control_plane(
            {"acme.domain": DOMAIN, "acme.directory_url": f"https://{address}/dir"}
        )
        self.wait_for_certificate()
        revoked = self.fetch_certificate()
        assert revoked

        with self.installation.control_plane_stopped(kill=False):
            window = {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}
            info_file = self.directory / renewal_info_id(revoked)
            info_file.write_text(json.dumps({"suggestedWindow": window}))
        wait_for("a replacement", lambda: self.fetch_certificate() not in (None, revoked))

    def test_damaged_account_and_certificate_are_reported_and_replaced(self) -> None:
        self.ca.start()
        self.start_control_plane({"acme.domain": DOMAIN})
        self.wait_for_certificate()
        warning = "ignoring an unreadable ACME file"
        self.assertNotIn(warning, self.control_plane.log.read_text())

        with self.installation.control_plane_stopped(kill=False):
            (account,) = (self.directory / "acme").glob("account-*.json")
            (certificate,) = (self.directory / "acme").glob("*.pem")
            for path in (account, certificate):
                path.write_text('"private text"')
        self.wait_for_certificate()

        log = self.control_plane.log.read_text()
        for path in (account, certificate):
            self.assertRegex(log, f"{warning}.*{path.name}|{path.name}.*{warning}")
        self.assertNotIn("private text", log + account.read_text())

    def test_enabling_https_keeps_clients_working_and_restart_reuses_certificate(self) -> None:
        self.ca.start(http_port=CLOSED_PORT)
        self.start_control_plane()
        self.installation.connect_agent("here", {"link.transport": "websocket"})
        monitor_id = self.create_monitor("shop")
        heartbeat_id = self.api.create(
            "monitors", {"name": "job", "kind": "heartbeat", "target": "job"}
        )
        old_ping_url = self.api.call("GET", f"monitors/{heartbeat_id}/heartbeat")["url"]
        self.add_page("unlisted", "unlisted.example.test")

        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.configure(
                {"acme.domain": DOMAIN, "server.page_hosts": [PAGE_DOMAIN]}
            )
        self.wait_for_certificate()

        path = urlsplit(old_ping_url).path
        self.assertEqual(
            self.api.call("GET", f"monitors/{heartbeat_id}/heartbeat")["url"],
            f"https://{DOMAIN}{path}",
        )
        for url in (old_ping_url, f"https://{DOMAIN}{path}", f"http://{DOMAIN}{path}"):
            self.assertEqual(self.get(url).status, 200, url)
        for url in (f"http://{DOMAIN}/ui/", f"http://old-name:{urlsplit(old_ping_url).port}/ui/"):
            self.assertEqual(self.get(url).getheader("location"), f"https://{DOMAIN}/ui/")
        self.assertEqual(self.get(f"https://{DOMAIN}/metrics").status, 401)

        certificate = self.fetch_certificate()
        with self.installation.control_plane_stopped(kill=True):
            pass
        self.assertEqual(self.fetch_certificate(), certificate)

        self.add_page("storefront", PAGE_DOMAIN)
        self.wait_for_certificate(PAGE_DOMAIN)
        wait_for("the page", lambda: b"storefront" in self.get(f"https://{PAGE_DOMAIN}/").read())
        self.assert_old_links_open_with_hsts(urlsplit(old_ping_url).port)
        self.wait_for_new_result(monitor_id, 20, "results after the switch")
        self.assertEqual(self.ca.order_count(), 2)

    @pytest.mark.slow
    def test_certificate_is_renewed_and_failed_renewal_alerts(self) -> None:
        self.ca.start(lifetime=12)
        self.start_control_plane({"acme.domain": DOMAIN})
        certificates: set[bytes | None] = set()

        def is_renewed() -> bool:
            certificates.add(self.fetch_certificate())
            return len(certificates - {None}) > 1

        wait_for("a renewal", is_renewed)
        self.ca.stop()
        self.wait_for_notification(f"failed to renew the HTTPS certificate for {DOMAIN}")
        self.assertEqual(self.api.metric("hyperverge_acme_domains_failing"), 1)

        self.ca.start()
        self.wait_for_notification("is valid until")
        self.assertIsNotNone(self.fetch_certificate())

    def test_unreachable_ca_leaves_http_working_and_port_80_is_enough(self) -> None:
        self.start_control_plane()
        heartbeat_id = self.api.create(
            "monitors", {"name": "job", "kind": "heartbeat", "target": "job"}
        )
        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.configure({"acme.domain": DOMAIN})
        self.wait_for_notification("the CA is unreachable")
        self.assertIn(
            f"http://{self.installation.address}/",
            self.api.call("GET", f"monitors/{heartbeat_id}/heartbeat")["url"],
        )

        self.ca.start(tls_port=CLOSED_PORT)
        os.kill(self.control_plane.pid, signal.SIGHUP)
        self.wait_for_certificate()
        self.assertIn("could not validate the domain", self.control_plane.log.read_text())
        self.wait_for_notification("is valid until")

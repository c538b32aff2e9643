"""Automatic HTTPS on the default ports, against Pebble in an empty network namespace."""

import os
import signal
import socket
import ssl
import subprocess
from http.client import HTTPConnection, HTTPResponse
from urllib.parse import urlsplit

import pytest

from harness.clock import wait_for

from .case import TIMEOUT, FleetCase
from .pebble import Pebble

DOMAIN = "monitor.example.test"
PAGE_DOMAIN = "status.example.test"
CLOSED_PORT = 9


@pytest.mark.namespace
class Https(FleetCase):
    def setUp(self) -> None:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        super().setUp()
        self.ca = Pebble(self.installation)
        self.control_plane.configure(self.ca.settings)

    def connect(self, domain: str) -> ssl.SSLSocket:
        return self.ca.tls_context.wrap_socket(
            socket.create_connection((self.host, 443), TIMEOUT), server_hostname=domain
        )

    def certificate(self, domain: str = DOMAIN) -> bytes | None:
        """Returns the served certificate, if it is valid for the domain."""
        try:
            with self.connect(domain) as connection:
                return connection.getpeercert(binary_form=True)
        except OSError:
            return None

    def wait_for_certificate(self, domain: str = DOMAIN) -> None:
        wait_for(f"a certificate for {domain}", lambda: bool(self.certificate(domain)))

    def get(self, url: str) -> HTTPResponse:
        parts = urlsplit(url)
        connection = HTTPConnection(self.host, parts.port or 80)
        self.addCleanup(connection.close)
        if parts.scheme == "https":
            connection.sock = self.connect(parts.netloc)
        connection.request("GET", parts.path, headers={"host": parts.netloc, "accept": "text/html"})
        return connection.getresponse()

    def add_page(self, name: str, domain: str) -> None:
        self.api.create(
            "status-pages", {"name": name, "title": name, "host": domain, "published": True}
        )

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
        self.assertEqual(self.get(f"https://{DOMAIN}/metrics").status, 404)

        certificate = self.certificate()
        with self.installation.control_plane_stopped(kill=True):
            pass
        self.assertEqual(self.certificate(), certificate)

        self.add_page("storefront", PAGE_DOMAIN)
        self.wait_for_certificate(PAGE_DOMAIN)
        wait_for("the page", lambda: b"storefront" in self.get(f"https://{PAGE_DOMAIN}/").read())
        self.wait_for_new_result(monitor_id, 20, "results after the switch")
        self.assertEqual(self.ca.order_count(), 2)

    @pytest.mark.slow
    def test_certificate_is_renewed_and_failed_renewal_alerts(self) -> None:
        self.ca.start(lifetime=12)
        self.start_control_plane({"acme.domain": DOMAIN})
        certificates: set[bytes | None] = set()

        def is_renewed() -> bool:
            certificates.add(self.certificate())
            return len(certificates - {None}) > 1

        wait_for("a renewal", is_renewed)
        self.ca.stop()
        self.wait_for_notification(f"failed to renew the HTTPS certificate for {DOMAIN}")
        self.assertEqual(self.api.metric("hyperverge_acme_domains_failing"), 1)

        self.ca.start()
        self.wait_for_notification("is valid until")
        self.assertIsNotNone(self.certificate())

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

"""Runs Pebble, the ACME certificate authority that Let's Encrypt provides for tests.

Pebble uses fixed ports, so it needs an empty network namespace.
"""

import json
import ssl
from contextlib import closing
from http.client import HTTPSConnection

from harness.addresses import is_listening
from harness.clock import wait_for
from harness.installation import Installation

from .certificates import create_certificate

ACME_ADDRESS = "127.0.0.1:14000"
MANAGEMENT_ADDRESS = "127.0.0.1:15000"
DNS_ADDRESS = "127.0.0.1:8053"
SECONDS_PER_DAY = 86_400


class Pebble:
    """Runs Pebble with a DNS server that resolves every domain to 127.0.0.1.

    A restart forgets all accounts, and changes the root certificate.
    """

    def __init__(self, installation: Installation) -> None:
        self.installation = installation
        self.certificate = str(installation.directory / "pebble.pem")
        self.key = str(installation.directory / "pebble.key")
        self.settings = {
            "acme.directory_url": f"https://{ACME_ADDRESS}/dir",
            "tls.ca_file": self.certificate,
        }
        self.tls_context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)

        create_certificate(installation.directory, "pebble", alt_name="IP:127.0.0.1")
        self.tls_context.load_verify_locations(self.certificate)
        installation.spawn(
            [
                "pebble-challtestsrv",
                f"-dns01={DNS_ADDRESS}",
                "-defaultIPv6=",
                "-http01=",
                "-https01=",
                "-tlsalpn01=",
            ],
            "dns.log",
        )
        wait_for("the DNS server", lambda: is_listening(DNS_ADDRESS))

    def start(
        self, lifetime: int = 90 * SECONDS_PER_DAY, tls_port: int = 443, http_port: int = 80
    ) -> None:
        """Starts Pebble. To validate a domain, Pebble connects to `tls_port` or `http_port`."""
        config = {
            "listenAddress": ACME_ADDRESS,
            "managementListenAddress": MANAGEMENT_ADDRESS,
            "certificate": self.certificate,
            "privateKey": self.key,
            "httpPort": http_port,
            "tlsPort": tls_port,
            "certificateValidityPeriod": lifetime,
        }
        path = self.installation.directory / "pebble.json"
        path.write_text(json.dumps({"pebble": config}))

        deterministic_env = ["env", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"]
        self.process = self.installation.spawn(
            [*deterministic_env, "pebble", "-strict", "-config", path, "-dnsserver", DNS_ADDRESS],
            "pebble.log",
        )
        wait_for("Pebble", lambda: is_listening(ACME_ADDRESS) and is_listening(MANAGEMENT_ADDRESS))

        with closing(HTTPSConnection(MANAGEMENT_ADDRESS, context=self.tls_context)) as connection:
            connection.request("GET", "/roots/0")
            self.tls_context.load_verify_locations(cadata=connection.getresponse().read().decode())

    def directory(self) -> dict[str, object]:
        with closing(HTTPSConnection(ACME_ADDRESS, context=self.tls_context)) as connection:
            connection.request("GET", "/dir", headers={"user-agent": "tests"})
            return dict(json.load(connection.getresponse()))

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def order_count(self) -> int:
        return (self.installation.directory / "pebble.log").read_text().count("Added order")

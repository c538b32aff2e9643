"""Pebble, the test CA of Let's Encrypt. It uses fixed ports, so it needs an empty network namespace."""

import json
import ssl
import subprocess
from contextlib import closing
from http.client import HTTPSConnection

from harness.addresses import listens
from harness.clock import wait_for
from harness.installation import Installation

from .case import DEADLINE

ACME, MANAGEMENT, DNS = "127.0.0.1:14000", "127.0.0.1:15000", "127.0.0.1:8053"
DAY = 86_400


class Pebble:
    """Resolves every domain to 127.0.0.1. A restart forgets all accounts, and changes the root certificate."""

    def __init__(self, site: Installation) -> None:
        self.site = site
        self.certificate, self.key = (
            str(site.folder / "pebble.pem"),
            str(site.folder / "pebble.key"),
        )
        self.settings = {
            "acme.directory_url": f"https://{ACME}/dir",
            "tls.ca_file": self.certificate,
        }
        self.trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)

        request = [
            "openssl",
            "req",
            "-x509",
            "-nodes",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-subj",
            "/CN=pebble",
        ]
        extensions = [
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-addext",
            "basicConstraints=CA:FALSE",
        ]
        subprocess.run(
            [*request, *extensions, "-out", self.certificate, "-keyout", self.key],
            check=True,
            capture_output=True,
        )
        self.trust.load_verify_locations(self.certificate)
        site.spawn(
            [
                "pebble-challtestsrv",
                f"-dns01={DNS}",
                "-defaultIPv6=",
                "-http01=",
                "-https01=",
                "-tlsalpn01=",
            ],
            "dns.log",
        )
        wait_for("the DNS server", lambda: listens(DNS), DEADLINE)

    def start(self, lifetime: int = 90 * DAY, tls_port: int = 443, http_port: int = 80) -> None:
        """The ports are where Pebble validates challenges."""
        config = {
            "listenAddress": ACME,
            "managementListenAddress": MANAGEMENT,
            "certificate": self.certificate,
            "privateKey": self.key,
            "httpPort": http_port,
            "tlsPort": tls_port,
            "certificateValidityPeriod": lifetime,
        }
        path = self.site.folder / "pebble.json"
        path.write_text(json.dumps({"pebble": config}))
        deterministic = ["env", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"]
        self.process = self.site.spawn(
            [*deterministic, "pebble", "-strict", "-config", path, "-dnsserver", DNS], "pebble.log"
        )
        wait_for("Pebble", lambda: listens(ACME) and listens(MANAGEMENT), DEADLINE)

        with closing(HTTPSConnection(MANAGEMENT, context=self.trust)) as connection:
            connection.request("GET", "/roots/0")
            self.trust.load_verify_locations(cadata=connection.getresponse().read().decode())

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def order_count(self) -> int:
        return (self.site.folder / "pebble.log").read_text().count("Added order")

"""Tests how the console's lists show partial failures, warnings and DNS records."""

import time
from contextlib import ExitStack

from harness.addresses import free_address

from .browser import Browser
from .case import IS_CAMPAIGN, FleetCase
from .edge import DOMAIN, CertificateAuthority, ClientProfile, EdgeServer

# The console has room for at most six region columns next to the uptime column.
REGIONS = ("ap-south", "eu-west", "eu-north", "sa-east", "us-east", "us-west")[
    : 6 if IS_CAMPAIGN else 2
]
DNS_RECORD = "192.0.2.7"
# The console groups incidents on the same host into one row. A second host gives a separate row.
SECOND_HOST = "127.0.0.2"


class Lists(FleetCase):
    async def handle_request(self, headers, _body):
        monitor, region, _ = headers["x-hyperverge-check"].split("/")
        return 503 if (monitor, region) == ("partly", REGIONS[0]) else 200

    def create_monitor(self, name, **fields):
        """Creates a monitor with a long timeout.

        The browser's CPU load can slow down healthy checks.
        """
        return super().create_monitor(name, interval="4s", timeout="4s", **fields)

    def test_cells_and_badges_show_failure_details(self):
        # The SMTP server is unreachable, so the console shows invitation links directly.
        self.start_control_plane({"mail.smtp_url": f"smtp://{free_address(self.host)}"})
        browser = Browser(self, "lists.mjs")
        ca = CertificateAuthority(self.directory)
        edge_server = EdgeServer(self.enterContext(ExitStack()), SECOND_HOST, dns_port=0)
        edge_server.clients[self.host] = ClientProfile(DNS_RECORD, ca.issue("soon", 5))
        for region in REGIONS:
            self.installation.connect_agent(region, {"tls.ca_file": str(ca.certificate_path)})

        started_at = time.time()
        self.create_monitor("partly", labels={"team": "shop"})
        tls_fields = {
            "kind": "tls",
            "target": f"{SECOND_HOST}:{edge_server.port}",
            "tls": {"server_name": f"www.{DOMAIN}"},
        }
        self.create_monitor("expiring", **tls_fields, warn={"certificate_days": 14})
        self.create_monitor(
            "records",
            kind="dns",
            target=DOMAIN,
            dns={"server": f"{SECOND_HOST}:{edge_server.dns_socket.getsockname()[1]}"},
        )
        self.create_monitor("quiet", title="Shop (EU) <b>Home</b>")
        browser.expect(
            {"failing": REGIONS[0], "record": DNS_RECORD, "begin": int(started_at * 1000)}
        )

"""What the console's lists say about monitors that are not simply up or down."""

import time
from contextlib import ExitStack

from harness.addresses import free_address

from .browser import Browser
from .case import IS_CAMPAIGN, FleetCase
from .edge import DOMAIN, Authority, Edge, Treatment

# Six columns are the most that fit beside the uptime.
REGIONS = ("ap-south", "eu-west", "eu-north", "sa-east", "us-east", "us-west")[
    : 6 if IS_CAMPAIGN else 2
]
RECORD = "192.0.2.7"
# Incidents on one host are grouped, and the test expects a row for each.
EDGE_HOST = "127.0.0.2"


class Lists(FleetCase):
    async def answer(self, headers, _body):
        monitor, region, _ = headers["x-hyperverge-check"].split("/")
        return 503 if (monitor, region) == ("partly", REGIONS[0]) else 200

    def monitor(self, name, **more):
        """Beside a busy browser, a healthy check can take more than a second."""
        return super().monitor(name, interval="4s", timeout="4s", **more)

    def test_cells_and_badges_name_the_trouble(self):
        # No mail server listens, so an invitation shows its link at once.
        self.open({"mail.smtp_url": f"smtp://{free_address(self.host)}"})
        browser = Browser(self, "lists.mjs")
        authority, edge = (
            Authority(self.folder),
            Edge(self.enterContext(ExitStack()), EDGE_HOST, dns_port=0),
        )
        edge.clients[self.host] = Treatment(RECORD, authority.issue("soon", 5))
        for region in REGIONS:
            self.site.connect_agent(region, {"tls.ca_file": str(authority.pem)})
        begin = time.time()
        self.monitor("partly", labels={"team": "shop"})
        secure = {
            "kind": "tls",
            "target": f"{EDGE_HOST}:{edge.port}",
            "tls": {"server_name": f"www.{DOMAIN}"},
        }
        self.monitor("expiring", **secure, warn={"certificate_days": 14})
        self.monitor(
            "records",
            kind="dns",
            target=DOMAIN,
            dns={"server": f"{EDGE_HOST}:{edge.names.getsockname()[1]}"},
        )
        self.monitor("quiet", title="Shop (EU) <b>Home</b>")
        browser.expect({"failing": REGIONS[0], "record": RECORD, "begin": int(begin * 1000)})

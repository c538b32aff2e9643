"""Tests the explanation of lasting differences between regions, over links with real delay."""

import os
import pty
import subprocess
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial

import pytest

from harness.clock import wait_for
from harness.programs import clean_environment

from .browser import Browser
from .case import BIN_DIR, TIMEOUT, FleetCase
from .edge import DOMAIN, CertificateAuthority, resolver_prefix
from .proxies import spawn_nginx
from .routers import HOST, Namespace, add_host_addresses, ip
from .sites import PORTS, Conditions, Site, SiteServer
from .tunnels import connect_delayed_link

AGENT_ADDRESSES = {"paris": "10.8.1.1", "sydney": "10.8.1.2", "virginia": "10.8.1.3"}
# Like a CDN's anycast address, this leads to a different nginx in each region.
EDGE_ADDRESS = "10.8.3.1"
DISTANT = Conditions(round_trip=0.25)
INTERVAL = "4s"


@dataclass(frozen=True)
class Situation:
    """A monitor that is slower in one region. Its name doesn't reveal the cause in a screenshot."""

    name: str
    scheme: str
    region: str
    conditions: Conditions
    causes: list[str]
    is_behind_edge: bool = False
    is_outlier: bool = False


SITUATIONS = [
    Situation("basket", "https", "virginia", Conditions(dns=0.5), ["dns"]),
    Situation("catalogue", "http", "sydney", DISTANT, ["network"]),
    Situation("coupons", "https", "paris", Conditions(transfer=0.8), ["transfer"]),
    Situation("invoices", "http", "virginia", Conditions(wait=0.55), ["wait"]),
    Situation("login", "https", "sydney", Conditions(redirects=3), ["redirects"]),
    Situation("offers", "https", "paris", Conditions(wait=2.06), ["wait"], is_outlier=True),
    Situation("orders", "https", "virginia", Conditions(tls=0.6), ["tls"]),
    Situation("prices", "http", "paris", Conditions(dns=0.5), ["dns"]),
    Situation("profile", "https", "sydney", DISTANT, ["wait"], is_behind_edge=True),
    Situation("ratings", "https", "paris", DISTANT, ["network"]),
    Situation("returns", "http", "sydney", Conditions(transfer=0.8), ["transfer"]),
    Situation("reviews", "http", "virginia", Conditions(redirects=3), ["redirects"]),
    Situation("search", "https", "sydney", Conditions(wait=0.55), ["wait"]),
    Situation("stock", "http", "paris", DISTANT, ["wait"], is_behind_edge=True),
    Situation("stores", "http", "virginia", Conditions(wait=2.06), ["wait"], is_outlier=True),
    Situation("checkout", "https", "sydney", Conditions(0.25, wait=0.55), ["network", "wait"]),
]


def create_site(number, situation):
    address = f"10.8.2.{number}"
    public_address = EDGE_ADDRESS if situation.is_behind_edge else address
    conditions = {AGENT_ADDRESSES[situation.region]: situation.conditions}
    return Site(situation.name, situation.scheme, address, public_address, conditions)


@pytest.mark.campaign
@pytest.mark.namespace
@pytest.mark.exclusive
class RegionGaps(FleetCase):
    host = HOST
    maxDiff = None

    def setUp(self):
        add_host_addresses()
        super().setUp()
        self.start_control_plane()
        stack = self.enterContext(ExitStack())
        authority = CertificateAuthority(self.directory)
        self.sites = [create_site(*entry) for entry in enumerate(SITUATIONS, 1)]
        self.server = SiteServer(stack, self.sites, authority.issue("shop", 90))
        resolver = resolver_prefix(self.directory, HOST)
        settings = {"tls.ca_file": str(authority.certificate_path)}

        for region, address in AGENT_ADDRESSES.items():
            namespace = Namespace(stack)
            connect_delayed_link(namespace, address, partial(self.server.round_trip, address))
            self.start_edge(region, namespace)
            self.installation.connect_agent(region, settings, [*namespace.prefix, *resolver])

        for site in self.sites:
            target = f"{site.scheme}://{site.name}.{DOMAIN}/"
            self.create_monitor(site.name, target=target, interval=INTERVAL, timeout=INTERVAL)

    def start_edge(self, region, namespace):
        """Starts an nginx that opens a new connection to the origin for every request."""
        ip(f"address add {EDGE_ADDRESS}/32 dev lo", prefix=namespace.prefix)
        servers = "".join(
            f"""server {{
                listen {EDGE_ADDRESS}:{PORTS[site.scheme]} {"ssl" if site.scheme == "https" else ""};
                ssl_certificate shop.pem; ssl_certificate_key shop.key;
                location / {{ proxy_pass {site.scheme}://{site.address}; }}
            }}"""
            for site in self.sites
            if site.public_address == EDGE_ADDRESS
        )
        spawn_nginx(self.installation, f"nginx-{region}", servers, namespace.prefix)

    def stats(self):
        return {
            (monitor["monitor"], stats["region"]): stats
            for monitor in self.api.items("region-comparison")
            for stats in monitor["regions"]
        }

    def has_baselines(self):
        count = sum(bool(stats["band"]) for stats in self.stats().values())
        return count == len(SITUATIONS) * len(AGENT_ADDRESSES)

    def differences(self):
        return {
            (monitor["name"], difference["region"], difference["kind"])
            for difference in self.api.items("region-differences")
            for monitor in difference["monitors"]
        }

    def run_compare(self, monitor, stdout):
        login = {
            "HOME": str(self.directory),
            "HYPERVERGE_URL": f"http://{self.installation.address}",
            "HYPERVERGE_TOKEN": self.api.token,
        }
        command = [BIN_DIR / "hyperverge", "regions", "compare", monitor]
        return subprocess.run(command, env=clean_environment() | login, stdout=stdout, check=True)

    def assert_cli_explains_gap(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        self.run_compare("checkout", terminal)
        output = os.read(screen, 65536).decode()
        print(output)
        self.assertRegex(output, r"(?s)network, waiting.*\nsydney [^\n]*░+▒+█+.*\nsydney: ")

        piped = self.run_compare("checkout", subprocess.PIPE).stdout.decode()
        self.assertRegex(piped, r"\AMONITOR .* P99 +CHANGE +LAST SLOWDOWN\n(checkout .*\n){3}\Z")

    def test_each_cause_is_identified_and_only_slow_backends_are_outliers(self):
        wait_for("a baseline for each monitor and region", self.has_baselines, 3 * TIMEOUT)
        gaps = {key: stats["gap"] for key, stats in self.stats().items() if "gap" in stats}
        for (name, region), gap in gaps.items():
            print(f"{name} in {region}: {gap['summary']}")
        self.assertEqual(
            {key: [part["cause"] for part in gap["causes"]] for key, gap in gaps.items()},
            {(situation.name, situation.region): situation.causes for situation in SITUATIONS},
        )

        outliers = {
            (situation.name, situation.region, "outlier")
            for situation in SITUATIONS
            if situation.is_outlier
        }
        wait_for("the outliers", lambda: self.differences() >= outliers)
        self.assertEqual(self.differences(), outliers)

        self.assert_cli_explains_gap()
        expected = [
            {
                "name": case.name,
                "region": case.region,
                "causes": case.causes,
                "isOutlier": case.is_outlier,
            }
            for case in SITUATIONS
        ]
        Browser(self, "region-gaps.mjs").expect({"situations": expected})

        for name, _, _ in outliers:
            self.server.sites_by_name[name].conditions.clear()
        wait_for("no differences after the repair", lambda: not self.differences())
        self.assertEqual(self.api.items("incidents"), [])
        self.assertEqual(self.notifications, [])

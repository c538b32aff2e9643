"""Tests that HyperVerge explains why a monitor is consistently slower in one region."""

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
from .edge import DOMAIN, CertificateAuthority, dns_override_prefix
from .proxies import spawn_nginx
from .routers import HOST, Namespace, add_host_addresses, ip
from .sites import PORT_BY_SCHEME, ClientConditions, Site, SiteServer
from .tunnels import connect_delayed_link

AGENT_ADDRESSES = {"paris": "10.8.1.1", "sydney": "10.8.1.2", "virginia": "10.8.1.3"}
# Simulates a CDN's anycast address. Each region reaches a different nginx at this address.
CDN_ADDRESS = "10.8.3.1"
HIGH_LATENCY_CONDITIONS = ClientConditions(round_trip=0.25)
CHECK_INTERVAL = "4s"


@dataclass(frozen=True)
class SlowRegionCase:
    """A monitor that is slower in one region. HyperVerge must report `causes` as the explanation.

    The monitor names are neutral, so that they don't reveal the cause in a screenshot.
    """

    name: str
    scheme: str
    region: str
    conditions: ClientConditions
    causes: list[str]
    is_behind_cdn: bool = False
    is_outlier: bool = False


SLOW_REGION_CASES = [
    SlowRegionCase("basket", "https", "virginia", ClientConditions(dns=0.5), ["dns"]),
    SlowRegionCase("catalogue", "http", "sydney", HIGH_LATENCY_CONDITIONS, ["network"]),
    SlowRegionCase("coupons", "https", "paris", ClientConditions(transfer=0.8), ["transfer"]),
    SlowRegionCase("invoices", "http", "virginia", ClientConditions(wait=0.55), ["wait"]),
    SlowRegionCase("login", "https", "sydney", ClientConditions(redirects=3), ["redirects"]),
    SlowRegionCase(
        "offers", "https", "paris", ClientConditions(wait=2.06), ["wait"], is_outlier=True
    ),
    SlowRegionCase("orders", "https", "virginia", ClientConditions(tls=0.6), ["tls"]),
    SlowRegionCase("prices", "http", "paris", ClientConditions(dns=0.5), ["dns"]),
    SlowRegionCase(
        "profile", "https", "sydney", HIGH_LATENCY_CONDITIONS, ["wait"], is_behind_cdn=True
    ),
    SlowRegionCase("ratings", "https", "paris", HIGH_LATENCY_CONDITIONS, ["network"]),
    SlowRegionCase("returns", "http", "sydney", ClientConditions(transfer=0.8), ["transfer"]),
    SlowRegionCase("reviews", "http", "virginia", ClientConditions(redirects=3), ["redirects"]),
    SlowRegionCase("search", "https", "sydney", ClientConditions(wait=0.55), ["wait"]),
    SlowRegionCase("stock", "http", "paris", HIGH_LATENCY_CONDITIONS, ["wait"], is_behind_cdn=True),
    SlowRegionCase(
        "stores", "http", "virginia", ClientConditions(wait=2.06), ["wait"], is_outlier=True
    ),
    SlowRegionCase(
        "checkout", "https", "sydney", ClientConditions(0.25, wait=0.55), ["network", "wait"]
    ),
]


def create_site(number, situation):
    address = f"10.8.2.{number}"
    public_address = CDN_ADDRESS if situation.is_behind_cdn else address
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
        self.sites = [create_site(*entry) for entry in enumerate(SLOW_REGION_CASES, 1)]
        self.server = SiteServer(stack, self.sites, authority.issue("shop", 90))
        resolver = dns_override_prefix(self.directory, HOST)
        settings = {"tls.ca_file": str(authority.certificate_path)}

        for region, address in AGENT_ADDRESSES.items():
            namespace = Namespace(stack)
            connect_delayed_link(namespace, address, partial(self.server.round_trip, address))
            self.start_cdn_proxy(region, namespace)
            self.installation.connect_agent(region, settings, [*namespace.prefix, *resolver])

        for site in self.sites:
            target = f"{site.scheme}://{site.name}.{DOMAIN}/"
            self.create_monitor(
                site.name, target=target, interval=CHECK_INTERVAL, timeout=CHECK_INTERVAL
            )

    def start_cdn_proxy(self, region, namespace):
        """Starts an nginx that opens a new connection to the origin for every request."""
        ip(f"address add {CDN_ADDRESS}/32 dev lo", prefix=namespace.prefix)
        servers = "".join(
            f"""server {{
                listen {CDN_ADDRESS}:{PORT_BY_SCHEME[site.scheme]} {"ssl" if site.scheme == "https" else ""};
                ssl_certificate shop.pem; ssl_certificate_key shop.key;
                location / {{ proxy_pass {site.scheme}://{site.address}; }}
            }}"""
            for site in self.sites
            if site.public_address == CDN_ADDRESS
        )
        spawn_nginx(self.installation, f"nginx-{region}", servers, namespace.prefix)

    def stats_by_monitor_and_region(self):
        return {
            (monitor["monitor"], stats["region"]): stats
            for monitor in self.api.items("region-comparison")
            for stats in monitor["regions"]
        }

    def has_baselines(self):
        count = sum(bool(stats["band"]) for stats in self.stats_by_monitor_and_region().values())
        return count == len(SLOW_REGION_CASES) * len(AGENT_ADDRESSES)

    def list_region_differences(self):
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

    def assert_cli_explains_latency_difference(self):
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
        gaps = {
            key: stats["gap"]
            for key, stats in self.stats_by_monitor_and_region().items()
            if "gap" in stats
        }
        for (name, region), gap in gaps.items():
            print(f"{name} in {region}: {gap['summary']}")
        self.assertEqual(
            {key: [part["cause"] for part in gap["causes"]] for key, gap in gaps.items()},
            {
                (situation.name, situation.region): situation.causes
                for situation in SLOW_REGION_CASES
            },
        )

        outliers = {
            (situation.name, situation.region, "outlier")
            for situation in SLOW_REGION_CASES
            if situation.is_outlier
        }
        wait_for("the outliers", lambda: self.list_region_differences() >= outliers)
        self.assertEqual(self.list_region_differences(), outliers)

        self.assert_cli_explains_latency_difference()
        expected = [
            {
                "name": case.name,
                "region": case.region,
                "causes": case.causes,
                "isOutlier": case.is_outlier,
            }
            for case in SLOW_REGION_CASES
        ]
        Browser(self, "region-gaps.mjs").expect({"situations": expected})

        for name, _, _ in outliers:
            self.server.sites_by_name[name].conditions.clear()
        wait_for("no differences after the repair", lambda: not self.list_region_differences())
        self.assertEqual(self.api.items("incidents"), [])
        self.assertEqual(self.notifications, [])

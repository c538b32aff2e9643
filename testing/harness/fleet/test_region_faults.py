"""Tests how the console describes failures that affect one region."""

import time
from contextlib import ExitStack
from subprocess import check_output

import pytest

from harness.clock import wait_for

from .browser import Browser
from .case import IS_CAMPAIGN, TIMEOUT, FleetCase
from .edge import DOMAIN, CertificateAuthority, ClientProfile, EdgeServer, dns_override_prefix
from .routers import HOST, RouterChain, add_host_addresses, ip

FAULTY_REGION = "ap-south"
REGIONS = (FAULTY_REGION, "eu-west", "us-east")
MONITORS = ("cart", "checkout", "login", "search", "stock")
# No server listens on this address, so connections to it are refused.
WRONG_ADDRESS = "10.8.0.66"
CHECK_INTERVAL_SECONDS = 4 if IS_CAMPAIGN else 2
FAULT_DELAY_SECONDS = 2.5 if IS_CAMPAIGN else 1.2
# Matches the injected delay as the console displays it. A busy machine may add up to 0.2 s.
FAULT_DELAY_PATTERN = r"2\.[5-7] s" if IS_CAMPAIGN else r"1\.[2-4] s"
# The target's normal response time. A check counts as slow at twice this time. A smaller value
# would let jitter on a busy machine look like a slowdown.
BASELINE_DELAY_SECONDS = 0.3
OTHER_REGIONS_NORMAL_PATTERN = rf"affecting {len(MONITORS)} monitors\. Other regions are normal"


@pytest.mark.namespace
@pytest.mark.exclusive
class RegionFaults(FleetCase):
    """Runs each agent behind its own simulated routers. All agents use a test DNS server."""

    host = HOST

    def setUp(self):
        add_host_addresses()
        super().setUp()
        self.start_control_plane()
        stack = self.enterContext(ExitStack())
        self.authority = CertificateAuthority(self.directory)
        self.edge = EdgeServer(stack, HOST)
        certificate = self.authority.issue("new", 90)
        resolver = dns_override_prefix(self.directory, HOST)
        self.chains = {}
        self.profiles = {}

        for number, region in enumerate(REGIONS, 1):
            self.chains[region] = RouterChain(stack, number)
            self.profiles[region] = self.edge.clients[f"10.{100 + number}.0.2"] = ClientProfile(
                HOST, certificate, response_delay=BASELINE_DELAY_SECONDS
            )
            self.installation.connect_agent(
                region,
                {"tls.ca_file": str(self.authority.certificate_path)},
                [*self.chains[region].agent.prefix, *resolver],
            )

        self.faulty_profile = self.profiles[FAULTY_REGION]
        # Wait until the host's IP addresses are fully configured before starting Chromium. Chromium
        # aborts its requests whenever the host gains an address.
        wait_for(
            "the host's addresses", lambda: not check_output(["ip", "address", "show", "tentative"])
        )

        self.browser = Browser(self, "region-faults.mjs")
        # Let the browser start before creating monitors. Its CPU load would slow down the first
        # checks, and so inflate the latency baselines.
        self.browser.wait_until_ready()
        for name in MONITORS:
            self.create_monitor(
                name,
                target=f"https://{name}.{DOMAIN}:{self.edge.port}/",
                interval=f"{CHECK_INTERVAL_SECONDS}s",
                timeout=f"{CHECK_INTERVAL_SECONDS}s",
            )
        wait_for("a baseline for each monitor and region", self.has_baselines, 2 * TIMEOUT)

    def has_baselines(self):
        regions = [
            region
            for monitor in self.api.items("region-comparison")
            for region in monitor["regions"]
        ]
        limits = [region["band"]["limit"] for region in regions if region["band"]]
        self.assertLess(
            max(limits, default=0),
            FAULT_DELAY_SECONDS * 1000,
            "the machine is so busy that the fault would stay below the slowdown threshold",
        )
        return len(limits) == len(MONITORS) * len(REGIONS)

    def expect_on_dashboard(self, sentence, region=FAULTY_REGION, clicks=(), details=()):
        """Verifies how the console reports a failure that has just started.

        The dashboard must match `sentence`. The browser then follows the links in `clicks`. The
        final page must match each pattern in `details`.
        """
        now = time.time()
        start = {
            "earliest": (now - CHECK_INTERVAL_SECONDS - 1) * 1000,
            "latest": (now + CHECK_INTERVAL_SECONDS + 1) * 1000,
        }
        name = self._testMethodName.removeprefix("test_").replace("_", "-")
        self.browser.expect(
            {
                "name": name,
                "region": region,
                "start": start,
                "sentence": sentence,
                "clicks": clicks,
                "then": details,
            }
        )

    def test_slow_tls(self):
        self.faulty_profile.tls_delay = FAULT_DELAY_SECONDS
        self.expect_on_dashboard(
            rf"TLS handshake time is {FAULT_DELAY_PATTERN} \(normally [\d.]+ ms\) since .*, "
            rf"{OTHER_REGIONS_NORMAL_PATTERN}"
        )

    @pytest.mark.campaign
    def test_slow_dns(self):
        self.faulty_profile.dns_delay = FAULT_DELAY_SECONDS
        self.expect_on_dashboard(
            rf"DNS lookup time is {FAULT_DELAY_PATTERN} \(normally [\d.]+ ms\) since .*, "
            rf"{OTHER_REGIONS_NORMAL_PATTERN}"
        )

    @pytest.mark.campaign
    def test_slow_target_everywhere(self):
        for profile in self.profiles.values():
            profile.response_delay = FAULT_DELAY_SECONDS
        self.expect_on_dashboard(
            rf"Time to first byte is {FAULT_DELAY_PATTERN} \(normally .*, "
            rf"affecting {len(MONITORS)} monitors",
            "All regions",
        )

    @pytest.mark.campaign
    def test_wrong_address(self):
        ip(f"address add {WRONG_ADDRESS}/32 dev lo")
        self.faulty_profile.address = WRONG_ADDRESS
        self.expect_on_dashboard(
            rf"refused.*affecting {len(MONITORS)} monitors",
            clicks=["cart"],
            details=[f"{WRONG_ADDRESS}\\S* differs"],
        )

    @pytest.mark.campaign
    def test_old_certificate(self):
        self.faulty_profile.certificate = self.authority.issue("old", 40)
        self.expect_on_dashboard(
            rf"certificate.*affecting {len(MONITORS)} monitors",
            clicks=["cart"],
            details=[r"expires .*differs.*old, issued by"],
        )

    @pytest.mark.campaign
    def test_router_drops_the_port(self):
        *_, last_responding_router, dropping_router = self.chains[FAULTY_REGION].routers
        dropping_router.drop(self.edge.port)
        self.expect_on_dashboard(
            rf"[Cc]onnect.*affecting {len(MONITORS)} monitors",
            clicks=["cart is failing"],
            details=[f"last.*{last_responding_router.address}"],
        )

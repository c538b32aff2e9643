"""Faults of one region, and what a person reads about them in the console."""

import time
from contextlib import ExitStack
from subprocess import check_output

import pytest

from harness.clock import wait_for

from .browser import Browser
from .case import DEADLINE, IS_CAMPAIGN, FleetCase
from .edge import DOMAIN, Authority, Edge, Treatment
from .routers import HOST, Chain, ip, open_host

FAULTY = "ap-south"
REGIONS = (FAULTY, "eu-west", "us-east")
MONITORS = ("cart", "checkout", "login", "search", "stock")
# Nothing listens here.
WRONG_ADDRESS = "10.8.0.66"
INTERVAL, DELAY = (4, 2.5) if IS_CAMPAIGN else (2, 1.2)
# The delay with up to 0.2 s of a busy machine.
SLOW = r"2\.[5-7] s" if IS_CAMPAIGN else r"1\.[2-4] s"
# A band reaches twice as high, so the jitter of a busy machine stays within it.
USUAL_DELAY = 0.3
AS_USUAL = rf"affecting {len(MONITORS)} monitors\. Other regions are normal"


@pytest.mark.namespace
@pytest.mark.exclusive
class RegionFaults(FleetCase):
    """Each agent is behind routers of its own, and asks the name server of the edge."""

    host = HOST

    def setUp(self):
        open_host()
        super().setUp()
        self.open()
        stack = self.enterContext(ExitStack())
        self.authority, self.edge = Authority(self.folder), Edge(stack, HOST)
        certificate, resolver = self.authority.issue("new", 90), self.folder / "resolv.conf"
        resolver.write_text(f"nameserver {HOST}\n")
        own_resolver = [
            "unshare",
            "--mount",
            "sh",
            "-ec",
            'mount --bind "$0" /etc/resolv.conf; exec "$@"',
            str(resolver),
        ]
        self.chains, self.treatments = {}, {}
        for number, region in enumerate(REGIONS, 1):
            self.chains[region] = Chain(stack, number)
            self.treatments[region] = self.edge.clients[f"10.{100 + number}.0.2"] = Treatment(
                HOST, certificate, answer_delay=USUAL_DELAY
            )
            self.site.connect_agent(
                region,
                {"tls.ca_file": str(self.authority.pem)},
                [*self.chains[region].agent.prefix, *own_resolver],
            )
        self.faulty = self.treatments[FAULTY]
        # Chromium aborts its requests when the host gains an address.
        wait_for(
            "the host's addresses",
            lambda: not check_output(["ip", "address", "show", "tentative"]),
            DEADLINE,
        )
        self.browser = Browser(self, "region-faults.mjs")
        # A starting browser slows the checks down, and the bands would learn that.
        self.browser.wait_until_ready()
        for name in MONITORS:
            self.monitor(
                name,
                target=f"https://{name}.{DOMAIN}:{self.edge.port}/",
                interval=f"{INTERVAL}s",
                timeout=f"{INTERVAL}s",
            )
        wait_for("a band for each monitor and region", self.has_bands, 2 * DEADLINE)

    def has_bands(self):
        figures = [
            one for monitor in self.api.items("region-comparison") for one in monitor["regions"]
        ]
        limits = [one["band"]["limit"] for one in figures if one["band"]]
        self.assertLess(
            max(limits, default=0),
            DELAY * 1000,
            "the machine is so busy that the fault would be within a band",
        )
        return len(limits) == len(MONITORS) * len(REGIONS)

    def expect(self, sentence, region=FAULTY, clicks=(), then=()):
        """The fault began just now. `sentence` is on the start page, and `then` follows after the `clicks`."""
        now = time.time()
        start = {"earliest": (now - INTERVAL - 1) * 1000, "latest": (now + INTERVAL + 1) * 1000}
        name = self._testMethodName.removeprefix("test_").replace("_", "-")
        self.browser.expect(
            {
                "name": name,
                "region": region,
                "start": start,
                "sentence": sentence,
                "clicks": clicks,
                "then": then,
            }
        )

    def test_slow_tls(self):
        self.faulty.tls_delay = DELAY
        self.expect(rf"TLS handshake time is {SLOW} \(normally [\d.]+ ms\) since .*, {AS_USUAL}")

    @pytest.mark.campaign
    def test_slow_dns(self):
        self.faulty.dns_delay = DELAY
        self.expect(rf"DNS lookup time is {SLOW} \(normally [\d.]+ ms\) since .*, {AS_USUAL}")

    @pytest.mark.campaign
    def test_slow_target_everywhere(self):
        for treatment in self.treatments.values():
            treatment.answer_delay = DELAY
        self.expect(
            rf"Time to first byte is {SLOW} \(normally .*, affecting {len(MONITORS)} monitors",
            "All regions",
        )

    @pytest.mark.campaign
    def test_wrong_address(self):
        ip(f"address add {WRONG_ADDRESS}/32 dev lo")
        self.faulty.address = WRONG_ADDRESS
        self.expect(
            rf"refused.*affecting {len(MONITORS)} monitors",
            clicks=["cart"],
            then=[f"{WRONG_ADDRESS}\\S* differs"],
        )

    @pytest.mark.campaign
    def test_old_certificate(self):
        self.faulty.certificate = self.authority.issue("old", 40)
        self.expect(
            rf"certificate.*affecting {len(MONITORS)} monitors",
            clicks=["cart"],
            then=[r"expires .*differs.*old, issued by"],
        )

    @pytest.mark.campaign
    def test_router_drops_the_port(self):
        *_, last_to_answer, dropping = self.chains[FAULTY].routers
        dropping.drop(self.edge.port)
        self.expect(
            rf"[Cc]onnect.*affecting {len(MONITORS)} monitors",
            clicks=["cart is failing"],
            then=[f"last.*{last_to_answer.address}"],
        )

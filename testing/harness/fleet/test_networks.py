"""An agent in a network namespace of its own."""

import os
import subprocess

import pytest

from harness.addresses import free_address
from harness.clock import wait_for

from .case import DEADLINE, FleetCase, within
from .proxies import nginx, tinyproxy

NEAR, AGENT, FAR = "10.8.0.1", "10.8.0.2", "10.9.0.1"


def ip(arguments, prefix=()):
    subprocess.run([*prefix, "ip", *arguments.split()], check=True)


@pytest.mark.namespace
class Networks(FleetCase):
    """The agent reaches NEAR. It has no route to FAR."""

    host = NEAR

    def setUp(self):
        links = subprocess.run(
            ["ip", "-oneline", "link", "show", "up"], capture_output=True, text=True, check=True
        )
        self.assertLessEqual(
            links.stdout.count("\n"), 1, "this must run in an empty network namespace"
        )
        holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        self.addCleanup(holder.communicate)
        namespace = f"/proc/{holder.pid}/ns/net"
        wait_for(
            "a namespace",
            lambda: os.readlink(namespace) != os.readlink("/proc/self/ns/net"),
            DEADLINE,
        )
        self.inside = ["nsenter", f"--net={namespace}"]
        ip(f"link add near type veth peer name agent netns {holder.pid}")
        self.addCleanup(ip, "link delete near")
        for command in (
            f"address add {NEAR}/24 dev near",
            f"address add {FAR}/32 dev near",
            "link set near up",
        ):
            ip(command)
        for command in (f"address add {AGENT}/24 dev agent", "link set agent up", "link set lo up"):
            ip(command, self.inside)
        ip("link set lo up")
        super().setUp()

    def start(self, what, settings=None, environment=()):
        token, agent = (
            self.site.token("here"),
            self.site.new_agent(settings, [*self.inside, "env", *environment]),
        )
        monitor = self.monitor("shop")

        def reports():
            if not hasattr(agent, "id"):
                agent.enrol(token)
                agent.start()
            return self.site.shown(agent)["complete_through"]

        within(f"{what}: enrolled and reporting", reports, 10)
        self.flows(monitor, 10, "the first result")
        return agent, monitor

    @pytest.mark.slow
    def test_blocked_udp_falls_back_and_returns(self):
        self.open()
        ip("rule add ipproto udp blackhole")
        agent, monitor = self.start("UDP is blocked")
        self.assertEqual(agent.status()["transport"], "websocket")
        self.assertRegex(
            agent.call("doctor").stdout, r"warn udp .*\nok +websocket .*\nok +standing"
        )
        ip("rule delete ipproto udp blackhole")
        within("back to QUIC", lambda: agent.status()["transport"] == "quic", 20)
        ip("rule add ipproto udp blackhole", self.inside)
        self.flows(monitor, 20, "UDP is blocked later: results flow")
        self.assert_each_check_is_stored_once(monitor)
        self.assertEqual(self.notifications, [])

    def test_only_a_proxy_and_nginx_lead_to_the_control_plane(self):
        public = free_address(FAR)
        self.open({"server.public_url": f"https://{public}", "link.advertise": [public]})
        nginx(self.site, public, self.site.address)
        proxy, log = tinyproxy(self.site, NEAR)
        settings = {"egress.proxy": proxy}
        agent, monitor = self.start(
            "only a proxy", settings, [f"HTTPS_PROXY={proxy}", "NO_PROXY=", "no_proxy="]
        )
        self.assertEqual(agent.status()["address"], f"https://{public}")
        self.assertIn(f"GET http://{self.target}/", log.read_text())
        self.assert_each_check_is_stored_once(monitor)

    @pytest.mark.campaign
    def test_small_packets_carry_the_link(self):
        ip("link set near mtu 1200")
        ip("link set agent mtu 1200", self.inside)
        self.open()
        _, monitor = self.start("MTU 1200")
        self.assert_each_check_is_stored_once(monitor)

"""Tests for agent connections on difficult networks: blocked UDP, proxies and a small MTU."""

import subprocess
from contextlib import ExitStack

import pytest

from harness.addresses import free_address

from .case import FleetCase, wait_with_time_goal
from .proxies import start_nginx, start_tinyproxy
from .routers import Namespace, require_empty_namespace

REACHABLE_IP = "10.8.0.1"
AGENT_IP = "10.8.0.2"
UNREACHABLE_IP = "10.9.0.1"


def ip(arguments, prefix=()):
    subprocess.run([*prefix, "ip", *arguments.split()], check=True)


@pytest.mark.namespace
class Networks(FleetCase):
    """Runs the agent in its own network namespace, which has no route to `UNREACHABLE_IP`."""

    host = REACHABLE_IP

    def setUp(self):
        require_empty_namespace()
        namespace = Namespace(self.enterContext(ExitStack()))
        self.agent_prefix = namespace.prefix

        ip(f"link add near type veth peer name agent netns {namespace.pid}")
        self.addCleanup(ip, "link delete near")
        for command in (
            f"address add {REACHABLE_IP}/24 dev near",
            f"address add {UNREACHABLE_IP}/32 dev near",
            "link set near up",
        ):
            ip(command)

        for command in (
            f"address add {AGENT_IP}/24 dev agent",
            "link set agent up",
            "link set lo up",
        ):
            ip(command, self.agent_prefix)

        ip("link set lo up")
        super().setUp()

    def start_agent(self, description, settings=None, environment=()):
        token = self.installation.create_enrolment_token("here")
        agent = self.installation.new_agent(settings, [*self.agent_prefix, "env", *environment])
        monitor = self.create_monitor("shop")

        def enrol_and_check_reporting():
            if not hasattr(agent, "id"):
                agent.enrol(token)
                agent.start()
            return self.installation.get_agent(agent)["complete_through"]

        wait_with_time_goal(f"{description}: enrolled and reporting", enrol_and_check_reporting, 10)
        self.wait_for_new_result(monitor, 10, "the first result")
        return agent, monitor

    @pytest.mark.slow
    def test_agent_uses_websocket_while_udp_is_blocked(self):
        self.start_control_plane()
        ip("rule add ipproto udp blackhole")
        agent, monitor = self.start_agent("UDP is blocked")
        self.assertEqual(agent.status()["transport"], "websocket")
        stdout = agent.call("doctor").stdout
        self.assertRegex(stdout, r"warn udp .*\nok +websocket .*\nok +standing")

        ip("rule delete ipproto udp blackhole")
        wait_with_time_goal("back to QUIC", lambda: agent.status()["transport"] == "quic", 20)
        ip("rule add ipproto udp blackhole", self.agent_prefix)
        self.wait_for_new_result(monitor, 20, "UDP is blocked later: results flow")
        self.assert_each_check_is_stored_once(monitor)
        self.assertEqual(self.notifications, [])

    def test_agent_connects_through_proxy_and_nginx(self):
        public_address = free_address(UNREACHABLE_IP)
        self.start_control_plane(
            {"server.public_url": f"https://{public_address}", "link.advertise": [public_address]}
        )
        start_nginx(self.installation, public_address, self.installation.address)
        proxy, log = start_tinyproxy(self.installation, REACHABLE_IP)
        settings = {"egress.proxy": proxy}
        agent, monitor = self.start_agent(
            "only a proxy", settings, [f"HTTPS_PROXY={proxy}", "NO_PROXY=", "no_proxy="]
        )
        self.assertEqual(agent.status()["address"], f"https://{public_address}")
        self.assertIn(f"GET http://{self.target}/", log.read_text())
        self.assert_each_check_is_stored_once(monitor)

    @pytest.mark.campaign
    def test_agent_connects_with_small_mtu(self):
        ip("link set near mtu 1200")
        ip("link set agent mtu 1200", self.agent_prefix)
        self.start_control_plane()
        _, monitor = self.start_agent("MTU 1200")
        self.assert_each_check_is_stored_once(monitor)

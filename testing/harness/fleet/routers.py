"""Simulates routers between an agent and the test's servers, using network namespaces.

Mark the test with `namespace`, and listen on `HOST`:

    add_host_addresses()
    chain = RouterChain(self.enterContext(ExitStack()), 1)
    self.installation.connect_agent("far", prefix=chain.agent.prefix)
    chain.routers[2].drop(port)    # chain.routers[1].address is now the last responding hop
"""

import os
import subprocess
from contextlib import ExitStack
from ipaddress import ip_address

from harness.clock import wait_for

HOST = "10.8.0.1"
HOST_V6 = "fd08::1"


def ip(*commands: str, prefix: tuple[str, ...] = (), family: str = "-4") -> None:
    subprocess.run(
        [*prefix, "ip", family, "-batch", "-"], input="\n".join(commands), text=True, check=True
    )


def require_empty_namespace() -> None:
    links = subprocess.run(
        ["ip", "-oneline", "link", "show", "up"], capture_output=True, text=True, check=True
    )
    if links.stdout.count("\n") > 1:
        raise RuntimeError("this must run in an empty network namespace")


def add_host_addresses() -> None:
    """Adds `HOST` and `HOST_V6` to the loopback interface of the test's namespace."""
    require_empty_namespace()
    ip("link set lo up", f"address replace {HOST}/32 dev lo")
    ip(f"address replace {HOST_V6}/128 dev lo", family="-6")


class Namespace:
    """A network namespace that exists until `stack` closes.

    Prepend `prefix` to a command to run it inside the namespace.
    """

    def __init__(self, stack: ExitStack) -> None:
        self.pid = stack.enter_context(
            subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        ).pid
        path = f"/proc/{self.pid}/ns/net"
        wait_for("a namespace", lambda: os.readlink(path) != os.readlink("/proc/self/ns/net"))
        self.prefix = ("nsenter", f"--net={path}")
        ip("link set lo up", prefix=self.prefix)


class Router(Namespace):
    """A simulated router.

    `address` and `address_v6` belong to the interface that faces the agent. These are the addresses
    that appear in the agent's traceroutes.
    """

    def __init__(self, stack: ExitStack, address: str, address_v6: str) -> None:
        super().__init__(stack)
        self.address = address
        self.address_v6 = str(ip_address(address_v6))
        # Disable duplicate address detection, so that IPv6 addresses are usable immediately.
        script = (
            "cd /proc/sys/net; echo 1 >ipv4/ip_forward; cd ipv6/conf; "
            "echo 1 >all/forwarding; echo 0 >default/accept_dad"
        )
        subprocess.run([*self.prefix, "sh", "-ec", script], check=True)

    def apply_rule(self, rule: str) -> None:
        for family in ("-4", "-6"):
            ip(f"rule {rule}", prefix=self.prefix, family=family)

    def drop(self, port: int) -> None:
        """Makes this router silently drop TCP packets for `port`.

        The router also drops traceroute probes without replying, so it disappears from traceroutes.
        """
        self.apply_rule(f"add priority {port % 30_000 + 1} ipproto tcp dport {port} blackhole")

    def reject(self, port: int) -> None:
        """Makes this router reject TCP packets for `port`, with an ICMP "prohibited" error."""
        self.apply_rule(f"add priority {port % 30_000 + 1} ipproto tcp dport {port} prohibit")

    def restore(self, port: int) -> None:
        self.apply_rule(f"delete priority {port % 30_000 + 1}")

    def disable_icmp(self) -> None:
        """Makes this router stop sending ICMPv4 messages. The router still forwards packets."""
        ip("rule add iif lo ipproto icmp blackhole", prefix=self.prefix)


class RouterChain:
    """An agent's namespace, connected to the host through a series of routers.

    Each chain needs a unique `number` from 1 to 99.
    """

    def __init__(self, stack: ExitStack, number: int, length: int = 3) -> None:
        v4_template = f"10.{100 + number}.{{}}.{{}}"
        v6_template = f"fd08:{number}:{{}}::{{}}"
        self.agent = Namespace(stack)
        self.routers = [
            Router(stack, v4_template.format(link, 1), v6_template.format(link, 1))
            for link in range(length)
        ]
        for link, namespace in enumerate([self.agent, *self.routers]):
            pid, next_hop_prefix = (
                (self.routers[link].pid, self.routers[link].prefix)
                if link < length
                else (os.getpid(), ())
            )
            peer_interface = f"chain{number}"
            ip(
                f"link add onward type veth peer name {peer_interface} netns {pid}",
                "link set onward up",
                prefix=namespace.prefix,
            )
            ip(f"link set {peer_interface} up", prefix=next_hop_prefix)
            for family, template, prefix_length, chain_network in (
                ("-4", v4_template, "24", f"10.{100 + number}.0.0/16"),
                ("-6", v6_template, "64 nodad", f"fd08:{number}::/32"),
            ):
                gateway = template.format(link, 1)
                local_address = template.format(link, 2)
                ip(
                    f"address add {local_address}/{prefix_length} dev onward",
                    f"route add default via {gateway}",
                    prefix=namespace.prefix,
                    family=family,
                )
                ip(
                    f"address add {gateway}/{prefix_length} dev {peer_interface}",
                    f"route add {chain_network} via {local_address}",
                    prefix=next_hop_prefix,
                    family=family,
                )

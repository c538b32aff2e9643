"""Routers in network namespaces, between an agent and the namespace of the test.

The test runs in an empty network namespace (`unshare --user --map-root-user --net`), and listens on `HOST`:

    open_host()
    chain = Chain(self.enterContext(ExitStack()), 1)
    self.site.connect_agent("far", prefix=chain.agent.prefix)
    chain.routers[2].drop(port)    # chain.routers[1].address is then the last that answers
"""

import os
import subprocess
from contextlib import ExitStack
from ipaddress import ip_address

from harness.clock import wait_for

HOST, HOST_V6 = "10.8.0.1", "fd08::1"
DEADLINE = 30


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


def open_host() -> None:
    """Gives the namespace of the test the addresses that every chain leads to."""
    require_empty_namespace()
    ip("link set lo up", f"address replace {HOST}/32 dev lo")
    ip(f"address replace {HOST_V6}/128 dev lo", family="-6")


class Namespace:
    """A network namespace that lives as long as `stack`. A command runs in it with `prefix`."""

    def __init__(self, stack: ExitStack) -> None:
        self.pid = stack.enter_context(
            subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        ).pid
        path = f"/proc/{self.pid}/ns/net"
        wait_for(
            "a namespace", lambda: os.readlink(path) != os.readlink("/proc/self/ns/net"), DEADLINE
        )
        self.prefix = ("nsenter", f"--net={path}")
        ip("link set lo up", prefix=self.prefix)


class Router(Namespace):
    """`address` and `address_v6` face the agent, so a trace shows them."""

    def __init__(self, stack: ExitStack, address: str, address_v6: str) -> None:
        super().__init__(stack)
        self.address, self.address_v6 = address, str(ip_address(address_v6))
        # Without duplicate address detection, IPv6 works at once.
        script = "cd /proc/sys/net; echo 1 >ipv4/ip_forward; cd ipv6/conf; echo 1 >all/forwarding; echo 0 >default/accept_dad"
        subprocess.run([*self.prefix, "sh", "-ec", script], check=True)

    def rule(self, rule: str) -> None:
        for family in ("-4", "-6"):
            ip(f"rule {rule}", prefix=self.prefix, family=family)

    def drop(self, port: int) -> None:
        """Discards TCP to the port before it looks at the time to live, so it does not answer such a trace."""
        self.rule(f"add priority {port % 30_000 + 1} ipproto tcp dport {port} blackhole")

    def reject(self, port: int) -> None:
        """Answers TCP to the port with "administratively prohibited"."""
        self.rule(f"add priority {port % 30_000 + 1} ipproto tcp dport {port} prohibit")

    def restore(self, port: int) -> None:
        self.rule(f"delete priority {port % 30_000 + 1}")

    def mute(self) -> None:
        """Forwards everything, and sends no ICMP over IPv4."""
        ip("rule add iif lo ipproto icmp blackhole", prefix=self.prefix)


class Chain:
    """An agent's namespace, and routers from it to the host. Each chain needs its own `number`, from 1 to 99."""

    def __init__(self, stack: ExitStack, number: int, length: int = 3) -> None:
        v4, v6 = f"10.{100 + number}.{{}}.{{}}", f"fd08:{number}:{{}}::{{}}"
        self.agent = Namespace(stack)
        self.routers = [
            Router(stack, v4.format(link, 1), v6.format(link, 1)) for link in range(length)
        ]
        for link, near in enumerate([self.agent, *self.routers]):
            pid, far = (
                (self.routers[link].pid, self.routers[link].prefix)
                if link < length
                else (os.getpid(), ())
            )
            back = f"chain{number}"
            ip(
                f"link add onward type veth peer name {back} netns {pid}",
                "link set onward up",
                prefix=near.prefix,
            )
            ip(f"link set {back} up", prefix=far)
            for family, form, size, whole in (
                ("-4", v4, "24", f"10.{100 + number}.0.0/16"),
                ("-6", v6, "64 nodad", f"fd08:{number}::/32"),
            ):
                outer, inner = form.format(link, 1), form.format(link, 2)
                ip(
                    f"address add {inner}/{size} dev onward",
                    f"route add default via {outer}",
                    prefix=near.prefix,
                    family=family,
                )
                ip(
                    f"address add {outer}/{size} dev {back}",
                    f"route add {whole} via {inner}",
                    prefix=far,
                    family=family,
                )

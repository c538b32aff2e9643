"""Simulates network delay between namespaces.

It uses TUN devices, because some kernels lack the netem network emulator.
"""

import fcntl
import os
import socket
import struct
import time
from collections.abc import Callable
from functools import cache, partial
from queue import SimpleQueue

from .edge import run_in_background
from .routers import Namespace, ip

MAX_PACKET_BYTES = 65_535
TUNSETIFF = 0x400454CA
IFF_TUN = 0x1
IFF_NO_PI = 0x1000
IPV4_SOURCE = slice(12, 16)
IPV4_DESTINATION = slice(16, 20)


def open_tun(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


def create_link(namespace: Namespace, address: str) -> tuple[int, int]:
    """Creates two TUN devices, and returns their file descriptors: (host, namespace).

    The caller must copy packets between the two devices.
    """
    name = f"near{namespace.pid}"
    devices = open_tun(name), open_tun("far")
    ip(
        f"link set far netns {namespace.pid}",
        f"link set {name} up",
        f"route add {address} dev {name}",
    )
    ip(f"address add {address}/16 dev far", "link set far up", prefix=namespace.prefix)
    return devices


class PacketDelayQueue:
    """Delays each packet by a fixed time, and then writes it to a device.

    Keeps packets in order.
    """

    def __init__(self, device: int, seconds: float) -> None:
        self.device = device
        self.seconds = seconds
        self.packets: SimpleQueue[tuple[float, bytes]] = SimpleQueue()
        run_in_background(self.deliver)

    def send(self, packet: bytes) -> None:
        self.packets.put((time.monotonic() + self.seconds, packet))

    def deliver(self) -> None:
        while True:
            due_at, packet = self.packets.get()
            time.sleep(max(0, due_at - time.monotonic()))
            os.write(self.device, packet)


def connect_delayed_link(
    namespace: Namespace, address: str, round_trip: Callable[[str], float]
) -> None:
    """Connects the namespace to the host through a link that delays every packet.

    `round_trip` receives a host IP address, and returns its round-trip time in seconds.
    """

    def forward(source: int, destination: int, host_field: slice) -> None:
        get_delay_queue = cache(partial(PacketDelayQueue, destination))
        while packet := os.read(source, MAX_PACKET_BYTES):
            get_delay_queue(round_trip(socket.inet_ntoa(packet[host_field])) / 2).send(packet)

    host_device, agent_device = create_link(namespace, address)
    run_in_background(partial(forward, host_device, agent_device, IPV4_SOURCE))
    run_in_background(partial(forward, agent_device, host_device, IPV4_DESTINATION))

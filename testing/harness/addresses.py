"""Helpers for `host:port` addresses."""

import secrets
import socket
from contextlib import suppress

from .clock import HarnessError

# These ports are below the ephemeral range, so an outgoing connection can't take a server's port
# while the server restarts.
PORT_RANGE = range(20_000, 30_000)
MAX_PORT_ATTEMPTS = 100


def free_address(host: str) -> str:
    """Returns a `host:port` address that is free for both TCP and UDP."""
    for _ in range(MAX_PORT_ATTEMPTS):
        port = secrets.choice(PORT_RANGE)
        with (
            suppress(OSError),
            socket.socket() as tcp,
            socket.socket(type=socket.SOCK_DGRAM) as udp,
        ):
            tcp.bind((host, port))
            udp.bind((host, port))
            return f"{host}:{port}"
    raise HarnessError(f"{host} has no free port")


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host, int(port)


def is_listening(address: str) -> bool:
    with socket.socket() as client:
        return client.connect_ex(split_address(address)) == 0

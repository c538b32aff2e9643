"""Simulates websites that are slower for one client than for others.

Each site has its own host name and IP address. The servers use the standard ports, so run them only
inside a network namespace.
"""

import socket
import ssl
import time
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial

from .edge import DNS_HEADER_BYTES, DNS_PORT, build_dns_response, run_in_background
from .routers import HOST, ip

PORT_BY_SCHEME = {"http": 80, "https": 443}
RESPONSE_BODY = b"x" * 4_000


@dataclass(frozen=True)
class ClientConditions:
    """Describes how a site responds to one client. Delays are in seconds."""

    round_trip: float = 0.01
    dns: float = 0
    tls: float = 0
    wait: float = 0.06
    transfer: float = 0
    redirects: int = 0


@dataclass
class Site:
    name: str
    scheme: str
    address: str
    # DNS returns this address for the site. If the site is behind a proxy, this is the proxy's
    # address.
    public_address: str
    # Keyed by the client's IP address. Other clients get the default conditions.
    conditions: dict[str, ClientConditions]

    def conditions_for(self, client: str) -> ClientConditions:
        return self.conditions.get(client, ClientConditions())


class SiteServer:
    """Runs a web server for each site, and a DNS server on `HOST`."""

    def __init__(self, stack: ExitStack, sites: list[Site], certificate: ssl.SSLContext) -> None:
        self.sites_by_name = {site.name: site for site in sites}
        self.sites_by_address = {site.address: site for site in sites}
        self.certificate = certificate
        self.resolver = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.resolver.bind((HOST, DNS_PORT))
        run_in_background(self.serve_dns)

        for site in sites:
            ip(f"address add {site.address}/32 dev lo")
            listener = stack.enter_context(
                socket.create_server((site.address, PORT_BY_SCHEME[site.scheme]))
            )
            run_in_background(partial(self.serve_site, site, listener))

    def round_trip(self, client: str, address: str) -> float:
        site = self.sites_by_address.get(address)
        return (site.conditions_for(client) if site else ClientConditions()).round_trip

    def serve_dns(self) -> None:
        while True:
            run_in_background(partial(self.resolve, *self.resolver.recvfrom(512)))

    def resolve(self, query: bytes, source: tuple[str, int]) -> None:
        first_label = query[DNS_HEADER_BYTES + 1 :][: query[DNS_HEADER_BYTES]]
        site = self.sites_by_name.get(first_label.decode().lower())
        # `site` can be `None`, because agents also send queries for the DNS root zone.
        address = site.public_address if site else HOST
        time.sleep(site.conditions_for(source[0]).dns if site else 0)
        self.resolver.sendto(build_dns_response(query, address), source)

    def serve_site(self, site: Site, listener: socket.socket) -> None:
        while True:
            connection, (client, _) = listener.accept()
            run_in_background(partial(self.handle_connection, site, connection, client))

    def handle_connection(self, site: Site, connection: socket.socket, client: str) -> None:
        conditions = site.conditions_for(client)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if site.scheme == "https":
            time.sleep(conditions.tls)
            connection = self.certificate.wrap_socket(connection, server_side=True)
        with connection:
            if request := connection.recv(65536):
                send_response(connection, request, conditions)


def send_response(connection: socket.socket, request: bytes, conditions: ClientConditions) -> None:
    """Sends a redirect or the final page, after the configured delay.

    The request path holds the number of redirects so far. For example, `/2` means two redirects.
    """
    redirect_count = int(request.split()[1].removeprefix(b"/") or 0)
    is_redirect = redirect_count < conditions.redirects
    status = f"302 Found\r\nLocation: /{redirect_count + 1}" if is_redirect else "200 OK"
    head = f"HTTP/1.1 {status}\r\nContent-Length: {len(RESPONSE_BODY)}\r\nConnection: close\r\n\r\n"

    time.sleep(conditions.wait)
    connection.sendall(head.encode() + RESPONSE_BODY[:1])
    time.sleep(conditions.transfer)
    connection.sendall(RESPONSE_BODY[1:])

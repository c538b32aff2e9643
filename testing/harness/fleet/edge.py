"""DNS and HTTPS servers whose behaviour can be configured per client."""

import socket
import ssl
import struct
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

from .certificates import create_certificate

DOMAIN = "shop.test"
DNS_PORT = 53
DNS_HEADER_BYTES = 12
TYPE_A = 1


@dataclass
class ClientProfile:
    """Describes how the server responds to one client. Delays are in seconds."""

    address: str
    certificate: ssl.SSLContext
    dns_delay: float = 0
    tls_delay: float = 0
    response_delay: float = 0


class CertificateAuthority:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.certificate_path = directory / "authority.pem"
        create_certificate(directory, "authority", days=365)

    def issue(self, name: str, days: int) -> ssl.SSLContext:
        """Issues a wildcard certificate for `DOMAIN`.

        Returns a TLS server context with it loaded.
        """
        create_certificate(
            self.directory, name, alt_name=f"DNS:*.{DOMAIN}", issuer="authority", days=days
        )

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.directory / f"{name}.pem", self.directory / f"{name}.key")
        return context


def dns_override_prefix(directory: Path, name_server: str) -> list[str]:
    """Returns a wrapper command that makes a process send its DNS queries to `name_server`.

    The wrapper replaces /etc/resolv.conf in a private mount namespace.
    """
    resolver_file = directory / "resolv.conf"
    resolver_file.write_text(f"nameserver {name_server}\n")
    script = 'mount --bind "$0" /etc/resolv.conf; exec "$@"'
    return ["unshare", "--mount", "sh", "-ec", script, str(resolver_file)]


def run_in_background(work: Callable[[], None]) -> None:
    def run() -> None:
        with suppress(OSError):
            work()

    threading.Thread(target=run, daemon=True).start()


class EdgeServer:
    """A DNS and HTTPS server that responds differently to each client.

    `clients` maps a client's IP address to its profile. Use the default DNS port only inside a
    network namespace.
    """

    def __init__(self, stack: ExitStack, host: str, dns_port: int = DNS_PORT) -> None:
        self.clients: dict[str, ClientProfile] = {}
        self.https_socket = stack.enter_context(socket.create_server((host, 0)))
        self.port: int = self.https_socket.getsockname()[1]
        self.dns_socket = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.dns_socket.bind((host, dns_port))
        run_in_background(self.serve_https)
        run_in_background(self.serve_dns)

    def serve_https(self) -> None:
        while True:
            connection, (source, _) = self.https_socket.accept()
            threading.Thread(
                target=self.handle_connection, args=(connection, self.clients[source]), daemon=True
            ).start()

    def handle_connection(self, connection: socket.socket, profile: ClientProfile) -> None:
        with suppress(OSError), connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            time.sleep(profile.tls_delay)
            with profile.certificate.wrap_socket(connection, server_side=True) as tls_socket:
                tls_socket.recv(65536)
                time.sleep(profile.response_delay)
                tls_socket.sendall(
                    b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok"
                )

    def serve_dns(self) -> None:
        while True:
            query, source = self.dns_socket.recvfrom(512)
            profile = self.clients[source[0]]
            threading.Timer(
                profile.dns_delay,
                self.send_dns_response,
                (build_dns_response(query, profile.address), source),
            ).start()

    def send_dns_response(self, response: bytes, source: tuple[str, int]) -> None:
        with suppress(OSError):
            self.dns_socket.sendto(response, source)


def build_dns_response(query: bytes, address: str) -> bytes:
    """Builds a DNS response (RFC 1035). An A query gets `address`. Other queries get no records."""
    name_end = query.index(b"\0", DNS_HEADER_BYTES) + 1
    is_a_query = int.from_bytes(query[name_end : name_end + 2]) == TYPE_A
    header = query[:2] + struct.pack("!5H", 0x8580, 1, int(is_a_query), 0, 0)
    answer = struct.pack("!3HIH", 0xC000 | DNS_HEADER_BYTES, TYPE_A, 1, 0, 4)
    answer += socket.inet_aton(address)
    return header + query[DNS_HEADER_BYTES : name_end + 4] + (answer if is_a_query else b"")

"""A name server and an HTTPS server that can treat one client differently from the others."""

import socket
import ssl
import struct
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

DOMAIN = "shop.test"
DNS_PORT = 53
DNS_HEADER = 12
TYPE_A = 1


@dataclass
class Treatment:
    """What one client gets. Delays are in seconds."""

    address: str
    certificate: ssl.SSLContext
    dns_delay: float = 0
    tls_delay: float = 0
    answer_delay: float = 0


class Authority:
    def __init__(self, folder: Path) -> None:
        self.folder, self.pem = folder, folder / "authority.pem"
        self.request("authority", 365)

    def request(self, name: str, days: int, *more: str) -> None:
        command = [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            *more,
        ]
        files = [
            "-keyout",
            f"{name}.key",
            "-out",
            f"{name}.pem",
            "-subj",
            f"/CN={name}",
            "-days",
            str(days),
        ]
        subprocess.run([*command, *files], cwd=self.folder, check=True, capture_output=True)

    def issue(self, name: str, days: int) -> ssl.SSLContext:
        """A certificate for all hosts of the domain."""
        extensions = [
            "-addext",
            f"subjectAltName=DNS:*.{DOMAIN}",
            "-addext",
            "basicConstraints=CA:FALSE",
        ]
        self.request(name, days, "-CA", "authority.pem", "-CAkey", "authority.key", *extensions)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / f"{name}.pem", self.folder / f"{name}.key")
        return context


def in_background(work: Callable[[], None]) -> None:
    def run() -> None:
        with suppress(OSError):
            work()

    threading.Thread(target=run, daemon=True).start()


class Edge:
    """`clients` holds the treatment of each source address. Port 53 needs a network namespace."""

    def __init__(self, stack: ExitStack, host: str, dns_port: int = DNS_PORT) -> None:
        self.clients: dict[str, Treatment] = {}
        self.web = stack.enter_context(socket.create_server((host, 0)))
        self.port: int = self.web.getsockname()[1]
        self.names = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.names.bind((host, dns_port))
        in_background(self.accept)
        in_background(self.listen)

    def accept(self) -> None:
        while True:
            connection, (source, _) = self.web.accept()
            threading.Thread(
                target=self.answer, args=(connection, self.clients[source]), daemon=True
            ).start()

    def answer(self, connection: socket.socket, treatment: Treatment) -> None:
        with suppress(OSError), connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            time.sleep(treatment.tls_delay)
            with treatment.certificate.wrap_socket(connection, server_side=True) as secure:
                secure.recv(65536)
                time.sleep(treatment.answer_delay)
                secure.sendall(
                    b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok"
                )

    def listen(self) -> None:
        while True:
            question, source = self.names.recvfrom(512)
            treatment = self.clients[source[0]]
            threading.Timer(
                treatment.dns_delay, self.reply, (record(question, treatment.address), source)
            ).start()

    def reply(self, answer: bytes, source: tuple[str, int]) -> None:
        with suppress(OSError):
            self.names.sendto(answer, source)


def record(question: bytes, address: str) -> bytes:
    """Answers a question for an IPv4 address, and any other one without records (RFC 1035, 4.1)."""
    name_end = question.index(b"\0", DNS_HEADER) + 1
    is_for_address = int.from_bytes(question[name_end : name_end + 2]) == TYPE_A
    header = question[:2] + struct.pack("!5H", 0x8580, 1, int(is_for_address), 0, 0)
    answer = struct.pack("!3HIH", 0xC000 | DNS_HEADER, TYPE_A, 1, 0, 4) + socket.inet_aton(address)
    return header + question[DNS_HEADER : name_end + 4] + (answer if is_for_address else b"")

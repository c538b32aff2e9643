"""A small internet inside the caller's own network and mount namespaces."""

import base64
import json
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from pathlib import Path

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
from cryptography.hazmat.primitives.serialization import Encoding

from harness.clock import HarnessError, wait_for
from harness.installation import Installation

from .pki import Identity, authority

# Agents treat this address as public. The namespace has no route to the real one.
ADDRESS = "11.0.0.1"
HOST = "www.shop.example.com"
NAME_SERVERS = ("127.0.0.53", "127.0.0.54", "127.0.0.55")
RESPONSE_CODES = {
    "servfail": dns.rcode.SERVFAIL,
    "refused": dns.rcode.REFUSED,
    "nxdomain": dns.rcode.NXDOMAIN,
}
DELAYS = {"slow": 0.3, "late": 1.5}
PACKET_BYTES = 1400
# A fixed response, or a function of the request's head.
Reply = bytes | Callable[[bytes], bytes]


def response(status: int = 200, *headers: str, body: bytes = b"hello") -> bytes:
    lines = [f"HTTP/1.1 {status} Status", "Content-Type: text/html", "Connection: close", *headers]
    return "\r\n".join([*lines, f"Content-Length: {len(body)}", "", ""]).encode() + body


def in_background(function: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


def answer_query(
    server: socket.socket, position: int, wire: bytes, client: tuple[str, int]
) -> None:
    """A name such as `servfail-ok.dns.example.com` says what each name server does with it."""
    query = dns.message.from_wire(wire)
    name = query.question[0].name
    label, _, zone = name.to_text().lower().partition(".")
    behaviours = label.split("-") if zone == "dns.example.com." else ["ok"]
    behaviour = behaviours[min(position, len(behaviours) - 1)]
    if behaviour == "silent":
        return

    time.sleep(DELAYS.get(behaviour, 0))
    answer = dns.message.make_response(query, recursion_available=behaviour != "referral")
    answer.set_rcode(RESPONSE_CODES.get(behaviour, dns.rcode.NOERROR))
    if query.question[0].rdtype == dns.rdatatype.A and behaviour not in (
        *RESPONSE_CODES,
        "empty",
        "referral",
    ):
        address = "10.9.9.9" if behaviour == "private" else ADDRESS
        answer.answer.append(dns.rrset.from_text(name, 60, "IN", "A", address))
    server.sendto(answer.to_wire(), client)


def serve_names(server: socket.socket, position: int) -> None:
    while True:
        in_background(answer_query, server, position, *server.recvfrom(4096))


def answer_request(
    connection: socket.socket, reply: Reply, tls: ssl.SSLContext | None, drops_large: bool
) -> None:
    with suppress(OSError), connection:
        if drops_large and len(connection.recv(4096, socket.MSG_PEEK)) > PACKET_BYTES:
            return
        stream = tls.wrap_socket(connection, server_side=True) if tls else connection
        with stream:
            if request := stream.recv(65536):
                stream.sendall(reply(request) if callable(reply) else reply)
            if isinstance(stream, ssl.SSLSocket):
                stream.unwrap()
                return
            # Closing with an unread request body would reset the connection.
            stream.shutdown(socket.SHUT_WR)
            while stream.recv(65536):
                pass


def enter_namespace() -> None:
    """Sets up the network, which must be new."""
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        raise HarnessError("run this under `unshare --user --map-root-user --net --mount`")
    for command in ("link set lo up", f"address add {ADDRESS}/32 dev lo"):
        subprocess.run(["ip", *command.split()], check=True)


class World:
    """Runs name servers and websites. curl, Chromium and the agent trust `root`."""

    def __init__(self, installation: Installation) -> None:
        self.installation = installation
        self.numbers = count(20000)
        self.root = authority("Root", None)
        self.root_file = self.write(self.root.pem)
        for position, address in enumerate(NAME_SERVERS):
            server = socket.socket(type=socket.SOCK_DGRAM)
            server.bind((address, 53))
            in_background(serve_names, server, position)

        resolvers = "".join(f"nameserver {address}\n" for address in NAME_SERVERS)
        resolver_file = self.write(resolvers.encode())
        subprocess.run(["mount", "--bind", resolver_file, "/etc/resolv.conf"], check=True)
        subprocess.run(["mount", "-t", "tmpfs", "none", "/etc/chromium"], check=True)
        policies = Path("/etc/chromium/policies/managed")
        policies.mkdir(parents=True)
        root = base64.b64encode(self.root.certificate.public_bytes(Encoding.DER)).decode()
        (policies / "ca.json").write_text(json.dumps({"CACertificates": [root]}))

    def write(self, contents: bytes) -> str:
        path = self.installation.directory / f"file-{next(self.numbers)}"
        path.write_bytes(contents)
        return str(path)

    def tls(self, *chain: Identity, tls12_ciphers: str = "") -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.set_ciphers(f"{tls12_ciphers or 'DEFAULT'}:@SECLEVEL=0")
        if tls12_ciphers:
            context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.load_cert_chain(self.write(b"".join(one.pem for one in chain) + chain[0].key_pem))
        return context

    def site(
        self, reply: Reply, tls: ssl.SSLContext | None = None, drops_large: bool = False
    ) -> str:
        """Starts a server, and returns its URL."""
        port = next(self.numbers)
        listener = socket.create_server((ADDRESS, port), backlog=1024)

        def accept() -> None:
            while True:
                in_background(answer_request, listener.accept()[0], reply, tls, drops_large)

        in_background(accept)
        return f"{'https' if tls else 'http'}://{HOST}:{port}/"

    def program(self, command: list[str], port: int) -> None:
        """Starts a server, and waits until it listens on `port`."""
        self.installation.spawn(command, f"server-{port}.log")

        def is_listening() -> bool:
            with socket.socket() as client:
                return client.connect_ex((ADDRESS, port)) == 0

        wait_for(command[0], is_listening)

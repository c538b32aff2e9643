"""Proxies for tests: nginx, Apache, tinyproxy, and a TCP relay that can be disconnected."""

import select
import socket
import threading
from contextlib import suppress

from harness.addresses import free_address, is_listening, split_address
from harness.clock import wait_for
from harness.installation import Installation

from .certificates import create_certificate


def start_tinyproxy(installation, host, prefix=()):
    """Starts a password-protected proxy, and returns its URL and the path to its log."""
    address = free_address(host)
    log = installation.directory / "tinyproxy.log"
    config = installation.directory / "tinyproxy.conf"
    config.write_text(
        f"Listen {host}\nPort {split_address(address)[1]}\nBasicAuth agent secret\nLogLevel Connect\n"
    )
    installation.spawn([*prefix, "stdbuf", "-oL", "tinyproxy", "-d", "-c", str(config)], log.name)
    wait_for("tinyproxy", lambda: is_listening(address))
    return f"http://agent:secret@{address}", log


def start_apache(installation: Installation) -> str:
    """Starts Apache as a reverse proxy, and returns its address.

    Apache runs with its default proxy settings, so it replaces the `Host` header.
    """
    address = free_address("127.0.0.1")
    modules = "".join(
        f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so\n"
        for name in ("mpm_event", "authz_core", "proxy", "proxy_http")
    )
    config = installation.directory / "apache.conf"
    config.write_text(f"""{modules}
        ServerName localhost
        Listen {address}
        PidFile apache.pid
        ErrorLog apache.log
        ProxyPass / http://{installation.address}/
    """)
    command = ["/usr/sbin/apache2", "-X", "-d", str(installation.directory), "-f", str(config)]
    installation.spawn(command, "apache.log")
    wait_for("Apache", lambda: is_listening(address))
    return address


def spawn_nginx(installation, name, servers, prefix=()):
    """Starts nginx with the given `server` blocks, without waiting for it to listen."""
    config = installation.directory / f"{name}.conf"
    temp_paths = "".join(
        f"{kind}_temp_path {installation.directory};"
        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    )
    config.write_text(f"""
        daemon off; master_process off; user root; pid {installation.directory}/{name}.pid; events {{}}
        http {{ access_log off; {temp_paths} {servers} }}""")
    installation.spawn([*prefix, "nginx", "-e", "stderr", "-c", str(config)], f"{name}.log")


def start_nginx(installation, address, upstream):
    """Starts nginx as a TLS proxy, as docs/operations/configure.md describes.

    The certificate is self-signed.
    """
    create_certificate(installation.directory, "nginx")
    key = installation.directory / "nginx.key"
    certificate = installation.directory / "nginx.pem"

    server = f"""
            server {{
                listen {address} ssl; ssl_certificate {certificate}; ssl_certificate_key {key};
                location / {{ proxy_pass http://{upstream}; }}
                location = /link {{
                    proxy_pass http://{upstream};
                    proxy_http_version 1.1;
                    proxy_set_header Upgrade $http_upgrade;
                    proxy_set_header Connection upgrade;
                }}
            }}"""
    spawn_nginx(installation, "nginx", server)
    wait_for("nginx", lambda: is_listening(address))


class Relay:
    """A TCP proxy that tests can disconnect. It closes connections unless `is_open` is set."""

    def __init__(self, upstream):
        self.upstream = upstream
        self.is_open = threading.Event()
        self.server = socket.create_server(("127.0.0.1", 0))
        self.address = "{}:{}".format(*self.server.getsockname())
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with suppress(OSError):
            while True:
                threading.Thread(
                    target=self.forward, args=(self.server.accept()[0],), daemon=True
                ).start()

    def forward(self, client):
        with suppress(OSError), client, socket.create_connection(self.upstream) as upstream:
            for peer in (client, upstream):
                peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while self.is_open.is_set():
                for peer in select.select([client, upstream], [], [], 0.2)[0]:
                    if not (data := peer.recv(65536)):
                        return
                    (upstream if peer is client else client).sendall(data)

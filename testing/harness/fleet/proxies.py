"""nginx, tinyproxy and a relay that can be cut."""

import select
import socket
import subprocess
import threading
from contextlib import suppress

from harness.addresses import free_address, listens, split
from harness.clock import wait_for

from .case import DEADLINE


def tinyproxy(site, host):
    """Returns the URL of a proxy with a password, and its log."""
    address, log = free_address(host), site.folder / "tinyproxy.log"
    config = site.folder / "tinyproxy.conf"
    config.write_text(
        f"Listen {host}\nPort {split(address)[1]}\nBasicAuth agent secret\nLogLevel Connect\n"
    )
    site.spawn(["stdbuf", "-oL", "tinyproxy", "-d", "-c", str(config)], log.name)
    wait_for("tinyproxy", lambda: listens(address), DEADLINE)
    return f"http://agent:secret@{address}", log


def nginx(site, address, upstream):
    """Ends TLS with a certificate that nobody trusts, as docs/operations/configure.md configures it."""
    key, certificate, config = (
        site.folder / f"nginx.{ending}" for ending in ("key", "pem", "conf")
    )
    request = [
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
    ]
    subprocess.run(
        [*request, "-subj", "/CN=x", "-keyout", key, "-out", certificate],
        check=True,
        capture_output=True,
    )
    temporary = "".join(
        f"{kind}_temp_path {site.folder};"
        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    )
    config.write_text(f"""
        daemon off; master_process off; user root; pid {site.folder}/nginx.pid; events {{}}
        http {{ access_log off; {temporary}
            server {{
                listen {address} ssl; ssl_certificate {certificate}; ssl_certificate_key {key};
                location / {{ proxy_pass http://{upstream}; }}
                location = /link {{
                    proxy_pass http://{upstream};
                    proxy_http_version 1.1;
                    proxy_set_header Upgrade $http_upgrade;
                    proxy_set_header Connection upgrade;
                }}
            }}
        }}""")
    site.spawn(["nginx", "-e", "stderr", "-c", str(config)], "nginx.log")
    wait_for("nginx", lambda: listens(address), DEADLINE)


class Relay:
    """Passes TCP connections on while `is_open` is set, and otherwise closes them."""

    def __init__(self, upstream):
        self.upstream, self.is_open = upstream, threading.Event()
        self.server = socket.create_server(("127.0.0.1", 0))
        self.address = "{}:{}".format(*self.server.getsockname())
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with suppress(OSError):
            while True:
                threading.Thread(
                    target=self.relay, args=(self.server.accept()[0],), daemon=True
                ).start()

    def relay(self, near):
        with suppress(OSError), near, socket.create_connection(self.upstream) as far:
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while self.is_open.is_set():
                for end in select.select([near, far], [], [], 0.2)[0]:
                    if not (data := end.recv(65536)):
                        return
                    (far if end is near else near).sendall(data)

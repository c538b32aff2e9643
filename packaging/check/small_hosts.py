"""Runs the armhf agent in an emulator, and the static agents in a root without libraries.

Each agent enrols with this host's control plane, and checks HTTP and HTTPS targets by name. The
emulated agents run after 2038, when a 32-bit `time_t` has overflowed.
"""

import contextlib
import http.server
import platform
import shutil
import socket
import ssl
import threading
from functools import partial
from pathlib import Path

from apt_and_rpm import RELEASE
from product import UP_SECONDS, Product, free_port
from root import FOLDER, TARGET, TREE, Root, fail, run_here, say

AGENT = "usr/bin/hyperverge-agent"
CONTROL_PLANE = "usr/bin/hyperverge-control-plane"
DAYS_AHEAD = 20 * 365
CERTIFICATE_DAYS = 90
MAX_CLOCK_SKEW_MS = 60_000


class HttpsTarget(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class UnpackedRoot(Root):
    """Runs unpacked binaries as root. `launcher` is the command that starts the agent."""

    def __init__(self, path: Path, launcher: list[str], environment: list[str]) -> None:
        super().__init__(path)
        self.launcher = launcher
        self.environment = environment

    def command(self, *words: str, user: str | None = None) -> list[str]:
        # Relative paths have the same meaning inside and outside a chroot.
        relative_words = [word.removeprefix("/") for word in words]
        if relative_words[0] == AGENT:
            state_dir = f"HYPERVERGE_STATE_DIR={self.path}/state"
            prefix = [state_dir, "SSL_CERT_FILE=target.pem", *self.launcher]
        else:
            prefix = [f"HYPERVERGE_DATABASE__URL=sqlite://{self.path}/data/control-plane.db"]
        return ["env", f"--chdir={self.path}", *self.environment, *prefix, *relative_words]


def future_environment() -> list[str]:
    """Moves a process's clock forward. An emulator passes the changed time on to its guest."""
    [library] = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    return [f"LD_PRELOAD={library}", f"FAKETIME=+{DAYS_AHEAD}d", "FAKETIME_DONT_FAKE_MONOTONIC=1"]


def prepare_root(path: Path, agent: Path, control_plane: Path) -> None:
    shutil.rmtree(path, ignore_errors=True)
    for directory in ("usr/bin", "data", "etc/hyperverge"):
        (path / directory).mkdir(parents=True)
    shutil.copy(agent, path / AGENT)
    (path / CONTROL_PLANE).symlink_to(control_plane)

    (path / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (path / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
    # A static binary can't load this module, so name lookups must ignore the file.
    (path / "etc/nsswitch.conf").write_text("hosts: myhostname [UNAVAIL=return] files\n")


def serve_https(root: UnpackedRoot) -> http.server.HTTPServer:
    """Starts a target whose certificate is valid only at the root's date."""
    certificate, key = root.path / "target.pem", root.path / "target.key"
    run_here(
        *("env", *root.environment, "openssl", "req", "-x509", "-noenc", "-newkey", "rsa:2048"),
        *("-days", str(CERTIFICATE_DAYS), "-subj", "/CN=localhost"),
        *("-addext", "subjectAltName=DNS:localhost", "-addext", "basicConstraints=CA:false"),
        *("-out", certificate, "-keyout", key),
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), HttpsTarget)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def configure(product: Product) -> None:
    """Advertises the control plane by name, so that the agent has to use glibc's resolver."""
    directory = product.root.path / "etc/hyperverge"
    link_port = free_port(socket.SOCK_DGRAM)
    (directory / "control-plane.toml").write_text(
        f'server.listen = "{product.base.removeprefix("http://")}"\n'
        f'server.public_url = "{product.base.replace("127.0.0.1", "localhost")}"\n'
        f'link.listen = "127.0.0.1:{link_port}"\n'
        f'link.advertise = ["localhost:{link_port}"]\n'
    )
    (directory / "agent.toml").write_text(
        f'server.listen = "{product.agent_base.removeprefix("http://")}"\n'
        'egress.allow = ["127.0.0.1", "::1"]\n'
    )


def is_up(product: Product, monitor: str) -> bool:
    results = product.call("GET", f"/api/v1/monitors/{monitor}/results")["items"]
    return any(result["outcome"] == "ok" for result in results)


def check_agent(root: UnpackedRoot) -> None:
    https_target = serve_https(root)
    with contextlib.closing(Product(root, root.path)) as product:
        configure(product)
        product.start_control_plane()
        product.watch()

        for scheme, server in (("http", product.target), ("https", https_target)):
            target = f"{scheme}://localhost:{server.server_port}/"
            spec = {"name": scheme, "target": target, "interval": "10s", "timeout": "10s"}
            monitor = product.call("POST", "/api/v1/monitors", spec)["id"]
            product.wait(f"{target} is up", UP_SECONDS, partial(is_up, product, monitor))

        # Results use the control plane's time, so only the skew shows the agent's own clock.
        [agent] = product.call("GET", "/api/v1/agents")["items"]
        if abs(agent["wall_skew_ms"]) > MAX_CLOCK_SKEW_MS:
            fail(f"the agent's clock is wrong by {agent['wall_skew_ms']} ms")
        product.stop("agent")
    https_target.shutdown()


def check_armhf(agent: Path, control_plane: Path) -> None:
    run_here(TREE / "scripts/set-up", "qemu", "faketime")
    path = FOLDER / "small-host"
    prepare_root(path, agent, control_plane)
    # The guest can't load this host's libfaketime, and must not need it.
    emulator = ["qemu-arm", "-L", "/usr/arm-linux-gnueabihf", "-U", "LD_PRELOAD"]
    check_agent(UnpackedRoot(path, emulator, future_environment()))


def check_static(agent: Path, control_plane: Path) -> None:
    path = FOLDER / "small-host"
    prepare_root(path, agent, control_plane)
    # The getrandom crate looks its function up with dlsym, so a static binary uses these devices.
    (path / "dev").mkdir()
    run_here("cp", "--archive", "/dev/random", "/dev/urandom", path / "dev")
    check_agent(UnpackedRoot(path, ["chroot", str(path)], []))


def check_small_hosts() -> None:
    unpacked = FOLDER / "unpacked"
    shutil.rmtree(unpacked, ignore_errors=True)
    architecture = run_here("dpkg", "--print-architecture")
    [package] = RELEASE.glob(f"apt/pool/hyperverge-control-plane_*_{architecture}.deb")
    run_here("dpkg-deb", "--extract", package, unpacked)
    control_plane = unpacked / CONTROL_PLANE

    for package in RELEASE.glob("apt/pool/hyperverge-agent_*_armhf.deb"):
        run_here("dpkg-deb", "--extract", package, unpacked)
        check_armhf(unpacked / AGENT, control_plane)
        say(f"{package.name}: the agent works in an emulator, after 2038")

    version = run_here(TREE / "scripts/version")
    for machine, check in ((platform.machine(), check_static), ("armv7", check_armhf)):
        name = f"hyperverge-agent-{version}-linux-{machine}"
        archive = TARGET / f"archives/{name}.tar.gz"
        if not archive.exists():
            say(f"skipping {archive.name}, because `make archives` hasn't built it")
            continue
        run_here("tar", "--extract", "--file", archive, "--directory", unpacked)
        check(unpacked / name / "hyperverge-agent", control_plane)
        say(f"{archive.name}: the static agent works")

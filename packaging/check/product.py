"""A control plane, an agent and one monitor, run from installed packages as their services would run them."""

import contextlib
import http.server
import json
import pathlib
import signal
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from root import Root, fail, say

READY_SECONDS = 60
UP_SECONDS = 120
STOP_SECONDS = 60
CONFIG = {name: ["--config", f"/etc/hyperverge/{name}.toml"] for name in ("control-plane", "agent")}
USERS = {"control-plane": "hyperverge", "agent": "hyperverge-agent"}
OWNER = {"email": "owner@example.com", "password": "a long enough pass phrase"}
# No proxy of the environment stands between us and loopback.
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def free_port(kind: int) -> int:
    with socket.socket(socket.AF_INET, kind) as one:
        one.bind(("127.0.0.1", 0))
        return int(one.getsockname()[1])


class Target(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"well\n")

    def log_message(self, format: str, *arguments: object) -> None:
        pass


class Product:
    def __init__(self, root: Root, logs: pathlib.Path) -> None:
        self.root, self.logs = root, logs
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.base = f"http://127.0.0.1:{free_port(socket.SOCK_STREAM)}"
        self.agent_base = f"http://127.0.0.1:{free_port(socket.SOCK_STREAM)}"
        self.token: str | None = None
        self.monitor = ""
        self.target = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Target)
        self.target_url = f"http://127.0.0.1:{self.target.server_port}/"
        threading.Thread(target=self.target.serve_forever, daemon=True).start()

    def configure(self) -> None:
        link = free_port(socket.SOCK_DGRAM)
        self.root.set(
            "control-plane.toml",
            listen=('listen = "127.0.0.1:4000"', f'listen = "{self.base[7:]}"'),
            public_url=('public_url = "http://127.0.0.1:4000"', f'public_url = "{self.base}"'),
            link=('listen = "0.0.0.0:4433"', f'listen = "127.0.0.1:{link}"'),
        )
        self.root.set(
            "agent.toml",
            listen=('listen = "127.0.0.1:4001"', f'listen = "{self.agent_base[7:]}"'),
            allow=("allow = []", 'allow = ["127.0.0.0/8"]'),
        )

    def start(self, name: str, command: str) -> None:
        words = [f"/usr/bin/hyperverge-{name}", command, *CONFIG[name]]
        self.processes[name] = self.root.start(self.logs / f"{name}.log", *words, user=USERS[name])

    def start_control_plane(self) -> None:
        self.start("control-plane", "serve")
        began = time.monotonic()
        self.wait("the control plane is ready", READY_SECONDS, lambda: self.ask(self.base, "/ready"))
        say(f"the control plane was ready after {time.monotonic() - began:.2f} s")

    def watch(self) -> None:
        """Registers an owner, enrols an agent, and waits until it sees the target."""
        self.call("POST", "/auth/register", OWNER)
        self.token = self.call("POST", "/auth/login", OWNER)["access_token"]
        token = self.call("POST", "/api/v1/enrollment-tokens", {"region": "here"})["token"]
        self.root.run("/usr/bin/hyperverge-agent", "enroll", token, *CONFIG["agent"], user=USERS["agent"])
        self.start("agent", "run")
        spec = {"name": "check", "target": self.target_url, "interval": "1s", "timeout": "1s"}
        self.monitor = self.call("POST", "/api/v1/monitors", spec)["id"]
        self.wait("the monitor is up", UP_SECONDS, lambda: self.regions() == ["up"])
        say("an agent enrolled, and its monitor is up")

    def regions(self) -> list[str]:
        return [one["state"] for one in self.call("GET", f"/api/v1/monitors/{self.monitor}/regions")["items"]]

    def slots(self) -> list[int]:
        """The checks that are stored, newest first."""
        return [one["slot"] for one in self.call("GET", f"/api/v1/monitors/{self.monitor}/results?limit=200")["items"]]

    def spooled(self) -> float:
        text = self.ask(self.agent_base, "/metrics") or ""
        return sum(float(line.rsplit(" ", 1)[1]) for line in text.splitlines() if line.startswith("agent_spool_batches"))

    def ask(self, base: str, path: str) -> str | None:
        try:
            with OPENER.open(base + path, timeout=5) as answer:
                return str(answer.read().decode())
        except urllib.error.HTTPError:
            return None

    def call(self, method: str, path: str, body: object = None) -> Any:
        request = urllib.request.Request(self.base + path, method=method)
        request.add_header("Content-Type", "application/json")
        if self.token:
            request.add_header("Authorization", f"Bearer {self.token}")
        try:
            with OPENER.open(request, None if body is None else json.dumps(body).encode(), timeout=10) as answer:
                return json.loads(answer.read())
        except urllib.error.HTTPError as refused:
            fail(f"{method} {path}: {refused.code} {refused.read().decode(errors='replace')}")

    def wait(self, what: str, seconds: float, is_so: Callable[[], object]) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            for name, process in self.processes.items():
                if process.poll() is not None:
                    fail(f"{what}: {name} ended with {process.returncode}, see {self.logs}")
            with contextlib.suppress(OSError):
                if is_so():
                    return
            time.sleep(0.02)
        fail(f"not within {seconds} s: {what}; see {self.logs}")

    def stop(self, name: str) -> None:
        process = self.processes.pop(name)
        process.send_signal(signal.SIGTERM)
        try:
            status = process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            fail(f"{name} did not end within {STOP_SECONDS} s of SIGTERM")
        if status != 0:
            fail(f"{name} ended with {status} on SIGTERM")

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
        self.target.shutdown()

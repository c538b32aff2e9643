"""Runs OpenTofu with the CLI as its provider. It uses only a local mirror, never a registry."""

import json
import os
import subprocess
import threading
from contextlib import suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .case import BIN_DIR, FleetCase

TOFU = os.environ.get("HYPERVERGE_TEST_TERRAFORM", "tofu")
COMMAND_TIMEOUT = 600
# This address is never contacted, because these tests start no agent.
TARGET = "http://127.0.0.1:9/"
FOREIGN_RESPONSES = {
    "other service": (404, b'{"title": "Not Found", "detail": "route not found"}'),
    "empty object": (200, b"{}"),
}
REQUIRED_PROVIDERS = """
terraform {
  required_providers {
    hyperverge = { source = "hyperverge/hyperverge" }
  }
}
"""


class Expression(str):
    """HCL that `to_hcl` leaves unquoted."""

    __slots__ = ()


def to_hcl(value):
    if isinstance(value, Expression):
        return value
    if isinstance(value, dict):
        entries = (f"{to_hcl(key)} = {to_hcl(item)}" for key, item in value.items())
        return "{ " + ", ".join(entries) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(to_hcl, value)) + "]"
    return json.dumps(value, ensure_ascii=False).replace("${", "$${").replace("%{", "%%{")


def resource(resource_type, label, /, **attributes):
    lines = "".join(f"  {name} = {to_hcl(value)}\n" for name, value in attributes.items())
    return f'resource "hyperverge_{resource_type}" "{label}" {{\n{lines}}}\n'


def monitor(label, **attributes):
    return resource("monitor", label, **{"name": label, "target": TARGET} | attributes)


class Module:
    """A root module in its own directory."""

    def __init__(self, directory, url, token):
        self.directory = directory
        directory.mkdir()
        (directory / "cli.tfrc").touch()
        self.environment = {
            "PATH": f"{BIN_DIR}:{os.environ['PATH']}",
            "HOME": str(directory),
            "TF_CLI_CONFIG_FILE": str(directory / "cli.tfrc"),
            "CHECKPOINT_DISABLE": "1",
            "HYPERVERGE_URL": url,
            "HYPERVERGE_TOKEN": token,
        }

    def init(self, mirror):
        (self.directory / "providers.tf").write_text(REQUIRED_PROVIDERS)
        self.run("init", f"-plugin-dir={mirror}")

    def write(self, *blocks):
        (self.directory / "main.tf").write_text("\n".join(blocks))

    def execute(self, *command, code=0):
        result = subprocess.run(
            command,
            cwd=self.directory,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=COMMAND_TIMEOUT,
            check=False,
        )
        assert result.returncode == code, f"{command} returned {result.returncode}\n{result.stdout}"
        return result.stdout

    def run(self, command, *arguments, code=0):
        return self.execute(TOFU, command, "-no-color", *arguments, code=code)

    def assert_plan_is_empty(self):
        self.run("plan", "-detailed-exitcode")

    def apply(self, *blocks):
        """Applies the blocks, or the current ones, and asserts that the next plan is empty."""
        if blocks:
            self.write(*blocks)
        output = self.run("apply", "-auto-approve")
        self.assert_plan_is_empty()
        return output

    def errors(self, command, *arguments):
        """Runs a command that must fail, and returns its error diagnostics."""
        lines = self.run(command, "-json", *arguments, code=1).splitlines()
        diagnostics = [json.loads(line).get("diagnostic") for line in lines]
        return [item for item in diagnostics if item and item["severity"] == "error"]

    def planned_actions(self):
        events = map(json.loads, self.run("plan", "-json").splitlines())
        changes = [event["change"] for event in events if event["type"] == "planned_change"]
        return {change["resource"]["addr"]: change["action"] for change in changes}

    def state_text(self):
        return (self.directory / "terraform.tfstate").read_text()

    def state(self, label):
        resources = json.loads(self.state_text())["resources"]
        (found,) = (item for item in resources if item["name"] == label)
        return found["instances"][0]["attributes"]


class Proxy(ThreadingHTTPServer):
    """Forwards requests to the control plane, and records each method, path and status.

    `fault` can be `request` or `response`, which drops that half of every write. `404` and the
    keys of `FOREIGN_RESPONSES` replace every response.
    """

    request_queue_size = 64

    def __init__(self, upstream):
        super().__init__(("127.0.0.1", 0), ProxyHandler)
        self.upstream = upstream
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.fault = None
        self.requests = []


class ProxyHandler(BaseHTTPRequestHandler):
    def forward(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        if self.server.fault == "404":
            self.send_error(404)
            return
        if self.server.fault in FOREIGN_RESPONSES:
            self.respond(*FOREIGN_RESPONSES[self.server.fault])
            return
        fault = self.server.fault if self.command != "GET" else None
        if fault == "request":
            return

        upstream = HTTPConnection(self.server.upstream)
        upstream.request(self.command, self.path, body, dict(self.headers))
        response = upstream.getresponse()
        content = response.read()
        upstream.close()
        self.server.requests.append((self.command, self.path, response.status))
        if fault == "response":
            return

        self.respond(response.status, content)

    def respond(self, status, content):
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        with suppress(ConnectionError):
            self.wfile.write(content)

    do_GET = do_POST = do_DELETE = forward

    def log_message(self, *_arguments):
        pass


class TerraformCase(FleetCase):
    def setUp(self):
        super().setUp()
        self.start_control_plane()
        self.mirror = self.directory / "mirror"
        install = [BIN_DIR / "hyperverge", "terraform", "install", "--dir", self.mirror]
        subprocess.run(install, check=True, capture_output=True)
        self.module = self.new_module("main", role="admin")

    def new_module(self, name, **token):
        secret = self.api.call("POST", "api-tokens", {"name": name, **token})["token"]
        module = Module(self.directory / name, f"http://{self.installation.address}", secret)
        module.init(self.mirror)
        return module

    def start_proxy(self):
        """Sends the requests of the main module through a proxy."""
        proxy = self.enterContext(Proxy(self.installation.address))
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)
        self.module.environment["HYPERVERGE_URL"] = proxy.url
        return proxy

    def names(self, collection):
        items = self.api.items(collection)
        return sorted(item["name"] for item in items if item.get("state") != "expired")

"""Runs a real `kube-apiserver` and `etcd` on loopback for tests. The cluster runs no pods."""

import json
import secrets
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from harness.addresses import free_address
from harness.clock import HarnessError, wait_for
from harness.limits import SETTLE_TIMEOUT, STOP_TIMEOUT


class Cluster:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.token = secrets.token_hex(16)
        self.address = free_address("127.0.0.1")
        self.etcd_url = f"http://{free_address('127.0.0.1')}"
        self.ca_file = directory / "certificates/apiserver.crt"
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def open(self) -> None:
        (self.directory / "tokens.csv").write_text(f"{self.token},admin,admin,system:masters\n")
        subprocess.run(
            ["openssl", "genrsa", "-out", "accounts.key", "2048"], cwd=self.directory, check=True
        )
        peer_url = f"http://{free_address('127.0.0.1')}"
        client_options = {
            "listen-client-urls": self.etcd_url,
            "advertise-client-urls": self.etcd_url,
        }
        self.spawn("etcd", {"data-dir": "etcd", "listen-peer-urls": peer_url, **client_options})
        self.start_api_server()

    def close(self) -> None:
        for program in list(self.processes):
            self.kill(program)

    def spawn(self, program: str, options: Mapping[str, str]) -> None:
        with (self.directory / f"{program}.log").open("ab") as log:
            command = [program, *(f"--{name}={value}" for name, value in options.items())]
            self.processes[program] = subprocess.Popen(
                command, cwd=self.directory, stdout=log, stderr=log
            )

    def kill(self, program: str) -> None:
        process = self.processes.pop(program)
        process.kill()
        process.wait(STOP_TIMEOUT)

    def start_api_server(self) -> None:
        host, port = self.address.split(":")
        options = {
            "etcd-servers": self.etcd_url,
            "cert-dir": "certificates",
            "bind-address": host,
            "advertise-address": host,
            "secure-port": port,
            "token-auth-file": "tokens.csv",
            "authorization-mode": "RBAC",
            "service-cluster-ip-range": "10.96.0.0/24",
            "service-account-key-file": "accounts.key",
            "service-account-signing-key-file": "accounts.key",
            "service-account-issuer": f"https://{self.address}",
            "endpoint-reconciler-type": "none",
        }
        self.spawn("kube-apiserver", options)
        wait_for(
            "the API server",
            lambda: self.try_kubectl("get", "--raw", "/readyz").returncode == 0,
            SETTLE_TIMEOUT,
        )

    def try_kubectl(self, *arguments: str, text: str = "") -> "subprocess.CompletedProcess[str]":
        command = [
            "kubectl",
            "--kubeconfig=/dev/null",
            f"--cache-dir={self.directory}/cache",
            f"--token={self.token}",
        ]
        command += [
            f"--server=https://{self.address}",
            f"--certificate-authority={self.ca_file}",
            *arguments,
        ]
        return subprocess.run(command, input=text, capture_output=True, text=True, check=False)

    def kubectl(self, *arguments: str, text: str = "") -> str:
        result = self.try_kubectl(*arguments, text=text)
        if result.returncode != 0:
            raise HarnessError(f"kubectl {' '.join(arguments)}: {result.stderr}")
        return result.stdout

    def create(self, objects: Sequence[Mapping[str, object]]) -> None:
        self.kubectl(
            "create",
            "-f",
            "-",
            text=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}),
        )

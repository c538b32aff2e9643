"""Runs local secret managers with dummy credentials: Vault, and moto (an AWS mock)."""

import json
import os
import re
import subprocess
from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from harness.addresses import free_address
from harness.api import Api
from harness.clock import HarnessError, wait_for
from harness.limits import REQUEST_TIMEOUT, START_TIMEOUT
from harness.programs import Config

VAULT_TOKEN = "made-up-token"
AWS_REGION = "eu-west-1"
AWS_KEY_ID = "MADEUPKEYID"
AWS_SECRET_KEY = "made-up-key"


class IsolatedServer:
    """A server process with its own home directory and environment. It inherits no credentials."""

    def __init__(self, command: list[str], home: Path, variables: Mapping[str, str]) -> None:
        home.mkdir()
        self.log = home / "log"
        environment = {"PATH": os.environ["PATH"], "HOME": str(home), **variables}
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment
            )

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Vault(IsolatedServer):
    def __init__(self, directory: Path) -> None:
        self.api = Api(free_address("127.0.0.1"))
        self.api.token = VAULT_TOKEN
        options = [
            "-dev-no-store-token",
            f"-dev-root-token-id={VAULT_TOKEN}",
            f"-dev-listen-address={self.api.address}",
        ]
        super().__init__(["vault", "server", "-dev", *options], directory / "vault", {})

    def wait_until_ready(self) -> None:
        wait_for(
            "Vault",
            lambda: self.api.responds_ok("/v1/secret/config") and bool(self.unseal_keys()),
            START_TIMEOUT,
        )

    def settings(self) -> Config:
        return {
            "secrets.vault_url": f"http://{self.api.address}",
            "secrets.vault_token": VAULT_TOKEN,
        }

    def write(self, path: str, value: str) -> str:
        """Stores a value in Vault. Returns the string to use as a secret's `source`."""
        self.api.call("POST", f"/v1/secret/data/{path}", {"data": {"value": value}})
        return f"vault:secret/data/{path}#value"

    def seal(self) -> None:
        """Simulates a Vault outage by sealing Vault.

        Stopping the dev server would erase its data.
        """
        self.api.call("POST", "/v1/sys/seal")

    def unseal(self) -> None:
        self.api.call("POST", "/v1/sys/unseal", {"key": self.unseal_keys()[0]})

    def unseal_keys(self) -> list[str]:
        return re.findall(r"Unseal Key: (\S+)\n", self.log.read_text())


class Moto(IsolatedServer):
    def __init__(self, directory: Path) -> None:
        self.api = Api(free_address("127.0.0.1"))
        self.names: set[str] = set()
        host, port = self.api.address.split(":")
        aws_variables = {
            "AWS_ACCESS_KEY_ID": AWS_KEY_ID,
            "AWS_SECRET_ACCESS_KEY": AWS_SECRET_KEY,
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        super().__init__(
            ["moto_server", "--host", host, "--port", port], directory / "moto", aws_variables
        )

    def wait_until_ready(self) -> None:
        wait_for("moto", lambda: self.api.responds_ok("/moto-api/"), START_TIMEOUT)

    def settings(self) -> Config:
        return {
            "secrets.aws_url": f"http://{self.api.address}",
            "secrets.aws_region": AWS_REGION,
            "secrets.aws_access_key_id": AWS_KEY_ID,
            "secrets.aws_secret_access_key": AWS_SECRET_KEY,
        }

    def write(self, name: str, value: str) -> str:
        """Stores a value in the AWS mock. Returns the string to use as a secret's `source`."""
        action, field = (
            ("PutSecretValue", "SecretId") if name in self.names else ("CreateSecret", "Name")
        )
        self.call(action, {field: name, "SecretString": json.dumps({"value": value})})
        self.names.add(name)
        return f"aws:{name}#value"

    def call(self, action: str, body: Mapping[str, str]) -> None:
        # moto ignores the signature, but it reads the AWS region and service name from this header.
        scope = f"{AWS_KEY_ID}/20260101/{AWS_REGION}/secretsmanager/aws4_request"
        headers = {
            "authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
            "content-type": "application/x-amz-json-1.1",
            "x-amz-target": f"secretsmanager.{action}",
        }
        with closing(HTTPConnection(self.api.address, timeout=REQUEST_TIMEOUT)) as connection:
            connection.request("POST", "/", json.dumps(body), headers)
            response = connection.getresponse()
            if response.status != 200:
                raise HarnessError(
                    f"moto answers {action} with {response.status}: {response.read().decode()}"
                )

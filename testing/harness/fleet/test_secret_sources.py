"""Tests for reading secrets from mocks of Vault and AWS.

The `secrets` campaign uses a real Vault.
"""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

from .case import FleetCase

STS_CREDENTIALS = (
    "<AccessKeyId>MADEUPROLE</AccessKeyId>"
    "<SecretAccessKey>made/up</SecretAccessKey><SessionToken>made+up</SessionToken>"
)


class MockSecretManager(BaseHTTPRequestHandler):
    def send(self, status, body="", headers=()):
        self.send_response(status if self.headers["user-agent"] else 403)
        for name, value in (*headers, ("content-length", len(body))):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self):
        if (self.headers["x-vault-request"], self.headers["x-vault-token"]) != ("true", "made-up"):
            self.send(412)
        elif self.path.startswith("/v1/"):
            self.send(307, headers=[("location", f"/active{self.path}")])
        else:
            data = None if self.path.endswith("deleted") else {"value": "from Vault"}
            self.send(
                200 if data else 404,
                json.dumps({"data": {"data": data, "metadata": {"version": 2}}}),
            )

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"])).decode()
        if self.path == "/sts":
            is_valid_token = parse_qs(body)["WebIdentityToken"] == ["of-the-pod"]
            if is_valid_token:
                self.send(200, STS_CREDENTIALS)
            else:
                self.send(400, "<Code>InvalidIdentityToken</Code>")
        else:
            has_role_credentials = (
                "Credential=MADEUPROLE/" in self.headers["authorization"]
                and self.headers["x-amz-security-token"] == "made+up"
            )
            self.send(
                200 if has_role_credentials else 403, json.dumps({"SecretString": "from AWS"})
            )


class SecretSources(FleetCase):
    def setUp(self):
        super().setUp()
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), MockSecretManager))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}"
        self.token_file = self.directory / "token"
        secrets = {
            "allow": ["vault:secret/", "aws:shop/"],
            "vault_url": url,
            "vault_token": "made-up",
            "aws_region": "eu-west-1",
        }
        secrets |= {
            "aws_url": url,
            "aws_sts_url": f"{url}/sts",
            "aws_role_arn": "arn:aws:iam::1:role/made-up",
        }
        secrets |= {"aws_web_identity_token_path": str(self.token_file)}
        # Use the webhook receiver as the proxy, so that any proxied request is recorded.
        self.start_control_plane(
            {f"secrets.{key}": value for key, value in secrets.items()}
            | {"egress.proxy": f"http://{self.installation.webhook}"}
        )

    def create_secret(self, source):
        status, body = self.api.raw_request(
            "POST", "/api/v1/secrets", {"name": "A", "hosts": ["example.com"], "source": source}
        )
        return status, body.decode()

    def test_vault_standby_redirect_on_loopback_bypasses_proxy(self):
        self.assertIn("deleted or destroyed", self.create_secret("vault:secret/data/deleted")[1])
        self.assertEqual(self.create_secret("vault:secret/data/shop")[0], 201)
        self.assertEqual(self.notifications, [])

    def test_aws_role_is_assumed_with_current_token(self):
        self.token_file.write_text("expired")
        self.assertIn("InvalidIdentityToken", self.create_secret("aws:shop/key")[1])
        self.token_file.write_text("of-the-pod\n")
        self.assertEqual(self.create_secret("aws:shop/key")[0], 201)

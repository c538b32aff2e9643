"""Tests for Valkey and Redis checks, with a shared password and with ACL users."""

from .case import (
    CONDA_DIR,
    HOST,
    PASSWORD,
    WRONG_PASSWORD,
    CheckVariant,
    ServerCase,
    free_port,
    is_listening,
    run,
)


class Redis(ServerCase):
    def start_server(self, server, password):
        """Starts the server. Returns (plaintext port, TLS port)."""
        plain_port = free_port()
        tls_port = free_port()
        user_options = [
            "--user",
            "monitor",
            "on",
            f">{PASSWORD}",
            "+ping",
            "--user",
            "bare",
            "on",
            "nopass",
            "+ping",
        ]
        tls_options = [
            "--tls-port",
            tls_port,
            "--tls-cert-file",
            self.certificate,
            "--tls-key-file",
            self.key,
            "--tls-auth-clients",
            "no",
        ]
        base_options = [
            "--bind",
            HOST,
            "--port",
            plain_port,
            "--save",
            "",
            "--protected-mode",
            "no",
            "--requirepass",
            password,
        ]
        self.start(
            server, *base_options, *user_options, *tls_options, ready=lambda: is_listening(tls_port)
        )
        return plain_port, tls_port

    def build_variants(self, server, client, password):
        plain_port, tls_port = self.start_server(server, password)

        def create_variant(login, reason=None, ca_file=None):
            monitor = {
                "kind": "redis",
                "target": f"{HOST}:{tls_port if ca_file else plain_port}",
                "login": login,
            }
            arguments = [client, "-h", HOST, "-p", tls_port if ca_file else plain_port]
            if ca_file:
                monitor |= {
                    "login": login | {"security": "tls"},
                    "tls": {"ca": ca_file.read_text()},
                }
                arguments += ["--tls", "--cacert", ca_file]

            if "username" in login:
                arguments += ["--user", login["username"]]
            if login:
                arguments += ["--pass", login.get("password", "")]
            # A check without credentials only verifies that the server speaks the Redis protocol. A
            # NOAUTH error therefore counts as success.
            accepted_replies = ("PONG",) if login else ("PONG", "NOAUTH")
            return CheckVariant(
                monitor, lambda: run(*arguments, "PING").stdout.startswith(accepted_replies), reason
            )

        variants = [
            create_variant({}),
            create_variant({"password": PASSWORD}),
            create_variant({"password": PASSWORD}, ca_file=self.certificate),
        ]
        if password:
            variants += [
                create_variant({"password": WRONG_PASSWORD}, "redis_login"),
                create_variant({"username": "monitor", "password": PASSWORD}),
                create_variant({"username": "monitor", "password": WRONG_PASSWORD}, "redis_login"),
                create_variant({"username": "bare"}),
                create_variant(
                    {"password": PASSWORD}, "tls_self_signed", self.untrusted_certificate
                ),
            ]
        return variants

    def check_with_and_without_password(self, server, client):
        version = self.run_checked(client, "--version")
        self.compare_variants(
            version,
            self.build_variants(server, client, PASSWORD) + self.build_variants(server, client, ""),
        )

    def test_valkey(self):
        self.check_with_and_without_password(
            CONDA_DIR / "valkey/bin/valkey-server", CONDA_DIR / "valkey/bin/valkey-cli"
        )

    def test_redis(self):
        self.check_with_and_without_password("redis-server", "redis-cli")

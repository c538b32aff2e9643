"""Valkey and Redis, with a password and with users."""

from .case import (
    CONDA,
    HOST,
    PASSWORD,
    WRONG,
    Form,
    ServerCase,
    free_port,
    listens,
    run,
)


class Redis(ServerCase):
    def forms(self, server, client, password):
        plain, secure = free_port(), free_port()
        users = [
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
        tls = [
            "--tls-port",
            secure,
            "--tls-cert-file",
            self.certificate,
            "--tls-key-file",
            self.key,
            "--tls-auth-clients",
            "no",
        ]
        usual = [
            "--bind",
            HOST,
            "--port",
            plain,
            "--save",
            "",
            "--protected-mode",
            "no",
            "--requirepass",
            password,
        ]
        self.start(server, *usual, *users, *tls, ready=lambda: listens(secure))

        def form(login, reason=None, authority=None):
            monitor = {
                "kind": "redis",
                "target": f"{HOST}:{secure if authority else plain}",
                "login": login,
            }
            words = [client, "-h", HOST, "-p", secure if authority else plain]
            if authority:
                monitor |= {
                    "login": login | {"security": "tls"},
                    "tls": {"ca": authority.read_text()},
                }
                words += ["--tls", "--cacert", authority]
            if "username" in login:
                words += ["--user", login["username"]]
            if login:
                words += ["--pass", login.get("password", "")]
            # Without a login, a check only asks whether the server speaks its protocol.
            good = ("PONG",) if login else ("PONG", "NOAUTH")
            return Form(monitor, lambda: run(*words, "PING").stdout.startswith(good), reason)

        forms = [
            form({}),
            form({"password": PASSWORD}),
            form({"password": PASSWORD}, authority=self.certificate),
        ]
        return forms + (
            [
                form({"password": WRONG}, "redis_login"),
                form({"username": "monitor", "password": PASSWORD}),
                form({"username": "monitor", "password": WRONG}, "redis_login"),
                form({"username": "bare"}),
                form({"password": PASSWORD}, "tls_self_signed", self.stranger),
            ]
            if password
            else []
        )

    def both(self, server, client):
        version = self.must(client, "--version")
        self.compare_all(
            version, self.forms(server, client, PASSWORD) + self.forms(server, client, "")
        )

    def test_valkey(self):
        self.both(CONDA / "valkey/bin/valkey-server", CONDA / "valkey/bin/valkey-cli")

    def test_redis(self):
        self.both("redis-server", "redis-cli")

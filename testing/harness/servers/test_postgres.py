"""PostgreSQL and PgBouncer, with each method for passwords."""

import os
import shutil
from itertools import product
from pathlib import Path

from .case import (
    CONDA,
    HOST,
    PASSWORD,
    ROOT,
    WRONG,
    Form,
    ServerCase,
    free_port,
    listens,
    succeeds,
)

# SASLprep turns the first into `pä2ss`, and forbids the second.
PASSWORDS = {"unicode": "pä²ss", "forbidden": "pä²ss\ue000"}
METHODS = {"scram": "scram-sha-256", "unicode": "scram-sha-256", "forbidden": "scram-sha-256"}
METHODS |= {"md5": "md5", "plain": "password", "trusted": "trust"}


class Postgres(ServerCase):
    def open(self, programs):
        """PostgreSQL refuses to run as root."""
        self.programs, self.port, data = programs, free_port(), self.folder / "data"
        shutil.chown(self.key, "postgres")
        self.must(
            programs / "initdb",
            "--no-sync",
            "--encoding=UTF8",
            "--locale=C",
            data,
            user="postgres",
            cwd=self.folder,
        )
        rules = "".join(f"host all {user} all {method}\n" for user, method in METHODS.items())
        (data / "pg_hba.conf").write_text(f"local all all trust\n{rules}")
        settings = {
            "listen_addresses": HOST,
            "port": self.port,
            "unix_socket_directories": self.folder,
            "fsync": "off",
        }
        settings |= {"ssl": "on", "ssl_cert_file": self.certificate, "ssl_key_file": self.key}
        sql = (
            programs / "psql",
            "-XAt",
            "-h",
            self.folder,
            "-p",
            self.port,
            "-U",
            "postgres",
            "-c",
        )
        options = [f"--{name}={value}" for name, value in settings.items()]
        self.start(
            programs / "postgres",
            "-D",
            data,
            *options,
            user="postgres",
            cwd=self.folder,
            ready=succeeds(*sql, "SELECT 1"),
        )
        for user in METHODS:
            stored = "md5" if user == "md5" else "scram-sha-256"
            self.must(
                *sql,
                f"SET password_encryption = '{stored}'; CREATE USER {user} PASSWORD '{PASSWORDS.get(user, PASSWORD)}'",
            )
        return "PostgreSQL " + self.must(*sql, "SHOW server_version")

    def form(self, port, login, reason=None, authority=None):
        login = {"database": "postgres"} | login
        monitor = {"kind": "postgres", "target": f"{HOST}:{port}", "login": login}
        place = f"host={HOST} port={port} user={login['username']} dbname={login['database']} sslmode=disable"
        if login["security"] == "starttls":
            authority = authority or self.certificate
            monitor["tls"] = {"ca": authority.read_text()}
            place += f" sslmode=verify-ca sslrootcert={authority}"
        environment = os.environ | {"PGPASSWORD": login["password"]}
        return Form(
            monitor,
            succeeds(self.programs / "psql", "-Xw", place, "-c", "SELECT 1", env=environment),
            reason,
        )

    def forms(self, port, methods):
        forms = []
        for (user, method), security in product(methods.items(), ("none", "starttls")):
            login = {
                "security": security,
                "username": user,
                "password": PASSWORDS.get(user, PASSWORD),
            }
            refused = None if method == "trust" else "postgres_login"
            pair = [self.form(port, login), self.form(port, login | {"password": WRONG}, refused)]
            # A check never sends the password itself without TLS.
            if (method, security) == ("password", "none"):
                pair = [
                    Form(one.monitor, one.client, "unsupported_spec", is_unsupported=True)
                    for one in pair
                ]
            forms += pair
        return [
            *forms,
            self.form(port, login | {"database": "nowhere"}, "postgres_login"),
            self.form(port, login | {"username": "nobody"}, "postgres_login"),
            self.form(port, login, "tls_self_signed", self.stranger),
            Form(
                {"kind": "postgres", "target": f"{HOST}:{port}"},
                succeeds(self.programs / "pg_isready", "-h", HOST, "-p", port),
            ),
        ]

    def debians(self):
        return Path(self.must(ROOT / "scripts/with-postgres", "--find"))

    def test_postgres_15(self):
        self.compare_all(self.open(self.debians()), self.forms(self.port, METHODS))

    def test_postgres_18(self):
        self.compare_all(self.open(CONDA / "postgres-18/bin"), self.forms(self.port, METHODS))

    def test_pgbouncer(self):
        self.open(self.debians())
        (self.folder / "users").write_text(f'"scram" "{PASSWORD}"\n')
        version = self.must("pgbouncer", "--version").splitlines()[0]
        for method, name in (
            ("md5", "md5"),
            ("scram-sha-256", "scram-sha-256"),
            ("password", "plain"),
        ):
            port, file = free_port(), self.folder / f"{name}.ini"
            file.write_text(
                f"[databases]\npostgres = host={HOST} port={self.port}\n[pgbouncer]\nlisten_addr = {HOST}\nlisten_port = {port}\n"
                f"unix_socket_dir =\nauth_type = {name}\nauth_file = {self.folder}/users\nclient_tls_sslmode = allow\n"
                f"client_tls_cert_file = {self.certificate}\nclient_tls_key_file = {self.key}\n"
            )
            self.start("pgbouncer", file, user="postgres", ready=lambda port=port: listens(port))
            self.compare_all(f"{version} with {name}", self.forms(port, {"scram": method}))

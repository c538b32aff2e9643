"""Tests for PostgreSQL and PgBouncer checks, with each authentication method."""

import os
import shutil
from itertools import product
from pathlib import Path

from .case import (
    CONDA_DIR,
    HOST,
    PASSWORD,
    ROOT,
    WRONG_PASSWORD,
    CheckVariant,
    ServerCase,
    create_success_check,
    free_port,
    is_listening,
)

# SCRAM authentication normalises passwords with the SASLprep algorithm. SASLprep turns the first
# password into `pä2ss`, and rejects the second password.
SPECIAL_PASSWORDS = {"unicode": "pä²ss", "forbidden": "pä²ss\ue000"}
AUTH_METHOD_BY_USER = {
    "scram": "scram-sha-256",
    "unicode": "scram-sha-256",
    "forbidden": "scram-sha-256",
}
AUTH_METHOD_BY_USER |= {"md5": "md5", "plain": "password", "trusted": "trust"}


class Postgres(ServerCase):
    def start_database(self, bin_dir):
        """Starts the server as the `postgres` user, and returns its version."""
        self.bin_dir = bin_dir
        self.port = free_port()
        data = self.directory / "data"
        shutil.chown(self.key, "postgres")
        self.run_checked(
            bin_dir / "initdb",
            "--no-sync",
            "--encoding=UTF8",
            "--locale=C",
            data,
            user="postgres",
            cwd=self.directory,
        )

        rules = "".join(
            f"host all {user} all {method}\n" for user, method in AUTH_METHOD_BY_USER.items()
        )
        (data / "pg_hba.conf").write_text(f"local all all trust\n{rules}")
        settings = {
            "listen_addresses": HOST,
            "port": self.port,
            "unix_socket_directories": self.directory,
            "fsync": "off",
        }
        settings |= {"ssl": "on", "ssl_cert_file": self.certificate, "ssl_key_file": self.key}
        psql_command = (
            bin_dir / "psql",
            "-XAt",
            "-h",
            self.directory,
            "-p",
            self.port,
            "-U",
            "postgres",
            "-c",
        )
        options = [f"--{name}={value}" for name, value in settings.items()]
        self.start(
            bin_dir / "postgres",
            "-D",
            data,
            *options,
            user="postgres",
            cwd=self.directory,
            ready=create_success_check(*psql_command, "SELECT 1"),
        )

        for user in AUTH_METHOD_BY_USER:
            encryption = "md5" if user == "md5" else "scram-sha-256"
            self.run_checked(
                *psql_command,
                f"SET password_encryption = '{encryption}'; "
                f"CREATE USER {user} PASSWORD '{SPECIAL_PASSWORDS.get(user, PASSWORD)}'",
            )
        return "PostgreSQL " + self.run_checked(*psql_command, "SHOW server_version")

    def build_variant(self, port, login, reason=None, ca_file=None):
        login = {"database": "postgres"} | login
        monitor = {"kind": "postgres", "target": f"{HOST}:{port}", "login": login}
        conninfo = (
            f"host={HOST} port={port} user={login['username']} "
            f"dbname={login['database']} sslmode=disable"
        )
        if login["security"] == "starttls":
            ca_file = ca_file or self.certificate
            monitor["tls"] = {"ca": ca_file.read_text()}
            conninfo += f" sslmode=verify-ca sslrootcert={ca_file}"

        environment = os.environ | {"PGPASSWORD": login["password"]}
        return CheckVariant(
            monitor,
            create_success_check(
                self.bin_dir / "psql", "-Xw", conninfo, "-c", "SELECT 1", env=environment
            ),
            reason,
        )

    def build_variants(self, port, methods):
        variants = []
        for (user, method), security in product(methods.items(), ("none", "starttls")):
            login = {
                "security": security,
                "username": user,
                "password": SPECIAL_PASSWORDS.get(user, PASSWORD),
            }
            wrong_password_reason = None if method == "trust" else "postgres_login"
            variant_pair = [
                self.build_variant(port, login),
                self.build_variant(
                    port, login | {"password": WRONG_PASSWORD}, wrong_password_reason
                ),
            ]

            # Checks never send a cleartext password without TLS.
            if (method, security) == ("password", "none"):
                variant_pair = [
                    CheckVariant(
                        variant.monitor,
                        variant.reference_client,
                        "unsupported_spec",
                        is_unsupported=True,
                    )
                    for variant in variant_pair
                ]
            variants += variant_pair

        return [
            *variants,
            self.build_variant(port, login | {"database": "nowhere"}, "postgres_login"),
            self.build_variant(port, login | {"username": "nobody"}, "postgres_login"),
            self.build_variant(port, login, "tls_self_signed", self.untrusted_certificate),
            CheckVariant(
                {"kind": "postgres", "target": f"{HOST}:{port}"},
                create_success_check(self.bin_dir / "pg_isready", "-h", HOST, "-p", port),
            ),
        ]

    def system_bin_dir(self):
        return Path(self.run_checked(ROOT / "scripts/with-postgres", "--find"))

    def test_postgres_15(self):
        self.compare_variants(
            self.start_database(self.system_bin_dir()),
            self.build_variants(self.port, AUTH_METHOD_BY_USER),
        )

    def test_postgres_18(self):
        self.compare_variants(
            self.start_database(CONDA_DIR / "postgres-18/bin"),
            self.build_variants(self.port, AUTH_METHOD_BY_USER),
        )

    def test_pgbouncer(self):
        self.start_database(self.system_bin_dir())
        (self.directory / "users").write_text(f'"scram" "{PASSWORD}"\n')
        version = self.run_checked("pgbouncer", "--version").splitlines()[0]
        for method, name in (
            ("md5", "md5"),
            ("scram-sha-256", "scram-sha-256"),
            ("password", "plain"),
        ):
            port = free_port()
            file = self.directory / f"{name}.ini"
            file.write_text(
                f"[databases]\npostgres = host={HOST} port={self.port}\n[pgbouncer]\n"
                f"listen_addr = {HOST}\nlisten_port = {port}\n"
                f"unix_socket_dir =\nauth_type = {name}\nauth_file = {self.directory}/users\n"
                "client_tls_sslmode = allow\n"
                f"client_tls_cert_file = {self.certificate}\nclient_tls_key_file = {self.key}\n"
            )
            self.start(
                "pgbouncer", file, user="postgres", ready=lambda port=port: is_listening(port)
            )
            self.compare_variants(
                f"{version} with {name}", self.build_variants(port, {"scram": method})
            )

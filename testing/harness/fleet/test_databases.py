"""PostgreSQL as its providers run it: with TLS, behind PgBouncer, and with a password that rotates."""

import os
import shutil
import subprocess
from itertools import product
from pathlib import Path

from harness.addresses import free_address, split
from harness.clock import wait_for
from harness.database import query

from .case import DEADLINE, FleetCase

ROOT = Path(__file__).resolve().parents[3]
MODES = ("disable", "allow", "prefer", "require", "verify-ca", "verify-full")
RULES = "local all postgres trust\nhostssl all tls all trust\nhostnossl all plain all trust\nhost all hv all md5\n"


class Databases(FleetCase):
    def start_server(self, command, log):
        """PostgreSQL and PgBouncer refuse to run as root."""
        drop = (
            ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
            if os.getuid() == 0
            else []
        )
        return self.site.spawn([*drop, *command], log)

    def openssl(self, name, *more):
        key = [
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-keyout",
            f"{name}.key",
        ]
        command = [
            "openssl",
            "req",
            "-x509",
            *key,
            "-subj",
            f"/CN={name}",
            "-out",
            f"{name}.pem",
            *more,
        ]
        subprocess.run(command, cwd=self.home, check=True, capture_output=True)

    def setUp(self):
        super().setUp()
        self.home, self.address = self.folder / "postgres", free_address("127.0.0.1")
        self.home.mkdir()
        self.folder.chmod(0o755)
        for name in ("ours", "stranger"):
            self.openssl(name)
        extensions = [
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-addext",
            "basicConstraints=CA:FALSE",
        ]
        self.openssl("server", "-CA", "ours.pem", "-CAkey", "ours.key", *extensions)
        (self.home / "rules").write_text(RULES)
        for path in (self.home, self.home / "server.key") if os.getuid() == 0 else ():
            shutil.chown(path, "nobody")
        programs = Path(
            subprocess.check_output([ROOT / "scripts/with-postgres", "--find"], text=True).strip()
        )
        data, self.port = self.home / "data", split(self.address)[1]
        initdb = [
            programs / "initdb",
            "--no-sync",
            "--encoding=UTF8",
            "--locale=C",
            "--username=postgres",
            data,
        ]
        self.assertEqual(self.start_server(initdb, "initdb.log").wait(DEADLINE), 0)
        settings = {
            "listen_addresses": "127.0.0.1",
            "port": self.port,
            "unix_socket_directories": self.home,
            "fsync": "off",
        }
        settings |= {"hba_file": self.home / "rules", "ssl": "on"}
        settings |= {
            "ssl_cert_file": self.home / "server.pem",
            "ssl_key_file": self.home / "server.key",
        }
        self.start_server(
            [programs / "postgres", "-D", data, *(f"--{k}={v}" for k, v in settings.items())],
            "postgres.log",
        )
        self.admin = f"host={self.home} port={self.port} user=postgres"
        wait_for("PostgreSQL", lambda: self.psql_connects(self.admin), DEADLINE)
        query(
            self.admin,
            "CREATE USER hv PASSWORD 'first'; CREATE USER tls SUPERUSER; CREATE USER plain SUPERUSER",
        )
        query(self.admin, "CREATE DATABASE hv OWNER hv")

    def psql_connects(self, url):
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home)}
        return (
            subprocess.run(
                ["psql", "-Xw", url, "-c", "SELECT 1"],
                env=environment,
                capture_output=True,
                check=False,
            ).returncode
            == 0
        )

    def test_each_sslmode_agrees_with_psql(self):
        self.open({"database.url": f"postgres://hv:first@{self.address}/hv"})
        for user, host, mode, root in product(
            ("tls", "plain"), ("127.0.0.1", "localhost"), MODES, ("", "ours", "stranger")
        ):
            # These two promise no verification. Only psql tries one, and goes on without TLS if it fails.
            if root == "stranger" and mode in ("allow", "prefer"):
                continue
            url = f"postgres://{user}@{host}:{self.port}/hv?sslmode={mode}" + (
                f"&sslrootcert={self.home}/{root}.pem" if root else ""
            )
            with self.subTest(url):
                ours = self.plane.call("keys", "list", "--set", f"database.url={url}")
                self.assertEqual(ours.returncode == 0, self.psql_connects(url), ours.stderr)

    def test_password_rotates_without_a_restart_or_a_lost_result(self):
        # A development build is slow at SCRAM, and a pool opens many connections at once.
        query(self.admin, "SET password_encryption = md5; ALTER USER hv PASSWORD 'first'")
        file = self.folder / "password"
        file.write_text("first\n")
        self.open(
            {
                "database.url": f"postgres://hv@{self.address}/hv",
                "database.password": f"{{{{file:{file}}}}}",
            }
        )
        self.site.connect_agent("east")
        monitor = self.monitor("shop")
        for password in ("second, with &%", "third"):
            self.flows(monitor, 10, "a result before the rotation")
            query(self.admin, f"SET password_encryption = md5; ALTER USER hv PASSWORD '{password}'")
            file.write_text(password)
            query(
                self.admin,
                "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = 'hv'",
            )
            wait_for("the new password", lambda: self.api.accepts("/api/v1/monitors"), DEADLINE)
        self.flows(monitor, 10, "a result after the rotation")
        self.assert_each_check_is_stored_once(monitor)

    def test_wrong_password_at_a_pooler_ends_the_start(self):
        pooler, file = free_address("127.0.0.1"), self.home / "pgbouncer.ini"
        (self.home / "users").write_text('"hv" "first"\n')
        file.write_text(
            f"[databases]\nhv = host=127.0.0.1 port={self.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n"
            f"listen_port = {split(pooler)[1]}\nunix_socket_dir =\nauth_type = scram-sha-256\nauth_file = {self.home}/users\n"
        )
        self.start_server(
            [shutil.which("pgbouncer") or "/usr/sbin/pgbouncer", file], "pgbouncer.log"
        )
        wait_for(
            "PgBouncer", lambda: self.psql_connects(f"postgres://hv:first@{pooler}/hv"), DEADLINE
        )
        said = self.plane.run(
            "serve", "--set", f"database.url=postgres://hv:wrong@{pooler}/hv", code=1
        )
        self.assertIn("authentication failed", said)

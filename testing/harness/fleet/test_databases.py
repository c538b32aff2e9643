"""Tests for managed PostgreSQL setups: TLS, PgBouncer and password rotation."""

import os
import shutil
import subprocess
from itertools import product
from pathlib import Path

import pytest

from harness.addresses import free_address, split_address
from harness.clock import wait_for
from harness.database import query

from .case import REPO_ROOT, TIMEOUT, FleetCase
from .certificates import create_certificate

SSL_MODES = ("disable", "allow", "prefer", "require", "verify-ca", "verify-full")
HBA_RULES = """
local all postgres trust
hostssl all tls all trust
hostnossl all plain all trust
host all hv all md5
"""


class Databases(FleetCase):
    def start_server(self, command, log):
        """Starts a server as an unprivileged user.

        PostgreSQL and PgBouncer refuse to run as root.
        """
        if os.getuid() == 0:
            command = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", *command]
        return self.installation.spawn(command, log)

    def setUp(self):
        super().setUp()
        self.postgres_dir = self.directory / "postgres"
        self.address = free_address("127.0.0.1")
        self.postgres_dir.mkdir()
        self.directory.chmod(0o755)
        for name in ("ours", "stranger"):
            create_certificate(self.postgres_dir, name)
        create_certificate(self.postgres_dir, "server", alt_name="IP:127.0.0.1", issuer="ours")

        (self.postgres_dir / "rules").write_text(HBA_RULES)
        if os.getuid() == 0:
            shutil.chown(self.postgres_dir, "nobody")
            shutil.chown(self.postgres_dir / "server.key", "nobody")
        self.start_postgres()

    def start_postgres(self):
        find_command = [REPO_ROOT / "scripts/with-postgres", "--find"]
        postgres_bin_dir = Path(subprocess.check_output(find_command, text=True).strip())
        data = self.postgres_dir / "data"
        self.port = split_address(self.address)[1]
        initdb = [
            postgres_bin_dir / "initdb",
            "--no-sync",
            "--encoding=UTF8",
            "--locale=C",
            "--username=postgres",
            data,
        ]
        self.assertEqual(self.start_server(initdb, "initdb.log").wait(TIMEOUT), 0)

        settings = {
            "listen_addresses": "127.0.0.1",
            "port": self.port,
            "unix_socket_directories": self.postgres_dir,
            "fsync": "off",
            "hba_file": self.postgres_dir / "rules",
            "ssl": "on",
            "ssl_cert_file": self.postgres_dir / "server.pem",
            "ssl_key_file": self.postgres_dir / "server.key",
        }
        options = [f"--{name}={value}" for name, value in settings.items()]
        self.start_server([postgres_bin_dir / "postgres", "-D", data, *options], "postgres.log")

        self.admin_dsn = f"host={self.postgres_dir} port={self.port} user=postgres"
        wait_for("PostgreSQL", lambda: self.psql_connects(self.admin_dsn))
        query(
            self.admin_dsn,
            "CREATE USER hv PASSWORD 'first'; "
            "CREATE USER tls SUPERUSER; CREATE USER plain SUPERUSER",
        )
        query(self.admin_dsn, "CREATE DATABASE hv OWNER hv")

    def psql_connects(self, url):
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.postgres_dir)}
        command = ["psql", "-Xw", url, "-c", "SELECT 1"]
        process = subprocess.run(command, env=environment, capture_output=True, check=False)
        return process.returncode == 0

    @pytest.mark.slow
    def test_each_sslmode_agrees_with_psql(self):
        self.start_control_plane({"database.url": f"postgres://hv:first@{self.address}/hv"})
        for user, host, mode, root in product(
            ("tls", "plain"), ("127.0.0.1", "localhost"), SSL_MODES, ("", "ours", "stranger")
        ):
            # Skip the wrong CA in modes that don't require certificate verification. psql verifies
            # the certificate anyway and then falls back to plaintext, so its result isn't
            # comparable.
            if root == "stranger" and mode in ("allow", "prefer"):
                continue
            url = f"postgres://{user}@{host}:{self.port}/hv?sslmode={mode}"
            if root:
                url += f"&sslrootcert={self.postgres_dir}/{root}.pem"
            with self.subTest(url):
                result = self.control_plane.call("keys", "list", "--set", f"database.url={url}")
                self.assertEqual(result.returncode == 0, self.psql_connects(url), result.stderr)

    def test_password_rotates_without_a_restart_or_a_lost_result(self):
        # Use MD5 authentication instead of SCRAM. SCRAM is slow in a debug build, and the
        # connection pool opens many connections at once.
        query(self.admin_dsn, "SET password_encryption = md5; ALTER USER hv PASSWORD 'first'")
        file = self.directory / "password"
        file.write_text("first\n")
        self.start_control_plane(
            {
                "database.url": f"postgres://hv@{self.address}/hv",
                "database.password": f"{{{{file:{file}}}}}",
            }
        )
        self.installation.connect_agent("east")

        monitor = self.create_monitor("shop")
        for password in ("second, with &%", "third"):
            self.wait_for_new_result(monitor, 10, "a result before the rotation")
            query(
                self.admin_dsn,
                f"SET password_encryption = md5; ALTER USER hv PASSWORD '{password}'",
            )
            file.write_text(password)
            query(
                self.admin_dsn,
                "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = 'hv'",
            )
            wait_for("the new password", lambda: self.api.responds_ok("/api/v1/monitors"))
        self.wait_for_new_result(monitor, 10, "a result after the rotation")
        self.assert_each_check_is_stored_once(monitor)

    def test_wrong_pooler_password_fails_startup(self):
        pgbouncer_address = free_address("127.0.0.1")
        file = self.postgres_dir / "pgbouncer.ini"
        (self.postgres_dir / "users").write_text('"hv" "first"\n')
        file.write_text(
            f"[databases]\nhv = host=127.0.0.1 port={self.port}\n"
            "[pgbouncer]\nlisten_addr = 127.0.0.1\n"
            f"listen_port = {split_address(pgbouncer_address)[1]}\nunix_socket_dir =\n"
            f"auth_type = scram-sha-256\nauth_file = {self.postgres_dir}/users\n"
        )
        self.start_server(
            [shutil.which("pgbouncer") or "/usr/sbin/pgbouncer", file], "pgbouncer.log"
        )
        wait_for(
            "PgBouncer", lambda: self.psql_connects(f"postgres://hv:first@{pgbouncer_address}/hv")
        )

        output = self.control_plane.run(
            "serve", "--set", f"database.url=postgres://hv:wrong@{pgbouncer_address}/hv", code=1
        )
        self.assertIn("authentication failed", output)

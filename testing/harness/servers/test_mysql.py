"""Tests for MySQL and MariaDB checks, with each authentication plugin."""

from itertools import product

from .case import (
    CONDA_DIR,
    HOST,
    PASSWORD,
    WRONG_PASSWORD,
    CheckVariant,
    ServerCase,
    create_success_check,
    free_port,
    run,
)

SECURITY_MODES = ("none", "starttls")


class Mysql(ServerCase):
    def start_database(self, server, client, options, plugins):
        """Starts the server, and creates a user for each plugin and security mode.

        `plugins` maps a plugin name to the SQL that follows `IDENTIFIED` in `CREATE USER`.
        """
        self.port = free_port()
        socket = self.directory / "socket"
        base_options = [
            f"--datadir={self.directory}/data",
            f"--port={self.port}",
            f"--socket={socket}",
            f"--bind-address={HOST}",
        ]
        self.root_sql_command = (
            client,
            "--no-defaults",
            f"--socket={socket}",
            "--user=root",
            "--skip-column-names",
            "-e",
        )
        self.start(
            server,
            "--no-defaults",
            "--user=root",
            *base_options,
            *options,
            ready=create_success_check(*self.root_sql_command, "DO 1"),
        )
        self.run_checked(*self.root_sql_command, "CREATE DATABASE shop; CREATE USER bare")

        for (name, auth_clause), security in product(plugins.items(), SECURITY_MODES):
            user = f"{name}_{security}"
            self.run_checked(
                *self.root_sql_command,
                f"CREATE USER {user} IDENTIFIED {auth_clause}; GRANT SELECT ON shop.* TO {user}",
            )

        self.client_command = (
            client,
            "--no-defaults",
            f"--host={HOST}",
            f"--port={self.port}",
            "-e",
            "DO 1",
        )

    def build_variant(self, flags, login, reason=None, tls=None):
        monitor = {"kind": "mysql", "target": f"{HOST}:{self.port}", "login": login}
        if login["security"] != "none":
            monitor["tls"] = tls or self.trusted_tls
        flag_by_field = {"username": "user", "password": "password", "database": "database"}
        arguments = [
            f"--{flag_by_field[field]}={value}"
            for field, value in login.items()
            if field in flag_by_field
        ]
        return CheckVariant(
            monitor, create_success_check(*self.client_command, *flags, *arguments), reason
        )

    def build_variants(self, plugins, flags):
        """Builds the test cases for every authentication plugin and security mode.

        `flags` holds the MySQL client's TLS options. Its keys are `none`, `starttls` and
        `untrusted`.
        """
        variants = []
        for name, security in product(plugins, SECURITY_MODES):
            login = {"security": security, "username": f"{name}_{security}", "password": PASSWORD}
            variants += [
                self.build_variant(flags[security], login),
                self.build_variant(
                    flags[security], login | {"password": WRONG_PASSWORD}, "mysql_login"
                ),
                self.build_variant(flags[security], login | {"database": "shop"}),
            ]

        variants += [
            self.build_variant(flags["starttls"], login | {"database": "nowhere"}, "mysql_login"),
            self.build_variant(flags["none"], {"security": "none", "username": "bare"}),
            self.build_variant(flags["untrusted"], login, "tls_self_signed", self.untrusted_tls),
        ]
        target_field = {"target": f"{HOST}:{self.port}"}
        client_succeeds = variants[0].reference_client
        return [
            *variants,
            CheckVariant(target_field | {"kind": "mysql"}, client_succeeds),
            CheckVariant(
                target_field
                | {"kind": "mysql", "login": {"security": "starttls"}, "tls": self.trusted_tls},
                client_succeeds,
            ),
            CheckVariant(
                target_field | {"kind": "tls", "tls": self.trusted_tls | {"starttls": "mysql"}},
                client_succeeds,
            ),
            CheckVariant(
                target_field | {"kind": "tls", "tls": self.untrusted_tls | {"starttls": "mysql"}},
                variants[-1].reference_client,
                "tls_self_signed",
            ),
        ]

    def compare_and_print_version(self, variants):
        self.compare_variants(
            self.run_checked(
                *self.root_sql_command, "SELECT CONCAT(@@version_comment, ' ', VERSION())"
            ),
            variants,
        )

    def compare_with_client(self, variant, pause=0):
        """Compares the check with the MySQL client, and asserts that it causes no handshake errors.

        MySQL blocks a host after too many handshake errors.
        """
        query = (
            "SELECT SUM(COUNT_HANDSHAKE_ERRORS) FROM performance_schema.host_cache "
            f"WHERE IP = '{HOST}'"
        )
        client_errors = []

        def run_client_counting_errors():
            errors_before = handshake_errors()
            client_succeeds = variant.reference_client()
            client_errors.append(handshake_errors() - errors_before)
            return client_succeeds

        def handshake_errors():
            return int(self.run_checked(*self.root_sql_command, query).replace("NULL", "0"))

        errors_before = handshake_errors()
        super().compare_with_client(
            CheckVariant(variant.monitor, run_client_counting_errors, variant.reason), pause
        )
        self.assertEqual(
            handshake_errors() - errors_before - sum(client_errors),
            0,
            f"errors that count against the host: {variant.monitor}",
        )

    def check_mysql(self, name, plugins, *options):
        bin_dir = CONDA_DIR / name / "bin"
        self.run_checked(
            bin_dir / "mysqld",
            "--no-defaults",
            "--initialize-insecure",
            "--user=root",
            f"--datadir={self.directory}/data",
        )

        options = [
            "--mysqlx=OFF",
            f"--ssl-cert={self.certificate}",
            f"--ssl-key={self.key}",
            *options,
        ]
        self.start_database(
            bin_dir / "mysqld",
            bin_dir / "mysql",
            options,
            {plugin: f"WITH {plugin} BY '{PASSWORD}'" for plugin in plugins},
        )

        flags = {
            "none": ["--ssl-mode=DISABLED", "--get-server-public-key"],
            "starttls": ["--ssl-mode=VERIFY_CA", f"--ssl-ca={self.certificate}"],
            "untrusted": ["--ssl-mode=VERIFY_CA", f"--ssl-ca={self.untrusted_certificate}"],
        }
        self.compare_and_print_version(self.build_variants(plugins, flags))

    def start_mariadb(self, *options):
        install_options = (
            "--no-defaults",
            "--auth-root-authentication-method=normal",
            "--skip-test-db",
            "--user=root",
        )
        self.run_checked("mariadb-install-db", *install_options, f"--datadir={self.directory}/data")

        plugins = {
            "native": f"BY '{PASSWORD}'",
            "ed25519": f"VIA ed25519 USING PASSWORD('{PASSWORD}')",
        }
        self.start_database(
            "mariadbd",
            "mariadb",
            ["--performance-schema", "--plugin-load=auth_ed25519", *options],
            plugins,
        )

        verify_flags = ["--ssl-verify-server-cert"]
        flags = {
            "starttls": [*verify_flags, f"--ssl-ca={self.certificate}"],
            "untrusted": [*verify_flags, f"--ssl-ca={self.untrusted_certificate}"],
        }
        return plugins, flags | {"none": ["--skip-ssl"]}

    def test_mysql_8(self):
        self.check_mysql(
            "mysql-8",
            ["caching_sha2_password", "sha256_password", "mysql_native_password"],
            "--mysql-native-password=ON",
        )

    def test_mysql_9(self):
        self.check_mysql("mysql-9", ["caching_sha2_password", "sha256_password"])

    def test_mariadb(self):
        self.compare_and_print_version(
            self.build_variants(
                *self.start_mariadb(f"--ssl-cert={self.certificate}", f"--ssl-key={self.key}")
            )
        )

    def test_server_without_tls_counts_no_error(self):
        _, flags = self.start_mariadb()
        login = {"security": "starttls", "username": "native_none", "password": PASSWORD}
        self.assertIn("SSL", run(*self.client_command, *flags["starttls"]).stderr)
        self.compare_and_print_version([self.build_variant(flags["starttls"], login, "starttls")])

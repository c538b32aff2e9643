"""MySQL and MariaDB, with each plugin for passwords."""

from itertools import product

from .case import (
    CONDA,
    HOST,
    PASSWORD,
    WRONG,
    Form,
    ServerCase,
    free_port,
    run,
    succeeds,
)

SECURITIES = ("none", "starttls")


class Mysql(ServerCase):
    def open(self, server, client, options, plugins):
        """`plugins` has the words after IDENTIFIED, by name. Each has a user for each security."""
        self.port, socket = free_port(), self.folder / "socket"
        usual = [
            f"--datadir={self.folder}/data",
            f"--port={self.port}",
            f"--socket={socket}",
            f"--bind-address={HOST}",
        ]
        self.as_root = (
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
            *usual,
            *options,
            ready=succeeds(*self.as_root, "DO 1"),
        )
        self.must(*self.as_root, "CREATE DATABASE shop; CREATE USER bare")
        for (name, words), security in product(plugins.items(), SECURITIES):
            user = f"{name}_{security}"
            self.must(
                *self.as_root,
                f"CREATE USER {user} IDENTIFIED {words}; GRANT SELECT ON shop.* TO {user}",
            )
        self.client = (
            client,
            "--no-defaults",
            f"--host={HOST}",
            f"--port={self.port}",
            "-e",
            "DO 1",
        )

    def form(self, flags, login, reason=None, tls=None):
        monitor = {"kind": "mysql", "target": f"{HOST}:{self.port}", "login": login}
        if login["security"] != "none":
            monitor["tls"] = tls or self.trusted
        names = {"username": "user", "password": "password", "database": "database"}
        words = [f"--{names[field]}={value}" for field, value in login.items() if field in names]
        return Form(monitor, succeeds(*self.client, *flags, *words), reason)

    def forms(self, plugins, flags):
        """`flags` are those of the client without TLS, with it, and with another authority."""
        forms = []
        for name, security in product(plugins, SECURITIES):
            login = {"security": security, "username": f"{name}_{security}", "password": PASSWORD}
            forms += [
                self.form(flags[security], login),
                self.form(flags[security], login | {"password": WRONG}, "mysql_login"),
                self.form(flags[security], login | {"database": "shop"}),
            ]
        forms += [
            self.form(flags["starttls"], login | {"database": "nowhere"}, "mysql_login"),
            self.form(flags["none"], {"security": "none", "username": "bare"}),
            self.form(flags["untrusted"], login, "tls_self_signed", self.untrusted),
        ]
        place, works = {"target": f"{HOST}:{self.port}"}, forms[0].client
        return [
            *forms,
            Form(place | {"kind": "mysql"}, works),
            Form(
                place | {"kind": "mysql", "login": {"security": "starttls"}, "tls": self.trusted},
                works,
            ),
            Form(place | {"kind": "tls", "tls": self.trusted | {"starttls": "mysql"}}, works),
            Form(
                place | {"kind": "tls", "tls": self.untrusted | {"starttls": "mysql"}},
                forms[-1].client,
                "tls_self_signed",
            ),
        ]

    def compare_and_count(self, forms):
        self.compare_all(
            self.must(*self.as_root, "SELECT CONCAT(@@version_comment, ' ', VERSION())"), forms
        )

    def compare(self, form, pause=0):
        """A login that succeeds resets the count that blocks a host, so the errors themselves are counted."""
        query = f"SELECT SUM(COUNT_HANDSHAKE_ERRORS) FROM performance_schema.host_cache WHERE IP = '{HOST}'"
        own = []

        def counted():
            before = errors()
            works = form.client()
            own.append(errors() - before)
            return works

        def errors():
            return int(self.must(*self.as_root, query).replace("NULL", "0"))

        before = errors()
        super().compare(Form(form.monitor, counted, form.reason), pause)
        self.assertEqual(
            errors() - before - sum(own), 0, f"errors that count against the host: {form.monitor}"
        )

    def mysql(self, name, plugins, *options):
        programs = CONDA / name / "bin"
        self.must(
            programs / "mysqld",
            "--no-defaults",
            "--initialize-insecure",
            "--user=root",
            f"--datadir={self.folder}/data",
        )
        options = [
            "--mysqlx=OFF",
            f"--ssl-cert={self.certificate}",
            f"--ssl-key={self.key}",
            *options,
        ]
        self.open(
            programs / "mysqld",
            programs / "mysql",
            options,
            {it: f"WITH {it} BY '{PASSWORD}'" for it in plugins},
        )
        flags = {
            "none": ["--ssl-mode=DISABLED", "--get-server-public-key"],
            "starttls": ["--ssl-mode=VERIFY_CA", f"--ssl-ca={self.certificate}"],
            "untrusted": ["--ssl-mode=VERIFY_CA", f"--ssl-ca={self.stranger}"],
        }
        self.compare_and_count(self.forms(plugins, flags))

    def mariadb(self, *options):
        install = (
            "--no-defaults",
            "--auth-root-authentication-method=normal",
            "--skip-test-db",
            "--user=root",
        )
        self.must("mariadb-install-db", *install, f"--datadir={self.folder}/data")
        plugins = {
            "native": f"BY '{PASSWORD}'",
            "ed25519": f"VIA ed25519 USING PASSWORD('{PASSWORD}')",
        }
        self.open(
            "mariadbd",
            "mariadb",
            ["--performance-schema", "--plugin-load=auth_ed25519", *options],
            plugins,
        )
        verify = ["--ssl-verify-server-cert"]
        flags = {
            "starttls": [*verify, f"--ssl-ca={self.certificate}"],
            "untrusted": [*verify, f"--ssl-ca={self.stranger}"],
        }
        return plugins, flags | {"none": ["--skip-ssl"]}

    def test_mysql_8(self):
        self.mysql(
            "mysql-8",
            ["caching_sha2_password", "sha256_password", "mysql_native_password"],
            "--mysql-native-password=ON",
        )

    def test_mysql_9(self):
        self.mysql("mysql-9", ["caching_sha2_password", "sha256_password"])

    def test_mariadb(self):
        self.compare_and_count(
            self.forms(*self.mariadb(f"--ssl-cert={self.certificate}", f"--ssl-key={self.key}"))
        )

    def test_server_without_tls_counts_no_error(self):
        _, flags = self.mariadb()
        login = {"security": "starttls", "username": "native_none", "password": PASSWORD}
        self.assertIn("SSL", run(*self.client, *flags["starttls"]).stderr)
        self.compare_and_count([self.form(flags["starttls"], login, "starttls")])

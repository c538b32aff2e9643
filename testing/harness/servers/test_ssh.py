"""OpenSSH and Dropbear, with each key exchange and each type of key."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .case import CHECKS, CONDA, HOST, Form, ServerCase, free_port, listens, run

KEYS = {
    "ed25519": ("ed25519", 256),
    "p256": ("ecdsa", 256),
    "p384": ("ecdsa", 384),
    "p521": ("ecdsa", 521),
}
KEYS |= {"rsa": ("rsa", 3072), "short-rsa": ("rsa", 1024)}
EXCHANGES = [
    "ecdh-sha2-nistp256",
    "ecdh-sha2-nistp384",
    "ecdh-sha2-nistp521",
    "sntrup761x25519-sha512@openssh.com",
]


class Ssh(ServerCase):
    def setUp(self):
        super().setUp()
        # Where each OpenSSH gives up its rights.
        for folder in ("/run/sshd", "/var/empty"):
            Path(folder).mkdir(exist_ok=True)
        self.public = {}
        for name, (kind, bits) in (KEYS | {"stranger": KEYS["ed25519"]}).items():
            self.must(
                "ssh-keygen",
                "-q",
                "-t",
                kind,
                "-b",
                bits,
                "-N",
                "",
                "-m",
                "PEM",
                "-f",
                self.folder / name,
            )
            self.public[name] = self.folder / f"{name}.pub"

    def form(self, client, port, expected, options=(), **more):
        """The client works if it accepts the key, and so gets as far as the login."""
        known = self.folder / f"known-{port}-{expected}"
        known.write_text(f"[{HOST}]:{port} {self.public[expected].read_text()}")
        fingerprint = self.must("ssh-keygen", "-lf", self.public[expected]).split()[1]
        settings = [
            "BatchMode=yes",
            "StrictHostKeyChecking=yes",
            f"UserKnownHostsFile={known}",
            "PubkeyAuthentication=no",
            *options,
        ]
        words = [
            client,
            "-F",
            "none",
            "-p",
            port,
            *(f"-o{one}" for one in settings),
            f"nobody@{HOST}",
            "true",
        ]
        monitor = {"kind": "ssh", "target": f"{HOST}:{port}", "ssh": {"host_keys": [fingerprint]}}
        return Form(monitor, lambda: "Permission denied" in run(*words).stderr, **more)

    def openssh(self, server, client, exchanges, pause):
        def form(keys, expected, *options, **more):
            port = free_port()
            settings = [
                f"ListenAddress={HOST}:{port}",
                "PidFile=none",
                *(f"HostKey={self.folder / key}" for key in keys),
                *options,
            ]
            self.start(
                server,
                "-D",
                "-e",
                "-f",
                "/dev/null",
                *(f"-o{one}" for one in settings),
                ready=lambda: listens(port),
            )
            return self.form(client, port, expected, options, **more)

        forms = [form([key], key) for key in KEYS]
        forms += [
            form(["ed25519"], "ed25519", f"KexAlgorithms={exchange}") for exchange in exchanges
        ]
        forms += [
            form(["ed25519", "p256", "rsa"], "rsa"),
            form(["ed25519", "p256", "rsa"], "stranger", reason="ssh_host_key"),
            form(
                ["rsa"],
                "rsa",
                "KexAlgorithms=diffie-hellman-group16-sha512",
                reason="unsupported_spec",
                is_unsupported=True,
            ),
        ]
        with ThreadPoolExecutor(len(forms)) as threads:
            list(threads.map(lambda one: self.compare(one, pause), forms))
        print(
            f"{run(client, '-V').stderr.split(',')[0]}: {len(forms)} forms, {CHECKS} checks each",
            flush=True,
        )

    def test_openssh_of_debian(self):
        self.openssh("/usr/sbin/sshd", "/usr/bin/ssh", EXCHANGES, 0)

    def test_current_openssh(self):
        """It blocks a host that connects more than once a second without a login."""
        programs = CONDA / "openssh/bin"
        self.openssh(
            programs / "sshd",
            programs / "ssh",
            [*EXCHANGES, "sntrup761x25519-sha512", "mlkem768x25519-sha256"],
            1,
        )

    def test_dropbear(self):
        port, keys = free_port(), ["ed25519", "p256", "rsa"]
        for key in keys:
            self.must(
                "dropbearconvert",
                "openssh",
                "dropbear",
                self.folder / key,
                self.folder / f"{key}.dropbear",
            )
        files = [word for key in keys for word in ("-r", self.folder / f"{key}.dropbear")]
        self.start(
            "dropbear",
            "-F",
            "-E",
            "-P",
            self.folder / "pid",
            "-p",
            f"{HOST}:{port}",
            *files,
            ready=lambda: listens(port),
        )
        forms = [self.form("ssh", port, key) for key in keys] + [
            self.form("ssh", port, "stranger", reason="ssh_host_key")
        ]
        self.compare_all(run("dropbear", "-V").stderr.strip(), forms)

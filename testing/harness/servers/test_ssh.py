"""Tests for SSH checks against OpenSSH and Dropbear, with each key exchange and host key type."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .case import (
    CHECKS_PER_VARIANT,
    CONDA_DIR,
    HOST,
    CheckVariant,
    ServerCase,
    free_port,
    is_listening,
    run,
)

HOST_KEY_TYPES = {
    "ed25519": ("ed25519", 256),
    "p256": ("ecdsa", 256),
    "p384": ("ecdsa", 384),
    "p521": ("ecdsa", 521),
}
HOST_KEY_TYPES |= {"rsa": ("rsa", 3072), "short-rsa": ("rsa", 1024)}
KEY_EXCHANGES = [
    "ecdh-sha2-nistp256",
    "ecdh-sha2-nistp384",
    "ecdh-sha2-nistp521",
    "sntrup761x25519-sha512@openssh.com",
]


class Ssh(ServerCase):
    def setUp(self):
        super().setUp()
        # Debian's and conda's OpenSSH builds need these directories for privilege separation.
        for directory in ("/run/sshd", "/var/empty"):
            Path(directory).mkdir(exist_ok=True)

        self.public_keys = {}
        for name, (kind, bits) in (
            HOST_KEY_TYPES | {"stranger": HOST_KEY_TYPES["ed25519"]}
        ).items():
            self.run_checked(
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
                self.directory / name,
            )
            self.public_keys[name] = self.directory / f"{name}.pub"

    def build_variant(self, client, port, expected_key, options=(), **expectations):
        """Builds a test case that compares an SSH check with the `ssh` client.

        The client counts as successful if it accepts the host key and gets as far as
        authentication.
        """
        known_hosts = self.directory / f"known-{port}-{expected_key}"
        known_hosts.write_text(f"[{HOST}]:{port} {self.public_keys[expected_key].read_text()}")
        key_fields = self.run_checked("ssh-keygen", "-lf", self.public_keys[expected_key]).split()
        fingerprint = key_fields[1]
        settings = [
            "BatchMode=yes",
            "StrictHostKeyChecking=yes",
            f"UserKnownHostsFile={known_hosts}",
            "PubkeyAuthentication=no",
            *options,
        ]
        arguments = [
            client,
            "-F",
            "none",
            "-p",
            port,
            *(f"-o{setting}" for setting in settings),
            f"nobody@{HOST}",
            "true",
        ]
        monitor = {"kind": "ssh", "target": f"{HOST}:{port}", "ssh": {"host_keys": [fingerprint]}}
        return CheckVariant(
            monitor, lambda: "Permission denied" in run(*arguments).stderr, **expectations
        )

    def check_openssh(self, server, client, key_exchanges, pause):
        def create_variant(keys, expected_key, *options, **expectations):
            port = free_port()
            settings = [
                f"ListenAddress={HOST}:{port}",
                "PidFile=none",
                *(f"HostKey={self.directory / key}" for key in keys),
                *options,
            ]
            self.start(
                server,
                "-D",
                "-e",
                "-f",
                "/dev/null",
                *(f"-o{setting}" for setting in settings),
                ready=lambda: is_listening(port),
            )
            return self.build_variant(client, port, expected_key, options, **expectations)

        variants = [create_variant([key], key) for key in HOST_KEY_TYPES]
        variants += [
            create_variant(["ed25519"], "ed25519", f"KexAlgorithms={exchange}")
            for exchange in key_exchanges
        ]
        variants += [
            create_variant(["ed25519", "p256", "rsa"], "rsa"),
            create_variant(["ed25519", "p256", "rsa"], "stranger", reason="ssh_host_key"),
            create_variant(
                ["rsa"],
                "rsa",
                "KexAlgorithms=diffie-hellman-group16-sha512",
                reason="unsupported_spec",
                is_unsupported=True,
            ),
        ]

        with ThreadPoolExecutor(len(variants)) as pool:
            list(pool.map(lambda case: self.compare_with_client(case, pause), variants))
        print(
            f"{run(client, '-V').stderr.split(',')[0]}: {len(variants)} variants, "
            f"{CHECKS_PER_VARIANT} checks each",
            flush=True,
        )

    def test_debian_openssh(self):
        self.check_openssh("/usr/sbin/sshd", "/usr/bin/ssh", KEY_EXCHANGES, 0)

    def test_current_openssh(self):
        """Waits between checks.

        Recent OpenSSH blocks clients that often connect without logging in.
        """
        bin_dir = CONDA_DIR / "openssh/bin"
        self.check_openssh(
            bin_dir / "sshd",
            bin_dir / "ssh",
            [*KEY_EXCHANGES, "sntrup761x25519-sha512", "mlkem768x25519-sha256"],
            1,
        )

    def test_dropbear(self):
        port = free_port()
        keys = ["ed25519", "p256", "rsa"]
        for key in keys:
            self.run_checked(
                "dropbearconvert",
                "openssh",
                "dropbear",
                self.directory / key,
                self.directory / f"{key}.dropbear",
            )

        files = [
            argument for key in keys for argument in ("-r", self.directory / f"{key}.dropbear")
        ]
        self.start(
            "dropbear",
            "-F",
            "-E",
            "-P",
            self.directory / "pid",
            "-p",
            f"{HOST}:{port}",
            *files,
            ready=lambda: is_listening(port),
        )

        variants = [self.build_variant("ssh", port, key) for key in keys] + [
            self.build_variant("ssh", port, "stranger", reason="ssh_host_key")
        ]
        self.compare_variants(run("dropbear", "-V").stderr.strip(), variants)

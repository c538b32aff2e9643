"""Starts real servers. Checks that HyperVerge and each server's own client get the same result."""

import json
import os
import socket
import subprocess
import tempfile
import time
import unittest
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from harness.addresses import free_address
from harness.clock import wait_for

ROOT = Path(__file__).resolve().parents[3]
EXAMPLES_DIR = Path(os.environ["HYPERVERGE_TEST_BIN_DIR"]) / "examples"
CONDA_DIR = ROOT / ".test/tools/conda"
# MySQL blocks hosts that cause many errors, but never blocks 127.0.0.1. The tests use another
# address, so that they notice if a check would get its host blocked.
HOST = "10.45.0.1"
CHECKS_PER_VARIANT = int(os.environ.get("CHECKS", "300"))
PASSWORD = "s3cret-pass"
WRONG_PASSWORD = "s3cret-wrong"
TIMEOUT_SECONDS = 120


@dataclass
class CheckVariant:
    """A monitor configuration, and the equivalent call to the server's own client."""

    monitor: dict
    # A function that runs the server's own client, and returns whether the client succeeded.
    reference_client: object
    # The failure reason that the check must report.
    reason: str | None = None
    # If true, the check must report `unsupported`, even if the server's own client succeeds.
    is_unsupported: bool = False


def run(*command, **options):
    return subprocess.run(
        [str(argument) for argument in command],
        capture_output=True,
        text=True,
        check=False,
        timeout=TIMEOUT_SECONDS,
        **options,
    )


def create_success_check(*command, **options):
    return lambda: run(*command, **options).returncode == 0


def is_listening(port):
    with suppress(OSError), socket.create_connection((HOST, port), 1):
        return True


def free_port():
    return int(free_address(HOST).rpartition(":")[2])


class ServerCase(unittest.TestCase):
    def setUp(self):
        self.directory = Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="hyperverge-servers-"))
        )
        self.directory.chmod(0o777)

        self.certificate, self.key, self.untrusted_certificate = (
            self.directory / name for name in ("cert.pem", "key.pem", "other.pem")
        )
        for certificate, key in (
            (self.certificate, self.key),
            (self.untrusted_certificate, self.directory / "other.key"),
        ):
            names = ("-subj", f"/CN={certificate.stem}", "-addext", f"subjectAltName=IP:{HOST}")
            self.run_checked(
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-out",
                certificate,
                "-keyout",
                key,
                *names,
            )

        self.trusted_tls, self.untrusted_tls = (
            {"ca": file.read_text()} for file in (self.certificate, self.untrusted_certificate)
        )

    def run_checked(self, *command, **options):
        result = run(*command, **options)
        self.assertEqual(result.returncode, 0, f"{command}: {result.stdout}{result.stderr}")
        return result.stdout.strip()

    def start(self, *command, ready, **options):
        log = self.directory / f"server-{time.monotonic_ns()}.log"
        with log.open("wb") as file:
            arguments = [str(argument) for argument in command]
            process = subprocess.Popen(
                arguments, stdin=subprocess.DEVNULL, stdout=file, stderr=file, **options
            )
        self.addCleanup(lambda: (process.terminate(), process.wait(TIMEOUT_SECONDS)))
        wait_for(arguments[0], lambda: process.poll() is not None or ready(), TIMEOUT_SECONDS)
        self.assertIsNone(process.poll(), log.read_text())

    def compare_with_client(self, variant, pause=0):
        """Asserts that HyperVerge's check and the server's own client get the same result.

        The check runs first. Otherwise, the check might pass only because the server had cached the
        client's login.
        """
        monitor_json = json.dumps({"name": "server", "timeout": "30s", **variant.monitor})
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with subprocess.Popen([EXAMPLES_DIR / "check", f"{HOST}/32"], **pipes) as checker:
            for number in range(CHECKS_PER_VARIANT):
                print(monitor_json, file=checker.stdin, flush=True)
                outcome, reason, message = json.loads(checker.stdout.readline())
                if number == 0:
                    client_succeeds = variant.reference_client()
                expected = (
                    "unsupported" if variant.is_unsupported else "ok" if client_succeeds else "fail"
                )
                context = f"check {number} of {variant.monitor | {'tls': '…'}}: {message}"
                self.assertEqual((outcome, reason), (expected, variant.reason), context)
                self.assertNotIn("s3cret", message)
                time.sleep(pause)

        self.assertEqual(
            variant.reference_client(),
            client_succeeds,
            "the server treats its own client differently after the checks",
        )

    def compare_variants(self, server, variants):
        for variant in variants:
            with self.subTest():
                self.compare_with_client(variant)
        print(f"{server}: {len(variants)} variants, {CHECKS_PER_VARIANT} checks each", flush=True)

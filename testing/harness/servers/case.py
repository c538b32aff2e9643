"""Starts servers, and compares each form of a check with the server's own client."""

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
EXAMPLES = Path(os.environ["HYPERVERGE_TEST_BIN_DIR"]) / "examples"
CONDA = ROOT / ".test/tools/conda"
# MySQL never blocks 127.0.0.1, so the campaign gives its network namespace another address.
HOST = "10.45.0.1"
CHECKS = int(os.environ.get("CHECKS", "300"))
PASSWORD, WRONG = "s3cret-pass", "s3cret-wrong"
DEADLINE = 120


@dataclass
class Form:
    """`client` returns whether the server's own client works. `reason` is that of our failure."""

    monitor: dict
    client: object
    reason: str | None = None
    # Our client cannot do what the server's own can.
    is_unsupported: bool = False


def run(*command, **options):
    return subprocess.run(
        [str(word) for word in command],
        capture_output=True,
        text=True,
        check=False,
        timeout=DEADLINE,
        **options,
    )


def succeeds(*command, **options):
    return lambda: run(*command, **options).returncode == 0


def listens(port):
    with suppress(OSError), socket.create_connection((HOST, port), 1):
        return True


def free_port():
    return int(free_address(HOST).rpartition(":")[2])


class ServerCase(unittest.TestCase):
    def setUp(self):
        self.folder = Path(
            self.enterContext(tempfile.TemporaryDirectory(prefix="hyperverge-servers-"))
        )
        self.folder.chmod(0o777)
        self.certificate, self.key, self.stranger = (
            self.folder / name for name in ("cert.pem", "key.pem", "other.pem")
        )
        for certificate, key in (
            (self.certificate, self.key),
            (self.stranger, self.folder / "other.key"),
        ):
            names = ("-subj", f"/CN={certificate.stem}", "-addext", f"subjectAltName=IP:{HOST}")
            self.must(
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
        self.trusted, self.untrusted = (
            {"ca": file.read_text()} for file in (self.certificate, self.stranger)
        )

    def must(self, *command, **options):
        done = run(*command, **options)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def start(self, *command, ready, **options):
        log = self.folder / f"server-{time.monotonic_ns()}.log"
        with log.open("wb") as file:
            words = [str(word) for word in command]
            process = subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=file, stderr=file, **options
            )
        self.addCleanup(lambda: (process.terminate(), process.wait(DEADLINE)))
        wait_for(words[0], lambda: process.poll() is not None or ready(), DEADLINE)
        self.assertIsNone(process.poll(), log.read_text())

    def compare(self, form, pause=0):
        """Our check comes first, so that it finds nothing that the server remembers of another client."""
        line = json.dumps({"name": "server", "timeout": "30s", **form.monitor})
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with subprocess.Popen([EXAMPLES / "check", f"{HOST}/32"], **pipes) as checker:
            for number in range(CHECKS):
                print(line, file=checker.stdin, flush=True)
                outcome, reason, message = json.loads(checker.stdout.readline())
                if number == 0:
                    works = form.client()
                expected = "unsupported" if form.is_unsupported else "ok" if works else "fail"
                what = f"check {number} of {form.monitor | {'tls': '…'}}: {message}"
                self.assertEqual((outcome, reason), (expected, form.reason), what)
                self.assertNotIn("s3cret", message)
                time.sleep(pause)
        self.assertEqual(
            form.client(), works, "the server treats its own client differently after the checks"
        )

    def compare_all(self, server, forms):
        for form in forms:
            with self.subTest():
                self.compare(form)
        print(f"{server}: {len(forms)} forms, {CHECKS} checks each", flush=True)

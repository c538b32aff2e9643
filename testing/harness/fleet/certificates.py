"""Generates test certificates with OpenSSL."""

import subprocess
from pathlib import Path


def create_certificate(
    directory: Path, name: str, *, alt_name: str = "", issuer: str = "", days: int = 30
) -> None:
    """Creates a certificate, and writes `<name>.pem` and `<name>.key` to `directory`.

    By default, the result is a self-signed CA certificate. For a server certificate, pass an
    `alt_name` such as `IP:127.0.0.1`. To sign with a CA from `directory`, pass its name as
    `issuer`.
    """
    command = ["openssl", "req", "-x509", "-subj", f"/CN={name}", "-days", str(days)]
    command += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    command += ["-keyout", f"{name}.key", "-out", f"{name}.pem"]
    if alt_name:
        command += ["-addext", f"subjectAltName={alt_name}", "-addext", "basicConstraints=CA:FALSE"]
    if issuer:
        command += ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"]
    subprocess.run(command, cwd=directory, check=True, capture_output=True)

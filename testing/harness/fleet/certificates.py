"""Generates test certificates with OpenSSL."""

import subprocess
from pathlib import Path


def create_certificate(
    directory: Path, name: str, *, alt_name: str = "", issuer: str = "", days: int = 30
) -> None:
    """Writes `<name>.pem` and `<name>.key` to `directory`.

    `alt_name`, such as `IP:127.0.0.1`, makes it a server certificate instead of a CA certificate.
    `issuer` is the name of a CA in the same directory. Without it, the certificate is self-signed.
    """
    command = ["openssl", "req", "-x509", "-subj", f"/CN={name}", "-days", str(days)]
    command += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    command += ["-keyout", f"{name}.key", "-out", f"{name}.pem"]
    if alt_name:
        command += ["-addext", f"subjectAltName={alt_name}", "-addext", "basicConstraints=CA:FALSE"]
    if issuer:
        command += ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"]
    subprocess.run(command, cwd=directory, check=True, capture_output=True)

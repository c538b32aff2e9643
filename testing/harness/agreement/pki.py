"""A certificate authority that issues certificates and revocation lists."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

Key = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey


def in_days(days: int) -> datetime:
    return datetime.now(UTC) + timedelta(days=days)


@dataclass(frozen=True)
class Identity:
    certificate: x509.Certificate
    key: Key

    @property
    def pem(self) -> bytes:
        return self.certificate.public_bytes(Encoding.PEM)

    @property
    def key_pem(self) -> bytes:
        return self.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())

    def revoke(self, serials: Iterable[int], days: int = 7) -> x509.CertificateRevocationList:
        """Returns a list that expires in `days`."""
        issued_at = in_days(-3)
        entries = [x509.RevokedCertificateBuilder(n, issued_at).build() for n in serials]
        builder = x509.CertificateRevocationListBuilder(
            self.certificate.subject, issued_at, in_days(days), [], entries
        )
        return builder.add_extension(x509.CRLNumber(1), False).sign(self.key, hashes.SHA256())


def issue(
    name: str,
    issuer: Identity | None,
    *extensions: x509.ExtensionType,
    hosts: Sequence[str] = (),
    days: tuple[int, int] = (-2, 80),
    key: Key | None = None,
) -> Identity:
    """Without an `issuer`, the certificate is self-signed."""
    key = key or ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    builder = x509.CertificateBuilder(
        issuer.certificate.subject if issuer else subject,
        subject,
        key.public_key(),
        x509.random_serial_number(),
        in_days(days[0]),
        in_days(days[1]),
    )
    if hosts:
        builder = builder.add_extension(
            x509.SubjectAlternativeName(map(x509.DNSName, hosts)), False
        )
    for extension in extensions:
        builder = builder.add_extension(extension, isinstance(extension, x509.BasicConstraints))
    return Identity(builder.sign(issuer.key if issuer else key, hashes.SHA256()), key)


def authority(name: str, issuer: Identity | None, days: tuple[int, int] = (-9, 900)) -> Identity:
    return issue(name, issuer, x509.BasicConstraints(True, None), days=days)


def list_at(url: str) -> x509.CRLDistributionPoints:
    point = x509.DistributionPoint([x509.UniformResourceIdentifier(url)], None, None, None)
    return x509.CRLDistributionPoints([point])

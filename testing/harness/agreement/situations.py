"""The situations in which clients are compared, each with the verdict that we must give."""

import gzip
import json
import ssl
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import AuthorityInformationAccessOID, ExtendedKeyUsageOID

from .pki import Identity, authority, issue, list_at
from .world import ADDRESS, HOST, World, response

Verdict = Literal["up", "down", "no data"]
OK = response()


@dataclass(frozen=True)
class Situation:
    name: str
    url: str
    expected: Verdict
    # The row of the manual's table that explains why another client disagrees.
    difference: str = ""
    # Chromium is skipped if there is a body to post or a proxy.
    body: str = ""
    proxy: str = ""
    # curl doesn't download revocation lists, so it gets this file.
    crl_file: str = ""


def resolvers(world: World) -> Iterator[Situation]:
    url = world.site(OK)
    works = "ok slow-nxdomain late-nxdomain servfail-ok refused-ok slow-servfail slow-refused"
    works += " servfail-refused-ok slow-private silent-ok referral-ok"
    fails = "nxdomain nxdomain-ok empty servfail refused servfail-nxdomain"
    groups: list[tuple[str, Verdict]] = [(works, "up"), (fails, "down")]
    for labels, verdict in groups:
        for label in labels.split():
            target = url.replace(HOST, f"{label}.dns.example.com")
            yield Situation(f"name servers: {label}", target, verdict)
    yield Situation("name with a trailing dot", url.replace(HOST, f"{HOST}."), "up")


def redirects(world: World) -> Iterator[Situation]:
    tls = world.tls(issue(HOST, world.root, hosts=[HOST]))
    plain, secure = world.site(OK), world.site(OK, tls)

    def to(location: str, status: int = 302, context: ssl.SSLContext | None = None) -> str:
        return world.site(response(status, f"Location: {location}"), context)

    def count_down(request: bytes) -> bytes:
        left = request.split()[1].count(b"x")
        return response(302, "Location: ./" + "x" * (left - 1)) if left else OK

    def set_cookie(request: bytes) -> bytes:
        return OK if b"seen=1" in request else response(302, "Location: /", "Set-Cookie: seen=1")

    for status in (301, 302, 303, 307, 308):
        yield Situation(f"redirect {status}", to(plain, status), "up")
    counter = world.site(count_down)
    yield Situation("five relative redirects", counter + "x" * 5, "up")
    yield Situation("six redirects", counter + "x" * 6, "down", "More than five redirects")
    yield Situation("redirect loop", to("/"), "down")
    yield Situation("redirect that needs a cookie", world.site(set_cookie), "up")
    yield Situation("redirect without a scheme", to(plain.removeprefix("http:")), "up")
    yield Situation("redirect with a space and UTF-8", to(f"{plain}caf\u00e9 menu#top"), "up")
    yield Situation("redirect without a location", world.site(response(302)), "down")
    yield Situation("redirect to a missing page", to(world.site(response(404))), "down")
    yield Situation("redirect to a private address", to("http://10.9.9.9/"), "down")
    yield Situation("redirect to a private name", to("http://private.dns.example.com/"), "down")
    yield Situation("redirect to localhost", to("http://localhost:3000/"), "down")
    yield Situation("upgrade to HTTPS", to(secure), "up")
    yield Situation("downgrade to HTTP", to(plain, 302, tls), "up")
    yield Situation("downgrade that needs a cookie", to(world.site(set_cookie), 302, tls), "up")
    yield Situation("POST becomes GET", to(plain, 303), "up", body="a=1")
    yield Situation("POST is upgraded", to(secure, 308), "up", body="a=1")
    difference = "Redirect would send the body elsewhere"
    yield Situation("POST is downgraded", to(plain, 307, tls), "down", difference, body="a=1")


def certificates(world: World) -> Iterator[Situation]:
    def site(*chain: Identity) -> str:
        return world.site(OK, world.tls(*chain))

    root, hosts = world.root, [HOST]
    middle, old_middle = authority("Middle", root), authority("Old", root, (-9, -1))
    leaf = issue(HOST, middle, hosts=hosts)
    yield Situation("complete chain", site(leaf, middle), "up")
    yield Situation("missing intermediate", site(leaf), "down")
    linked = authority("Linked", root)
    link = world.site(response(body=linked.certificate.public_bytes(Encoding.DER)))
    access = x509.AccessDescription(
        AuthorityInformationAccessOID.CA_ISSUERS, x509.UniformResourceIdentifier(link)
    )
    url = site(issue(HOST, linked, x509.AuthorityInformationAccess([access]), hosts=hosts))
    yield Situation("linked intermediate", url, "down", "Intermediate certificate isn't sent")
    yield Situation("needless expired intermediate", site(leaf, old_middle, middle, root), "up")
    orphan = issue(HOST, old_middle, hosts=hosts)
    yield Situation("expired intermediate", site(orphan, old_middle), "down")
    yield Situation("expired", site(issue(HOST, root, hosts=hosts, days=(-5, -1))), "down")
    yield Situation("not yet valid", site(issue(HOST, root, hosts=hosts, days=(1, 5))), "down")
    yield Situation("self-signed", site(issue(HOST, None, hosts=hosts)), "down")
    yield Situation("wildcard", site(issue("a", root, hosts=["*.shop.example.com"])), "up")
    yield Situation("wildcard too high", site(issue("a", root, hosts=["*.example.com"])), "down")
    difference = "Certificate without alternative names"
    yield Situation("common name only", site(issue(HOST, root)), "down", difference)
    usage = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])
    yield Situation("client certificate", site(issue(HOST, root, usage, hosts=hosts)), "down")
    key = ec.generate_private_key(ec.SECP384R1())
    yield Situation("P-384 key", site(issue(HOST, root, hosts=hosts, key=key)), "up")


def revocation(world: World) -> Iterator[Situation]:
    lists: dict[bytes, bytes] = {}
    server = world.site(lambda request: lists.get(request.split()[1], response(404)))

    def situation(name: str, signer: Identity, is_listed: bool, days: int = 7) -> Situation:
        path = f"{len(lists)}.crl"
        leaf = issue(HOST, world.root, list_at(server + path), hosts=[HOST])
        crl = signer.revoke([leaf.certificate.serial_number if is_listed else 1], days)
        lists[f"/{path}".encode()] = response(body=crl.public_bytes(Encoding.DER))
        url = world.site(OK, world.tls(leaf))
        if is_listed and days > 0 and signer is world.root:
            crl_file = world.write(crl.public_bytes(Encoding.PEM))
            return Situation(name, url, "down", "Revoked certificate", crl_file=crl_file)
        return Situation(name, url, "up")

    yield situation("not revoked", world.root, False)
    yield situation("revoked by a forged list", authority("Root", None), True)
    yield situation("revoked by an expired list", world.root, True, -1)
    for name, url in (("missing", f"{server}none"), ("private", "http://10.9.9.9/")):
        leaf = issue(HOST, world.root, list_at(url), hosts=[HOST])
        yield Situation(f"{name} revocation list", world.site(OK, world.tls(leaf)), "up")
    yield situation("revoked", world.root, True)


def handshakes(world: World) -> Iterator[Situation]:
    leaf = issue(HOST, world.root, hosts=[HOST], key=rsa.generate_private_key(65537, 2048))
    suites: list[tuple[str, Verdict, str]] = [
        ("ECDHE-RSA-AES128-GCM-SHA256", "up", ""),
        ("ECDHE-RSA-AES128-SHA", "no data", "Cipher suite that only we lack"),
        ("AES128-GCM-SHA256", "no data", "Cipher suite that only we lack"),
        ("ECDHE-RSA-AES128-SHA256", "down", "Cipher suite that browsers lack"),
    ]
    for suite, verdict, difference in suites:
        url = world.site(OK, world.tls(leaf, tls12_ciphers=suite))
        yield Situation(f"only {suite}", url, verdict, difference)

    mutual = world.tls(leaf)
    mutual.verify_mode = ssl.CERT_REQUIRED
    yield Situation("client certificate required", world.site(OK, mutual), "down")
    no_certificate = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    yield Situation("server has no certificate", world.site(OK, no_certificate), "down")
    yield Situation("HTTP on the HTTPS port", world.site(OK).replace("http", "https"), "down")
    url = world.site(OK, world.tls(leaf), drops_large=True)
    yield Situation("large ClientHello dropped", url, "down", "Large handshake is dropped")

    # Node.js includes a current OpenSSL.
    groups = [("X25519MLKEM768", "Server needs a post-quantum key"), ("X25519", ""), ("P-384", "")]
    for group, difference in groups:
        options = {"cert": leaf.pem.decode(), "key": leaf.key_pem.decode(), "ecdhCurve": group}
        port = next(world.numbers)
        server = f'http2.createSecureServer({json.dumps(options)}, (_, page) => page.end("hi"))'
        world.program(["node", "--eval", f'{server}.listen({port}, "{ADDRESS}")'], port)
        yield Situation(f"HTTP/2 with only {group}", f"https://{HOST}:{port}/", "up", difference)


def proxies(world: World) -> Iterator[Situation]:
    port = next(world.numbers)
    config = world.write(f"Listen {ADDRESS}\nPort {port}\nBasicAuth ann secret\n".encode())
    world.program(["tinyproxy", "-d", "-c", config], port)
    proxy = f"http://ann:secret@{ADDRESS}:{port}"
    plain = world.site(OK)
    secure = world.site(OK, world.tls(issue(HOST, world.root, hosts=[HOST])))
    untrusted = world.site(OK, world.tls(issue(HOST, None, hosts=[HOST])))
    yield Situation("proxy to HTTP", plain, "up", proxy=proxy)
    yield Situation("proxy to HTTPS", secure, "up", proxy=proxy)
    yield Situation("proxy to a self-signed site", untrusted, "down", proxy=proxy)
    yield Situation("proxy to a closed port", f"https://{HOST}:81/", "down", proxy=proxy)
    yield Situation("proxy password is wrong", secure, "down", proxy=proxy.replace("ann", "bob"))
    yield Situation("proxy is off", secure, "down", proxy=f"http://{ADDRESS}:81")


def framing(world: World) -> Iterator[Situation]:
    head = b"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n"
    chunked = head + b"Transfer-Encoding: chunked\r\n\r\n"
    gzipped = "Content-Encoding: gzip"
    malformed = "Malformed response"
    replies: list[tuple[str, bytes, Verdict, str]] = [
        ("chunks with a trailer", chunked + b"2;a=b\r\nhi\r\n0\r\nX: y\r\n\r\n", "up", ""),
        ("last chunk missing", chunked + b"2\r\nhi\r\n", "down", ""),
        ("invalid chunk size", chunked + b"zz\r\nhi\r\n0\r\n\r\n", "down", ""),
        ("body ends with the connection", head + b"\r\nhi", "up", ""),
        ("truncated body", head + b"Content-Length: 9\r\n\r\nhi", "down", ""),
        ("bytes after the body", head + b"Content-Length: 2\r\n\r\nhi there", "up", ""),
        ("repeated length", response(200, "Content-Length: 5"), "up", ""),
        ("conflicting lengths", response(200, "Content-Length: 4"), "down", malformed),
        ("HTTP/1.0", b"HTTP/1.0 200 OK\r\n\r\nhi", "up", ""),
        ("no reason phrase", b"HTTP/1.1 200\r\nContent-Length: 2\r\n\r\nhi", "up", ""),
        ("bare line feeds", b"HTTP/1.1 200 OK\nContent-Length: 2\n\nhi", "up", ""),
        ("folded header", response(200, "X: a", " b"), "up", ""),
        ("space before a colon", response(200, "X : a"), "up", ""),
        ("large header", response(200, "X: " + "a" * 30000), "up", ""),
        ("200 headers", response(200, *(f"X-{n}: a" for n in range(200))), "up", ""),
        ("early hints", b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK, "up", ""),
        ("gzip", response(200, gzipped, body=gzip.compress(b"hi")), "up", ""),
        ("3 MB body", response(body=b"<!--" + b"a" * 3_000_000), "up", ""),
        ("empty reply", b"", "down", ""),
        ("plain 202", response(202), "up", ""),
        ("plain 403", response(403, "Server: cloudflare"), "down", ""),
        ("Cloudflare 522", response(522), "down", ""),
    ]
    for status, header in (
        (202, "x-amzn-waf-action: challenge"),
        (405, "x-amzn-waf-action: captcha"),
        (403, "cf-mitigated: challenge"),
        (429, "x-vercel-mitigated: challenge"),
    ):
        replies.append((header, response(status, header), "no data", "Firewall challenge"))
    for name, reply, verdict, difference in replies:
        yield Situation(name, world.site(reply), verdict, difference)


GROUPS = (resolvers, redirects, certificates, revocation, handshakes, proxies, framing)

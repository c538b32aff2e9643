"""Serves the API that the test's Postman collection calls.

Tests can make the API misbehave by choosing a fault from `SIMULATED_FAULTS`.
"""

import base64
import email
import hashlib
import json
import re
import secrets
from contextlib import ExitStack
from email.message import Message
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from harness.clock import sleep

from .proxy import QuietHandler, Response, serve_in_background

USER = "ada"
PASSWORD = "made up:1"
TOKEN = "a-made-up-token"
MAX_RESPONSE_SECONDS = 3.0
VALID_ORDER: dict[str, Any] = {
    "id": 42,
    "name": "Green tea",
    "price": 4.5,
    "paid": True,
    "note": None,
    "tags": ["hot", "leaf"],
    "buyer": {"name": "Zoë", "e-mail": "zoe@example.com"},
    "lines": [{"count": 2}],
}
FAULTY_ORDERS: dict[str, object] = {
    "other values": {
        "id": 7,
        "name": "Rum",
        "price": 40,
        "paid": False,
        "note": "error",
        "tags": ["old"],
    }
    | {"lines": [{"count": 0}], "buyer": {"name": "Al", "e-mail": "none"}, "error": "late"},
    "other types": {
        "id": "42",
        "name": 5,
        "price": "high",
        "paid": 1,
        "note": 0,
        "tags": "hot",
        "buyer": [],
        "lines": {},
    },
    "empty values": {
        "id": 0,
        "name": "",
        "price": 0,
        "paid": False,
        "note": "",
        "tags": [],
        "buyer": {},
        "lines": [],
    },
    "null values": dict.fromkeys(VALID_ORDER),
    "missing fields": {},
}
SIMULATED_FAULTS = (
    *FAULTY_ORDERS,
    "status 500",
    "status 202",
    "no JSON",
    "other headers",
    "slow",
    "other credentials",
    "lost writes",
)


def md5_of_joined(*parts: str) -> str:
    return hashlib.md5(":".join(parts).encode(), usedforsecurity=False).hexdigest()


def parse_body(content_type: str, body: bytes) -> object:
    if content_type.startswith("application/json"):
        return json.loads(body)
    if content_type.startswith("application/x-www-form-urlencoded"):
        return dict(parse_qsl(body.decode()))
    if content_type.startswith("multipart/form-data"):
        form = email.message_from_bytes(f"Content-Type: {content_type}\r\n\r\n".encode() + body)
        return {
            str(part.get_param("name", header="content-disposition")): part.get_payload()
            for part in list(form.walk())[1:]
        }
    return body.decode()


class CollectionServer:
    def __init__(self, address: str, cleanup: ExitStack) -> None:
        self.fault = ""
        self.notes: dict[str, object] = {}
        target = self

        class Handler(QuietHandler):
            def do_GET(self) -> None:
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                self.send(target.respond(self.command, self.path, self.headers, body))

            do_POST = do_PUT = do_PATCH = do_DELETE = do_GET

        serve_in_background(address, Handler, cleanup)

    def respond(self, method: str, target: str, headers: Message, body: bytes) -> Response:
        url = urlsplit(target)
        query = dict(parse_qsl(url.query))
        if url.path.startswith("/private/") and not self.is_authorised(
            url.path.split("/")[2], method, target, headers, query
        ):
            return Response(
                401,
                {"www-authenticate": 'Digest realm="shop", nonce="abc", qop="auth", algorithm=MD5'},
                b"",
            )

        if self.fault == "slow" and url.path == "/timed":
            sleep(MAX_RESPONSE_SECONDS + 0.3)
        status, content = self.route(
            method, url.path, query, parse_body(headers.get("content-type", ""), body)
        )
        normal_headers = {
            "content-type": "application/json; charset=utf-8",
            "x-version": "2",
            "location": "/order",
        }
        return Response(
            {"status 500": 500, "status 202": 202}.get(self.fault, status),
            {"content-type": "text/plain", "x-debug": "on"}
            if self.fault == "other headers"
            else normal_headers,
            b"<h1>error</h1>"
            if self.fault == "no JSON"
            else json.dumps(content, ensure_ascii=False).encode(),
        )

    def route(
        self, method: str, path: str, query: dict[str, str], body: object
    ) -> tuple[int, object]:
        body = None if self.fault == "lost writes" else body
        match method, path.split("/")[1:]:
            case _, ["echo", *rest]:
                # GraphQL requests also use this route, and a GraphQL response must contain `data`.
                return 200, {"method": method, "rest": rest, "query": query, "data": {"body": body}}
            case "POST", ["token"]:
                return 200, {"access_token": TOKEN, "token_type": "Bearer", "expires_in": 3600}
            case "POST", ["private", "bearer", "notes"]:
                self.notes[key := str(secrets.randbelow(10**9))] = body
                return 201, {"id": int(key)}
            case _, ["private", "bearer", "notes", key] if key in self.notes:
                return 200, {
                    "id": int(key),
                    "note": self.notes.pop(key) if method == "DELETE" else self.notes[key],
                }
            case "GET", ["order" | "timed"] | ["private", _]:
                return 200, FAULTY_ORDERS.get(self.fault, VALID_ORDER)
            case "GET", ["moved"]:
                return 302, {}
        return 404, {}

    def is_authorised(
        self, scheme: str, method: str, target: str, headers: Message, query: dict[str, str]
    ) -> bool:
        authorization = headers.get("authorization", "")
        fields = dict(re.findall(r'(\w+)="?([^",]*)', authorization))
        nonces = (fields.get(name, "") for name in ("nonce", "nc", "cnonce", "qop"))
        expected_digest = md5_of_joined(
            md5_of_joined(USER, "shop", PASSWORD), *nonces, md5_of_joined(method, target)
        )
        expected_basic = f"Basic {base64.b64encode(f'{USER}:{PASSWORD}'.encode()).decode()}"
        valid_by_scheme = {
            "bearer": authorization == f"Bearer {TOKEN}",
            "basic": authorization == expected_basic,
            "digest": fields.get("response") == expected_digest,
            "header": headers.get("x-api-key") == TOKEN,
            "query": query.get("key") == TOKEN,
            "none": not authorization,
        }
        return valid_by_scheme[scheme] and self.fault != "other credentials"

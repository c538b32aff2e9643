"""Provides a reverse proxy that lets tests rewrite an API's responses."""

import json
import threading
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from harness.addresses import split_address
from harness.limits import REQUEST_TIMEOUT

UNFORWARDED_HEADERS = ("connection", "content-length", "transfer-encoding")


@dataclass
class Response:
    status: int
    # Header names are lowercase.
    headers: dict[str, str]
    body: bytes


ResponseRewrite = Callable[[Response], None]


def edit_json(change: Callable[[Any], object]) -> ResponseRewrite:
    """Returns a rewrite that parses the JSON body, and calls `change` to edit it in place."""

    def rewrite(response: Response) -> None:
        change(body := json.loads(response.body))
        response.body = json.dumps(body).encode()

    return rewrite


def override_json_fields(**fields: object) -> ResponseRewrite:
    return edit_json(lambda body: body.update(fields))


def set_html_content_type(response: Response) -> None:
    response.headers["content-type"] = "text/html"


class QuietHandler(BaseHTTPRequestHandler):
    def send(self, response: Response) -> None:
        with suppress(ConnectionError):
            self.send_response_only(response.status)
            for name, value in {
                **response.headers,
                "content-length": str(len(response.body)),
            }.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.body)

    def log_message(self, *_: object) -> None:
        pass


class LargeBacklogServer(ThreadingHTTPServer):
    # The listen backlog must be large, because `hyperverge test` checks all monitors at once.
    request_queue_size = 512


def serve_in_background(address: str, handler: type[QuietHandler], cleanup: ExitStack) -> None:
    server = cleanup.enter_context(LargeBacklogServer(split_address(address), handler))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cleanup.callback(server.shutdown)


class Proxy:
    """Forwards GET requests to `upstream`. Tests can change `upstream` while the proxy runs."""

    def __init__(self, address: str, cleanup: ExitStack) -> None:
        self.address = address
        self.upstream = ""
        # Maps a request path to the function that rewrites its response.
        self.rewrites: dict[str, ResponseRewrite] = {}
        self.requested_paths: set[str] = set()
        proxy = self

        class Handler(QuietHandler):
            def do_GET(self) -> None:
                headers = {
                    name: value
                    for name, value in self.headers.items()
                    if name.lower() != "accept-encoding"
                }
                # Ignore connection errors. At the end of a test, the upstream server stops while
                # the agent is still sending requests.
                with suppress(ConnectionError):
                    self.send(proxy.respond(self.path, headers))

        serve_in_background(address, Handler, cleanup)

    def respond(self, target: str, headers: dict[str, str]) -> Response:
        with closing(HTTPConnection(self.upstream, timeout=REQUEST_TIMEOUT)) as connection:
            connection.request("GET", target, headers=headers)
            upstream_response = connection.getresponse()
            forwarded_headers = {
                name.lower(): value
                for name, value in upstream_response.getheaders()
                if name.lower() not in UNFORWARDED_HEADERS
            }
            response = Response(
                upstream_response.status, forwarded_headers, upstream_response.read()
            )

        self.requested_paths.add(path := target.partition("?")[0])
        if rewrite := self.rewrites.get(path):
            rewrite(response)
        return response

"""gRPC and WebSocket: etcd, and the servers of grpcio and websockets."""

import ssl
import sys
from contextlib import suppress

import grpc
import websockets
from grpc_health.v1 import health_pb2, health_pb2_grpc
from websockets.sync.client import connect

from .case import HOST, ROOT, Form, ServerCase, free_port, listens

TOKEN = {"authorization": "Bearer s3cret-token"}


class Sockets(ServerCase):
    def peers(self):
        ports = [free_port() for _ in range(6)]
        script = ROOT / "agent/tests/system/conformance/servers/peers.py"
        self.start(
            sys.executable,
            script,
            HOST,
            *ports,
            cwd=self.folder,
            ready=lambda: all(map(listens, ports)),
        )
        return ports

    def grpc(self, port, options, reason=None, authority=None):
        monitor = {
            "kind": "grpc",
            "target": f"{HOST}:{port}",
            "grpc": options | {"tls": bool(authority)},
        }
        if authority:
            monitor["tls"] = {"ca": authority.read_text()}

        def works():
            credentials = authority and grpc.ssl_channel_credentials(authority.read_bytes())
            target, direct = monitor["target"], [("grpc.enable_http_proxy", 0)]
            channel = (
                grpc.secure_channel(target, credentials, direct)
                if authority
                else grpc.insecure_channel(target, direct)
            )
            with channel, suppress(grpc.RpcError):
                request = health_pb2.HealthCheckRequest(service=options.get("service", ""))
                answer = health_pb2_grpc.HealthStub(channel).Check(
                    request, metadata=options.get("metadata", {}).items()
                )
                return answer.status == health_pb2.HealthCheckResponse.SERVING
            return False

        return Form(monitor, works, reason)

    def websocket(self, url, options, reason=None, authority=None):
        monitor = {"kind": "websocket", "target": url, "websocket": options}
        if authority:
            monitor["tls"] = {"ca": authority.read_text()}

        def works():
            context = authority and ssl.create_default_context(cafile=authority)
            with (
                suppress(OSError, websockets.WebSocketException),
                connect(
                    url, ssl=context, additional_headers=options.get("headers"), proxy=None
                ) as socket,
            ):
                socket.send(options["send"])
                return any(options["expect"] in message for message in socket)
            return False

        return Form(monitor, works, reason)

    def test_grpcio(self):
        _, _, plain, secure, private, bare = self.peers()
        forms = [
            self.grpc(plain, {}),
            self.grpc(plain, {"service": "shop.Ledger"}, "grpc_not_serving"),
            self.grpc(plain, {"service": "shop.Nobody"}, "grpc_not_serving"),
            self.grpc(secure, {"service": "shop.Checkout"}, authority=self.certificate),
            self.grpc(secure, {}, "tls_self_signed", self.stranger),
            self.grpc(private, {"metadata": TOKEN}),
            self.grpc(private, {}, "grpc_login"),
            self.grpc(bare, {}, "grpc_not_serving"),
        ]
        self.compare_all(f"grpcio {grpc.__version__}", forms)

    def test_etcd(self):
        port = free_port()
        url, peers = f"http://{HOST}:{port}", f"http://{HOST}:{free_port()}"
        options = [
            f"--listen-client-urls={url}",
            f"--advertise-client-urls={url}",
            f"--listen-peer-urls={peers}",
        ]
        options += [f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}"]
        whole = self.grpc(port, {})
        self.start(
            "etcd", *options, cwd=self.folder, ready=lambda: listens(port) and whole.client()
        )
        forms = [whole, self.grpc(port, {"service": "shop.Nobody"}, "grpc_not_serving")]
        self.compare_all(self.must("etcd", "--version").splitlines()[0], forms)

    def test_websockets(self):
        plain, secure, *_ = self.peers()
        echo = {"send": "abc", "expect": "ABC"}
        forms = [
            self.websocket(f"ws://{HOST}:{plain}{path}", echo) for path in ("/", "/once", "/ping")
        ]
        forms += [
            self.websocket(f"wss://{HOST}:{secure}/once", echo, authority=self.certificate),
            self.websocket(f"wss://{HOST}:{secure}/", echo, "tls_self_signed", self.stranger),
            self.websocket(f"ws://{HOST}:{plain}/once", echo | {"expect": "xyz"}, "response"),
            self.websocket(f"ws://{HOST}:{plain}/policy", echo, "response"),
            self.websocket(f"ws://{HOST}:{plain}/private", echo, "status"),
            self.websocket(f"ws://{HOST}:{plain}/private", echo | {"headers": TOKEN}),
        ]
        self.compare_all(f"websockets {websockets.__version__}", forms)

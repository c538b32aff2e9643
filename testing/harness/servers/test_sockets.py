"""Tests for gRPC and WebSocket checks. The servers are etcd, grpcio and the websockets library."""

import ssl
import sys
from contextlib import suppress

import grpc
import websockets
from grpc_health.v1 import health_pb2, health_pb2_grpc
from websockets.sync.client import connect

from .case import HOST, ROOT, CheckVariant, ServerCase, free_port, is_listening

AUTH_HEADER = {"authorization": "Bearer s3cret-token"}


class Sockets(ServerCase):
    def start_servers(self):
        ports = [free_port() for _ in range(6)]
        script = ROOT / "agent/tests/system/conformance/servers/peers.py"
        self.start(
            sys.executable,
            script,
            HOST,
            *ports,
            cwd=self.directory,
            ready=lambda: all(map(is_listening, ports)),
        )
        return ports

    def grpc_variant(self, port, options, reason=None, ca_file=None):
        monitor = {
            "kind": "grpc",
            "target": f"{HOST}:{port}",
            "grpc": options | {"tls": bool(ca_file)},
        }
        if ca_file:
            monitor["tls"] = {"ca": ca_file.read_text()}

        def client_succeeds():
            credentials = ca_file and grpc.ssl_channel_credentials(ca_file.read_bytes())
            target = monitor["target"]
            no_proxy = [("grpc.enable_http_proxy", 0)]
            channel = (
                grpc.secure_channel(target, credentials, no_proxy)
                if ca_file
                else grpc.insecure_channel(target, no_proxy)
            )

            with channel, suppress(grpc.RpcError):
                request = health_pb2.HealthCheckRequest(service=options.get("service", ""))
                response = health_pb2_grpc.HealthStub(channel).Check(
                    request, metadata=options.get("metadata", {}).items()
                )
                return response.status == health_pb2.HealthCheckResponse.SERVING
            return False

        return CheckVariant(monitor, client_succeeds, reason)

    def websocket_variant(self, url, options, reason=None, ca_file=None):
        monitor = {"kind": "websocket", "target": url, "websocket": options}
        if ca_file:
            monitor["tls"] = {"ca": ca_file.read_text()}

        def client_succeeds():
            context = ca_file and ssl.create_default_context(cafile=ca_file)
            with (
                suppress(OSError, websockets.WebSocketException),
                connect(
                    url, ssl=context, additional_headers=options.get("headers"), proxy=None
                ) as socket,
            ):
                socket.send(options["send"])
                return any(options["expect"] in message for message in socket)
            return False

        return CheckVariant(monitor, client_succeeds, reason)

    def test_grpcio(self):
        _, _, plain_port, tls_port, auth_port, no_health_port = self.start_servers()
        variants = [
            self.grpc_variant(plain_port, {}),
            self.grpc_variant(plain_port, {"service": "shop.Ledger"}, "grpc_not_serving"),
            self.grpc_variant(plain_port, {"service": "shop.Nobody"}, "grpc_not_serving"),
            self.grpc_variant(tls_port, {"service": "shop.Checkout"}, ca_file=self.certificate),
            self.grpc_variant(tls_port, {}, "tls_self_signed", self.untrusted_certificate),
            self.grpc_variant(auth_port, {"metadata": AUTH_HEADER}),
            self.grpc_variant(auth_port, {}, "grpc_login"),
            self.grpc_variant(no_health_port, {}, "grpc_not_serving"),
        ]
        self.compare_variants(f"grpcio {grpc.__version__}", variants)

    def test_etcd(self):
        port = free_port()
        url = f"http://{HOST}:{port}"
        peer_url = f"http://{HOST}:{free_port()}"
        options = [
            f"--listen-client-urls={url}",
            f"--advertise-client-urls={url}",
            f"--listen-peer-urls={peer_url}",
        ]
        options += [
            f"--initial-advertise-peer-urls={peer_url}",
            f"--initial-cluster=default={peer_url}",
        ]
        overall_health = self.grpc_variant(port, {})
        self.start(
            "etcd",
            *options,
            cwd=self.directory,
            ready=lambda: is_listening(port) and overall_health.reference_client(),
        )
        variants = [
            overall_health,
            self.grpc_variant(port, {"service": "shop.Nobody"}, "grpc_not_serving"),
        ]
        self.compare_variants(self.run_checked("etcd", "--version").splitlines()[0], variants)

    def test_websockets(self):
        plain_port, tls_port, *_ = self.start_servers()
        echo = {"send": "abc", "expect": "ABC"}
        variants = [
            self.websocket_variant(f"ws://{HOST}:{plain_port}{path}", echo)
            for path in ("/", "/once", "/ping")
        ]
        variants += [
            self.websocket_variant(f"wss://{HOST}:{tls_port}/once", echo, ca_file=self.certificate),
            self.websocket_variant(
                f"wss://{HOST}:{tls_port}/", echo, "tls_self_signed", self.untrusted_certificate
            ),
            self.websocket_variant(
                f"ws://{HOST}:{plain_port}/once", echo | {"expect": "xyz"}, "response"
            ),
            self.websocket_variant(f"ws://{HOST}:{plain_port}/policy", echo, "response"),
            self.websocket_variant(f"ws://{HOST}:{plain_port}/private", echo, "status"),
            self.websocket_variant(
                f"ws://{HOST}:{plain_port}/private", echo | {"headers": AUTH_HEADER}
            ),
        ]
        self.compare_variants(f"websockets {websockets.__version__}", variants)

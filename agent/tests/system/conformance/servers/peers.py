"""A WebSocket server by websockets and gRPC's own health service, each in the clear and over TLS.

Two more servers of gRPC want a token, and have no health service.
"""

import asyncio
import http
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from websockets.asyncio.server import serve

SERVING = health_pb2.HealthCheckResponse.SERVING
NOT_SERVING = health_pb2.HealthCheckResponse.NOT_SERVING


def admit(connection, request):
    if request.path == "/private" and request.headers.get("Authorization") != "Bearer s3cret-token":
        return connection.respond(http.HTTPStatus.FORBIDDEN, "not for you\n")


async def talk(socket):
    if socket.request.path == "/hello":
        await socket.send("hello, " + "x" * 5000)
        await socket.send("world")
    if socket.request.path == "/closed":
        return
    if socket.request.path == "/policy":
        return await socket.close(1008, "not from there")
    if socket.request.path == "/ping":
        await (await socket.ping())
    if socket.request.path == "/agent":
        await socket.send(socket.request.headers["User-Agent"])
    async for message in socket:
        await socket.send(message.upper())
        if socket.request.path == "/once":
            return


class Token(grpc.ServerInterceptor):
    def intercept_service(self, continuation, call):
        if dict(call.invocation_metadata).get("authorization") == "Bearer s3cret-token":
            return continuation(call)
        return grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(grpc.StatusCode.UNAUTHENTICATED, "no token"))


def health_server(address, credentials=None, interceptors=(), has_health=True):
    server = grpc.server(ThreadPoolExecutor(4), interceptors=interceptors)
    services = health.HealthServicer()
    services.set("shop.Checkout", SERVING)
    services.set("shop.Ledger", NOT_SERVING)
    if has_health:
        health_pb2_grpc.add_HealthServicer_to_server(services, server)
    server.add_secure_port(address, credentials) if credentials else server.add_insecure_port(address)
    server.start()
    return server


async def main():
    host, plain, secure, *ports = sys.argv[1:]
    grpc_plain, grpc_secure, private, bare = (f"{host}:{port}" for port in ports)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("cert.pem", "key.pem")
    pair = (open("key.pem", "rb").read(), open("cert.pem", "rb").read())
    kept = [health_server(grpc_plain), health_server(grpc_secure, grpc.ssl_server_credentials([pair]))]
    kept += [health_server(private, interceptors=[Token()]), health_server(bare, has_health=False)]
    async with (
        serve(talk, host, int(plain), process_request=admit),
        serve(talk, host, int(secure), ssl=context, process_request=admit),
    ):
        await asyncio.Future()
    del kept


asyncio.run(main())

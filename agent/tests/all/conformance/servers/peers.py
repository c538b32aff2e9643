"""A WebSocket server by websockets and gRPC's own health service, each in the clear and over TLS."""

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
    async for message in socket:
        await socket.send(message.upper())


def health_server(port, credentials):
    server = grpc.server(ThreadPoolExecutor(4))
    services = health.HealthServicer()
    services.set("shop.Checkout", SERVING)
    services.set("shop.Ledger", NOT_SERVING)
    health_pb2_grpc.add_HealthServicer_to_server(services, server)
    address = f"127.0.0.1:{port}"
    server.add_secure_port(address, credentials) if credentials else server.add_insecure_port(address)
    server.start()
    return server


async def main():
    plain, secure, grpc_plain, grpc_secure = map(int, sys.argv[1:])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("cert.pem", "key.pem")
    pair = (open("key.pem", "rb").read(), open("cert.pem", "rb").read())
    kept = [health_server(grpc_plain, None), health_server(grpc_secure, grpc.ssl_server_credentials([pair]))]
    async with (
        serve(talk, "127.0.0.1", plain, process_request=admit),
        serve(talk, "127.0.0.1", secure, ssl=context, process_request=admit),
    ):
        await asyncio.Future()
    del kept


asyncio.run(main())

//! Benchmark case for a gRPC health check without TLS.

use super::cpu::current_thread_runtime;
use super::{Case, listen};
use bytes::Bytes;
use futures_util::stream;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::json;
use std::convert::Infallible;
use std::net::SocketAddr;
use tokio::net::{TcpListener, TcpStream};

const HEALTH_REQUEST: &[u8] = &[0; 5];
/// A health check response with status 1 (`SERVING`).
const SERVING_RESPONSE: &[u8] = b"\0\0\0\0\x02\x08\x01";

pub(crate) fn case() -> Case {
    Case::new("grpc", serve(), json!({}), baseline_client)
}

async fn baseline_client(addr: SocketAddr) {
    let stream = TcpStream::connect(addr).await.expect("connected");
    stream.set_nodelay(true).expect("a socket option");
    let client = hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream));
    let (mut sender, connection) = client.await.expect("a connection");
    let connection = tokio::spawn(connection);

    let request = Request::post(format!("http://{addr}/grpc.health.v1.Health/Check"))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body(Full::new(Bytes::from_static(HEALTH_REQUEST)))
        .expect("a request");
    let response = sender.send_request(request).await.expect("an answer");
    let body = response.into_body().collect().await.expect("a body").to_bytes();
    assert_eq!(body, SERVING_RESPONSE);

    drop(sender);
    drop(connection.await);
}

async fn handle_request(
    request: Request<Incoming>,
) -> Result<Response<impl hyper::body::Body<Data = Bytes, Error = Infallible>>, Infallible> {
    drop(request.into_body().collect().await);
    let trailers = [("grpc-status", "0")].map(|(name, value)| {
        (http::HeaderName::from_static(name), http::HeaderValue::from_static(value))
    });
    let frames = [
        Frame::data(Bytes::from_static(SERVING_RESPONSE)),
        Frame::trailers(trailers.into_iter().collect()),
    ];
    let body = StreamBody::new(stream::iter(frames.map(Ok)));
    let response = Response::builder().header("content-type", "application/grpc").body(body);
    Ok(response.expect("an answer"))
}

fn serve() -> u16 {
    let (listener, port) = listen();
    std::thread::spawn(move || {
        current_thread_runtime().block_on(async move {
            let listener = TcpListener::from_std(listener).expect("a listener");
            while let Ok((stream, _)) = listener.accept().await {
                stream.set_nodelay(true).ok();
                let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
                tokio::spawn(
                    server.serve_connection(TokioIo::new(stream), service_fn(handle_request)),
                );
            }
        });
    });
    port
}

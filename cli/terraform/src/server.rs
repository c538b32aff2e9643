//! Serves unary gRPC calls from the Terraform process that started the provider.
//!
//! Terraform requires TLS, but its client certificate uses P-521, which ring can't verify. Only the
//! current user can connect instead, because the socket is in a private directory.

use crate::backend::{Backend, Kind};
use crate::limits::{MAX_REQUEST_BYTES, PARENT_CHECK_INTERVAL};
use crate::provider::{Call, Provider};
use anyhow::{Context, Result, anyhow};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Request, Response, header};
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use rustls::pki_types::PrivateKeyDer;
use std::convert::Infallible;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::parent_id;
use std::sync::Arc;
use tokio::net::{UnixListener, UnixStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;
use tokio_rustls::TlsAcceptor;

/// A gRPC message starts with a compression flag and a 32-bit length.
const FRAME_HEADER_BYTES: usize = 5;
const STATUS_OK: u16 = 0;
const STATUS_UNIMPLEMENTED: u16 = 12;
const STATUS_INTERNAL: u16 = 13;
const SHUTDOWN_PATH: &str = "/plugin.GRPCController/Shutdown";

/// A provider that is listening for Terraform.
pub struct Server<B> {
    provider: Arc<Provider<B>>,
    listener: UnixListener,
    tls: TlsAcceptor,
    handshake: String,
    /// Contains the socket, and is deleted with the server.
    _directory: tempfile::TempDir,
}

impl<B> std::fmt::Debug for Server<B> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Server").field("listener", &self.listener).finish_non_exhaustive()
    }
}

impl<B: Backend> Server<B> {
    /// Derives a resource type for each of `kinds` from the OpenAPI document, and opens the socket.
    pub fn bind(openapi: &str, kinds: &[Kind]) -> Result<Self> {
        let provider = Arc::new(Provider::new(&serde_json::from_str(openapi)?, kinds)?);

        let private = PermissionsExt::from_mode(0o700);
        let directory = tempfile::Builder::new().permissions(private).tempdir()?;
        let socket = directory.path().join("socket");
        let listener = UnixListener::bind(&socket).with_context(|| {
            format!("could not listen on {} (TMPDIR sets its directory)", socket.display())
        })?;

        let identity = rcgen::generate_simple_self_signed(["localhost".to_owned()])?;
        let key = PrivateKeyDer::Pkcs8(identity.signing_key.serialize_der().into());
        let crypto = Arc::new(hyperverge_trust::crypto_provider());
        let mut config = rustls::ServerConfig::builder_with_provider(crypto)
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(vec![identity.cert.der().clone()], key)?;
        config.alpn_protocols = vec![b"h2".to_vec()];

        let certificate = STANDARD_NO_PAD.encode(identity.cert.der());
        let handshake = format!("1|6|unix|{}|grpc|{certificate}", socket.display());
        let tls = TlsAcceptor::from(Arc::new(config));
        Ok(Self { provider, listener, tls, handshake, _directory: directory })
    }

    /// Returns the line on standard output that tells Terraform how to connect.
    pub fn handshake(&self) -> &str {
        &self.handshake
    }

    /// Serves calls until Terraform requests a shutdown or exits.
    pub async fn run(self) -> Result<()> {
        // Ctrl+C also reaches the provider, which must finish its writes so that they are recorded.
        let _interrupts = signal(SignalKind::interrupt())?;
        let shutdown = Arc::new(Notify::new());
        let parent = parent_id();
        while parent_id() == parent {
            tokio::select! {
                accepted = self.listener.accept() => self.spawn_connection(accepted?.0, &shutdown),
                () = shutdown.notified() => break,
                () = tokio::time::sleep(PARENT_CHECK_INTERVAL) => {}
            }
        }
        Ok(())
    }

    fn spawn_connection(&self, stream: UnixStream, shutdown: &Arc<Notify>) {
        let handshake = self.tls.accept(stream);
        let provider = self.provider.clone();
        let shutdown = shutdown.clone();
        let service = hyper::service::service_fn(move |request| {
            let response = respond(provider.clone(), shutdown.clone(), request);
            async { Ok::<_, Infallible>(response.await) }
        });

        // Terraform reports connection errors itself.
        tokio::spawn(async move {
            let stream = TokioIo::new(handshake.await.ok()?);
            http2::Builder::new(TokioExecutor::new()).serve_connection(stream, service).await.ok()
        });
    }
}

async fn respond<B: Backend>(
    provider: Arc<Provider<B>>,
    shutdown: Arc<Notify>,
    request: Request<Incoming>,
) -> Response<BoxBody<Bytes, Infallible>> {
    if request.uri().path() == SHUTDOWN_PATH {
        shutdown.notify_one();
        return grpc_response(STATUS_OK, "", Some(&[]));
    }
    // Don't read the body of other calls, because some are streams that never end.
    let Some(call) = Call::from_path(request.uri().path()) else {
        return grpc_response(STATUS_UNIMPLEMENTED, "not supported by this provider", None);
    };
    match handle(&provider, call, request.into_body()).await {
        Ok(message) => grpc_response(STATUS_OK, "", Some(&message)),
        Err(error) => grpc_response(STATUS_INTERNAL, &format!("{error:#}"), None),
    }
}

async fn handle<B: Backend>(provider: &Provider<B>, call: Call, body: Incoming) -> Result<Vec<u8>> {
    let body = Limited::new(body, MAX_REQUEST_BYTES).collect().await;
    let body = body.map_err(|error| anyhow!(error))?.to_bytes();
    let message = body.get(FRAME_HEADER_BYTES..).context("the request is incomplete")?;
    provider.handle(call, message).await
}

fn grpc_response(
    status: u16,
    detail: &str,
    message: Option<&[u8]>,
) -> Response<BoxBody<Bytes, Infallible>> {
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", status.into());
    if let Ok(detail) = HeaderValue::from_str(detail) {
        trailers.insert("grpc-message", detail);
    }

    let frame = match message {
        Some(message) => [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat(),
        None => Vec::new(),
    };
    let body = Full::new(Bytes::from(frame)).with_trailers(std::future::ready(Some(Ok(trailers))));
    let mut response = Response::new(body.boxed());
    let content_type = HeaderValue::from_static("application/grpc");
    response.headers_mut().insert(header::CONTENT_TYPE, content_type);
    response
}

//! The `healthcheck` command, a readiness probe for containers that have no shell.

use super::health::AGENT_FAILING_HEADER;
use axum::body::Body;
use http::{Request, StatusCode};
use hyper::rt::{Read, Write};
use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The reason that a readiness probe failed.
#[derive(Debug, thiserror::Error)]
pub enum ProbeError {
    #[error("failed to connect to {0}: {1}")]
    Connect(SocketAddr, #[source] std::io::Error),
    #[error("{0} did not respond within {PROBE_TIMEOUT:?}")]
    Timeout(SocketAddr),
    #[error("TLS handshake with {0} failed: {1}")]
    Tls(SocketAddr, #[source] std::io::Error),
    #[error("failed to set up TLS: {0}")]
    Provider(#[from] rustls::Error),
    #[error("invalid HTTP response: {0}")]
    Http(#[from] hyper::Error),
    #[error("not ready: HTTP {0}")]
    NotReady(StatusCode),
    #[error("the local agent cannot start; see the log of `hyperverge one-host` for the cause")]
    AgentFailing,
}

/// Requests `/ready` from the process that listens on `listen_address`, with or without TLS.
pub async fn probe(listen_address: SocketAddr, use_tls: bool) -> Result<(), ProbeError> {
    let address = connect_address(listen_address);
    match tokio::time::timeout(PROBE_TIMEOUT, fetch_ready_status(address, use_tls)).await {
        Ok(Ok(StatusCode::OK)) => Ok(()),
        Ok(Ok(status)) => Err(ProbeError::NotReady(status)),
        Ok(Err(error)) => Err(error),
        Err(_) => Err(ProbeError::Timeout(address)),
    }
}

async fn fetch_ready_status(address: SocketAddr, tls: bool) -> Result<StatusCode, ProbeError> {
    let stream =
        TcpStream::connect(address).await.map_err(|error| ProbeError::Connect(address, error))?;
    if !tls {
        return send_ready_request(address, TokioIo::new(stream)).await;
    }
    let name = ServerName::IpAddress(address.ip().into());
    let stream = connector()?.connect(name, stream).await;
    send_ready_request(
        address,
        TokioIo::new(stream.map_err(|error| ProbeError::Tls(address, error))?),
    )
    .await
}

async fn send_ready_request<S>(address: SocketAddr, stream: S) -> Result<StatusCode, ProbeError>
where
    S: Read + Write + Unpin + Send + 'static,
{
    let (mut sender, connection) = hyper::client::conn::http1::handshake::<_, Body>(stream).await?;
    let driver = tokio::spawn(connection);
    let request = Request::get("/ready").header(http::header::HOST, address.to_string());
    let request = request.body(Body::empty()).expect("constant parts make a request");
    let response = sender.send_request(request).await?;
    driver.abort();

    if response.status().is_success() && response.headers().contains_key(AGENT_FAILING_HEADER) {
        return Err(ProbeError::AgentFailing);
    }
    Ok(response.status())
}

/// Replaces an unspecified listen address, which can't be connected to, with the loopback address
/// of the same family.
fn connect_address(listen_address: SocketAddr) -> SocketAddr {
    let ip = match listen_address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        ip => ip,
    };
    SocketAddr::new(ip, listen_address.port())
}

fn connector() -> Result<TlsConnector, ProbeError> {
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let config = ClientConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AcceptAnyCertificate { provider }))
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}

/// A verifier that accepts any certificate.
///
/// This is safe because the server is local and the probe sends no secrets. The certificate is
/// issued for the public hostname, and its expiry doesn't affect readiness.
#[derive(Debug)]
struct AcceptAnyCertificate {
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for AcceptAnyCertificate {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

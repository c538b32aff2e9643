//! The minimal client for HTTPS by host name.
//!
//! It sends an A and an AAAA query, completes a full handshake, and makes one HTTP/2 request. It
//! verifies the handshake's signature but not the chain, so its cost doesn't depend on the CAs.

use crate::delay_server::{DOMAIN, NAME_SERVER};
use crate::monitors::monitor_name;
use crate::nginx::P256_CAS;
use anyhow::Context;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::net::Ipv4Addr;
use std::sync::Arc;
use tokio::io::BufWriter;
use tokio::net::{TcpStream, UdpSocket};
use tokio_rustls::TlsConnector;

const TYPE_A: u8 = 1;
const TYPE_AAAA: u8 = 28;

pub(super) fn connector(mut config: ClientConfig) -> TlsConnector {
    let algorithms = config.crypto_provider().signature_verification_algorithms;
    config.dangerous().set_certificate_verifier(Arc::new(AnyChain(algorithms)));
    config.alpn_protocols = vec![b"h2".to_vec()];
    TlsConnector::from(Arc::new(config))
}

pub(super) async fn check(tls: &TlsConnector, iteration: u32) -> anyhow::Result<()> {
    let host = format!("{}.{DOMAIN}", monitor_name(iteration));
    let (response, _) = tokio::try_join!(query(&host, TYPE_A), query(&host, TYPE_AAAA))?;
    let address = Ipv4Addr::from(*response.last_chunk::<4>().context("no address")?);

    let stream = TcpStream::connect((address, P256_CAS.port)).await?;
    stream.set_nodelay(true)?;
    let request = http::Request::get(format!("https://{host}/floor")).body(())?;
    let stream = tls.connect(ServerName::try_from(host)?, stream).await?;
    let (mut sender, connection) = h2::client::handshake(BufWriter::new(stream)).await?;
    let (response, _) = sender.send_request(request, true)?;
    let read_response = async {
        let mut response = response.await?;
        anyhow::ensure!(response.status() == 200, "not the target's response");
        while response.body_mut().data().await.transpose()?.is_some() {}
        Ok(())
    };
    tokio::select! {
        result = read_response => result,
        result = connection => anyhow::bail!("the connection closed: {result:?}"),
    }
}

/// Sends a DNS query from a new socket, and returns the response.
async fn query(host: &str, record_type: u8) -> anyhow::Result<Vec<u8>> {
    let mut message = vec![0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in host.split('.') {
        message.push(label.len().try_into()?);
        message.extend(label.as_bytes());
    }
    message.extend([0, 0, record_type, 0, 1]);

    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await?;
    socket.send_to(&message, (NAME_SERVER, 53)).await?;
    let mut response = Vec::with_capacity(512);
    socket.recv_buf(&mut response).await?;
    Ok(response)
}

#[derive(Debug)]
struct AnyChain(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyChain {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, leaf, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, leaf, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

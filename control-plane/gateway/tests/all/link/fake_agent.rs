//! A fake agent that lets tests send arbitrary frames.

use crate::link::site::with_timeout;
use bytes::{Bytes, BytesMut};
use ed25519_dalek::pkcs8::EncodePrivateKey;
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_control_base::clock;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::version::MINIMUM_VERSION;
use hyperverge_protocol::wire::{
    AgentFrame, ControlFrame, EnrollRequest, Envelope, Hello, Lane, Refusal, RefusalCode,
    ResultBatch, Welcome, agent_frame, control_frame::Body,
};
use hyperverge_protocol::{frame, identity};
use prost::Message;
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{ClientConfig, Connection, ConnectionError, Endpoint, RecvStream, SendStream};
use rustls::client::AlwaysResolvesClientRawPublicKeys;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::verify_tls13_signature_with_raw_key;
use rustls::sign::CertifiedKey;
use rustls::{DigitallySignedStruct, Error, SignatureScheme};
use rustls_pki_types::{
    CertificateDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime,
};
use std::net::SocketAddr;
use std::sync::Arc;

/// An agent identity and the gateway that it connects to.
#[derive(Clone)]
pub(crate) struct FakeAgent {
    pub(crate) key: SigningKey,
    pub(crate) address: SocketAddr,
    pub(crate) pinned_key: VerifyingKey,
    pub(crate) process_id: [u8; 16],
}

/// A QUIC connection to the gateway, with its single stream.
pub(crate) struct FakeLink {
    pub(crate) connection: Connection,
    send: SendStream,
    recv: RecvStream,
    _endpoint: Endpoint,
}

impl FakeAgent {
    pub(crate) fn new(address: SocketAddr, pinned_key: VerifyingKey) -> Self {
        Self {
            key: SigningKey::generate(&mut clock::rng()),
            address,
            pinned_key,
            process_id: [2; 16],
        }
    }

    pub(crate) fn id(&self) -> String {
        identity::fingerprint(&self.key).to_string()
    }

    pub(crate) fn enroll_request(&self, secret: Vec<u8>) -> EnrollRequest {
        EnrollRequest {
            token_secret: secret.into(),
            host_name: "probe-1".into(),
            version: MINIMUM_VERSION.into(),
        }
    }

    pub(crate) fn hello(&self) -> Hello {
        Hello {
            version: MINIMUM_VERSION.into(),
            capabilities: vec!["probe:http".into()],
            boot_id: vec![1; 16].into(),
            process_id: self.process_id.to_vec().into(),
            boot_time_ms: 77,
            wall_time_ms: clock::wall().as_millis(),
            host_name: "probe-1".into(),
            ..Hello::default()
        }
    }

    /// Returns an empty signed batch.
    pub(crate) fn signed_batch(&self, lane: Lane, number: u64) -> Envelope {
        let batch = ResultBatch {
            agent_id: identity::fingerprint(&self.key).as_bytes().to_vec().into(),
            lane: lane.into(),
            number,
            ..ResultBatch::default()
        };
        envelope::seal(Purpose::ResultBatch, batch.encode_to_vec().into(), &self.key)
    }

    /// Completes the QUIC handshake without opening a stream.
    pub(crate) async fn handshake(
        &self,
        alpn: &[u8],
    ) -> Result<(Connection, Endpoint), ConnectionError> {
        let endpoint = Endpoint::client("127.0.0.1:0".parse().unwrap()).unwrap();
        let config = client_config(&self.key, &self.pinned_key, alpn);
        let connecting = endpoint.connect_with(config, self.address, "test.invalid").unwrap();
        Ok((with_timeout("the handshake", connecting).await?, endpoint))
    }

    /// Connects and opens a stream without sending anything.
    pub(crate) async fn connect(&self) -> FakeLink {
        let (connection, endpoint) = self.handshake(hyperverge_protocol::ALPN).await.unwrap();
        let (send, recv) = connection.open_bi().await.unwrap();
        FakeLink { connection, send, recv, _endpoint: endpoint }
    }

    /// Connects, sends a `Hello` and waits for the `Welcome`.
    pub(crate) async fn start_session(&self) -> (FakeLink, Welcome) {
        let mut link = self.connect().await;
        link.send(agent_frame::Body::Hello(self.hello())).await;
        match link.receive().await {
            Some(Body::Welcome(welcome)) => (link, welcome),
            other => panic!("no Welcome but {other:?}"),
        }
    }
}

impl FakeLink {
    pub(crate) async fn send(&mut self, body: agent_frame::Body) {
        let bytes = frame::encode(&AgentFrame { body: Some(body) }).unwrap();
        self.send_bytes(&bytes).await;
    }

    pub(crate) async fn send_bytes(&mut self, bytes: &[u8]) {
        with_timeout("sending", self.send.write_all(bytes)).await.unwrap();
    }

    /// Sends `bytes`, returning `false` if the gateway closes the stream first.
    pub(crate) async fn try_send_bytes(&mut self, bytes: &[u8]) -> bool {
        with_timeout("sending", self.send.write_all(bytes)).await.is_ok()
    }

    /// Closes the sending half of the stream.
    pub(crate) fn finish(&mut self) {
        self.send.finish().ok();
    }

    /// Returns the next frame, or `None` once the gateway has closed the stream. Skips the gateway's
    /// addresses, which every session receives between its other frames.
    pub(crate) async fn receive(&mut self) -> Option<Body> {
        loop {
            let body = with_timeout("a frame", self.read()).await;
            if !matches!(body, Some(Body::Addresses(_))) {
                return body;
            }
        }
    }

    async fn read(&mut self) -> Option<Body> {
        let mut prefix = [0; frame::PREFIX_BYTES];
        self.recv.read_exact(&mut prefix).await.ok()?;
        let mut body = BytesMut::zeroed(frame::length(prefix).unwrap());
        self.recv.read_exact(&mut body).await.ok()?;
        let frame: ControlFrame = frame::decode(Bytes::from(body)).unwrap();
        Some(frame.body.unwrap())
    }

    /// Asserts that the gateway sends a fatal rejection and then closes the connection with the
    /// same reason.
    pub(crate) async fn expect_rejection(&mut self, code: RefusalCode) -> Refusal {
        let Some(Body::Refusal(rejection)) = self.receive().await else { panic!("no refusal") };
        assert_eq!(rejection.code(), code, "{rejection:?}");
        assert!(rejection.fatal && !rejection.message.is_empty(), "{rejection:?}");
        assert_eq!(self.receive().await, None);
        let (_, reason) = self.closed().await;
        assert_eq!(reason, rejection.message);
        rejection
    }

    /// Waits for the gateway to close the connection, and returns the error code and reason.
    pub(crate) async fn closed(&self) -> (u64, String) {
        match with_timeout("the close", self.connection.closed()).await {
            ConnectionError::ApplicationClosed(close) => {
                let reason = String::from_utf8(close.reason.to_vec()).unwrap();
                (close.error_code.into_inner(), reason)
            }
            other => panic!("not closed by the gateway: {other}"),
        }
    }
}

fn client_config(key: &SigningKey, pinned_key: &VerifyingKey, alpn: &[u8]) -> ClientConfig {
    let der = key.to_pkcs8_der().unwrap();
    let der = PrivatePkcs8KeyDer::from(der.as_bytes());
    let signer = rustls::crypto::ring::sign::any_eddsa_type(&der).unwrap();
    let spki = CertificateDer::from(identity::to_spki(&key.verifying_key()));
    let certified_key = Arc::new(CertifiedKey::new(vec![spki], signer));

    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let mut config = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .unwrap()
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(PinnedKeyVerifier(identity::to_spki(
            pinned_key,
        ))))
        .with_client_cert_resolver(Arc::new(AlwaysResolvesClientRawPublicKeys::new(certified_key)));
    config.alpn_protocols = vec![alpn.to_vec()];
    ClientConfig::new(Arc::new(QuicClientConfig::try_from(config).unwrap()))
}

#[derive(Debug)]
struct PinnedKeyVerifier(Vec<u8>);

impl ServerCertVerifier for PinnedKeyVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        assert_eq!(end_entity.as_ref(), self.0, "the gateway shows the pinned key");
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        panic!("the link speaks TLS 1.3 only")
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let spki = SubjectPublicKeyInfoDer::from(cert.as_ref());
        let provider = hyperverge_trust::crypto_provider();
        let algorithms = provider.signature_verification_algorithms;
        verify_tls13_signature_with_raw_key(message, &spki, dss, &algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

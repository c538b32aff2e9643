//! Tests the DNS probe over TLS, HTTPS and QUIC against misbehaving servers.

use crate::probe::name_server::{dns_response, length_prefixed};
use crate::probe::tls::https_server;
use crate::support::certificates::{TestCa, leaf_params};
use crate::support::serving::{
    Server, assert_failed, assert_outcome, check_id, context_with, loopback_settings, ok_response,
    roots_with_pem,
};
use bytes::Bytes;
use hickory_resolver::proto::rr::rdata::TXT;
use hickory_resolver::proto::rr::{RData, Record};
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_ports::ReservedPort;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use quinn::crypto::rustls::QuicServerConfig;
use quinn::{Endpoint, TransportConfig};
use rustls::ServerConfig;
use rustls_pki_types::PrivateKeyDer;
use serde_json::json;
use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

const HOST: &str = "127.0.0.1";

/// How the mock server responds to a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Behaviour {
    Valid,
    /// Responds with the answer to a different query.
    WrongQuestion,
    Garbage,
    /// Closes the connection without responding.
    Close,
    /// Closes the connection partway through the response.
    CloseMidResponse,
    Hang,
    HangMidResponse,
    /// Responds with a TXT record instead of an address.
    TxtRecord,
    /// Returns HTTP 404 (DNS over HTTPS only).
    NotFound,
    /// Returns the content type `text/html` (DNS over HTTPS only).
    WrongContentType,
}

impl Behaviour {
    /// Returns the response to `query`, or `None` if nothing should be sent.
    fn response_to(self, query: &[u8]) -> Option<Vec<u8>> {
        match self {
            Self::Close | Self::Hang => None,
            Self::Garbage => Some(vec![0xff; 40]),
            Self::WrongQuestion => Some(dns_response(query, |message| {
                message.queries[0].set_name("other.test.".parse().expect("a name"));
            })),
            Self::TxtRecord => Some(dns_response(query, |message| {
                let owner = message.queries[0].name().clone();
                let text = RData::TXT(TXT::try_from("v=1".to_owned()).expect("a text"));
                message.answers = vec![Record::from_rdata(owner, 77, text)];
            })),
            _ => Some(dns_response(query, |_| {})),
        }
    }

    /// Returns the prefix of `bytes` that the server should send.
    fn bytes_to_send(self, bytes: &[u8]) -> &[u8] {
        match self {
            Self::CloseMidResponse | Self::HangMidResponse => &bytes[..bytes.len() - 5],
            _ => bytes,
        }
    }

    fn should_hang(self) -> bool {
        matches!(self, Self::Hang | Self::HangMidResponse)
    }
}

async fn check(address: SocketAddr, transport: &str, behaviour: Option<Behaviour>) -> Observation {
    check_with_ca(&TestCa::new(), address, transport, behaviour).await
}

/// Runs a check that trusts `ca`, using a short timeout if the server is expected to hang.
async fn check_with_ca(
    ca: &TestCa,
    address: SocketAddr,
    transport: &str,
    behaviour: Option<Behaviour>,
) -> Observation {
    let settings =
        ProbeSettings { roots: roots_with_pem(ca.pem().as_bytes()), ..loopback_settings() };
    let timeout = if behaviour.is_none_or(Behaviour::should_hang) { "2s" } else { "10s" };
    let spec = json!({
        "name": "a", "kind": "dns", "target": "www.example.test", "timeout": timeout,
        "dns": { "server": address.to_string(), "transport": transport },
    });
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a monitor");
    probe::run(&context_with(settings), &spec, &check_id()).await
}

/// Starts a TLS server that handles each connection with `serve`.
async fn start_tls_server<F>(
    ca: &TestCa,
    serve: impl Fn(TlsStream<TcpStream>) -> F + Send + Sync + 'static,
) -> Server
where
    F: Future<Output = ()> + Send + 'static,
{
    let acceptor: TlsAcceptor = ca.acceptor(&[HOST]);
    let serve = Arc::new(serve);
    Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        let serve = Arc::clone(&serve);
        async move {
            if let Ok(stream) = acceptor.accept(stream).await {
                serve(stream).await;
            }
        }
    })
    .await
}

async fn start_dot_server(ca: &TestCa, behaviour: Behaviour) -> Server {
    start_tls_server(ca, move |mut stream| async move {
        let Ok(length) = stream.read_u16().await else { return };
        let mut query = vec![0; length.into()];
        drop(stream.read_exact(&mut query).await);
        if let Some(reply) = behaviour.response_to(&query) {
            drop(stream.write_all(behaviour.bytes_to_send(&length_prefixed(&reply))).await);
            drop(stream.flush().await);
        }
        if behaviour.should_hang() {
            pending::<()>().await;
        }
    })
    .await
}

async fn start_doh_server(ca: &TestCa, behaviour: Behaviour) -> Server {
    start_tls_server(ca, move |stream| async move {
        let Ok(mut connection) = h2::server::handshake(stream).await else { return };
        while let Some(Ok((request, mut responder))) = connection.accept().await {
            tokio::spawn(async move {
                let (head, mut body) = request.into_parts();
                assert_eq!((head.method.as_str(), head.uri.path()), ("POST", "/dns-query"));
                assert_eq!(head.headers["content-type"], "application/dns-message");
                let query = body.data().await.expect("a question").expect("a question");

                let (status, media_type) = match behaviour {
                    Behaviour::NotFound => (404, "text/plain"),
                    Behaviour::WrongContentType => (200, "text/html"),
                    _ => (200, "application/dns-message"),
                };
                let Some(reply) = behaviour.response_to(&query) else {
                    if behaviour.should_hang() {
                        pending::<()>().await;
                    }
                    responder.send_reset(h2::Reason::INTERNAL_ERROR);
                    return;
                };

                let head = ::http::Response::builder()
                    .status(status)
                    .header("content-type", media_type)
                    .body(())
                    .expect("a head");
                let mut send_stream = responder.send_response(head, false).expect("sent");
                let part = Bytes::copy_from_slice(behaviour.bytes_to_send(&reply));
                match behaviour {
                    // Dropping the unfinished stream resets it once the buffered data has been
                    // sent.
                    Behaviour::CloseMidResponse => {
                        send_stream.send_data(part, false).expect("sent")
                    }
                    Behaviour::HangMidResponse => {
                        send_stream.send_data(part, false).expect("sent");
                        pending::<()>().await;
                    }
                    _ => send_stream.send_data(part, true).expect("sent"),
                }
            });
        }
    })
    .await
}

/// Starts a DNS over QUIC server that runs for the lifetime of its endpoint.
fn start_doq_server(ca: &TestCa, behaviour: Behaviour) -> Endpoint {
    start_doq_server_with(ca, behaviour, TransportConfig::default())
}

fn start_doq_server_with(
    ca: &TestCa,
    behaviour: Behaviour,
    transport: TransportConfig,
) -> Endpoint {
    let (certificate, key) = ca.issue(leaf_params(&[HOST]));
    let key = PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], key)
        .expect("a server");
    config.alpn_protocols = vec![b"doq".to_vec()];

    let config = QuicServerConfig::try_from(config).expect("QUIC");
    let mut config = quinn::ServerConfig::with_crypto(Arc::new(config));
    config.transport_config(Arc::new(transport));
    let endpoint = Endpoint::server(config, "127.0.0.1:0".parse().expect("an address"));
    let endpoint = endpoint.expect("an endpoint");

    let listener = endpoint.clone();
    tokio::spawn(async move {
        while let Some(incoming) = listener.accept().await {
            tokio::spawn(async move {
                let Ok(connection) = incoming.await else { return };
                let Ok((mut send_stream, mut recv_stream)) = connection.accept_bi().await else {
                    return;
                };
                let query = recv_stream.read_to_end(1_000).await.expect("a question");
                assert_eq!(&query[2..4], [0, 0], "RFC 9250, section 4.2.1");
                let reply = behaviour.response_to(&query[2..]);
                if let Some(reply) = &reply {
                    drop(
                        send_stream
                            .write_all(behaviour.bytes_to_send(&length_prefixed(reply)))
                            .await,
                    );
                }
                match (behaviour, reply) {
                    (Behaviour::Close, _) => connection.close(2u32.into(), b""),
                    (Behaviour::CloseMidResponse, _) => drop(send_stream.finish()),
                    (behaviour, _) if behaviour.should_hang() => pending().await,
                    _ => drop(send_stream.finish()),
                }
                connection.closed().await;
            });
        }
    });
    endpoint
}

/// The expected failure reason for each server behaviour, on every transport.
const BEHAVIOUR_CASES: [(Behaviour, Option<Reason>); 7] = [
    (Behaviour::Valid, None),
    (Behaviour::WrongQuestion, Some(Reason::DnsMalformed)),
    (Behaviour::Garbage, Some(Reason::DnsMalformed)),
    (Behaviour::Close, Some(Reason::ResetProcessing)),
    (Behaviour::CloseMidResponse, Some(Reason::ResetTransfer)),
    (Behaviour::Hang, Some(Reason::DnsTimeout)),
    (Behaviour::HangMidResponse, Some(Reason::TimeoutTransfer)),
];

#[track_caller]
fn assert_result_and_phases(
    observation: &Observation,
    transport: &str,
    behaviour: Behaviour,
    reason: Option<Reason>,
) {
    assert_eq!(observation.reason, reason, "{transport} {behaviour:?}: {observation:?}");
    let outcome = if reason.is_some() { Outcome::Fail } else { Outcome::Ok };
    assert_outcome(observation, outcome, reason);

    let phases = observation.phases;
    assert!(
        phases.tls.is_some() && phases.processing.is_some(),
        "{transport} {behaviour:?}: {observation:?}"
    );
    assert_eq!(
        phases.connect.is_some(),
        transport != "quic",
        "{transport} {behaviour:?}: {observation:?}"
    );
    assert!(
        observation.certificate_expires_s.is_some(),
        "{transport} {behaviour:?}: {observation:?}"
    );
    let has_response = matches!(
        behaviour,
        Behaviour::Valid
            | Behaviour::WrongQuestion
            | Behaviour::Garbage
            | Behaviour::CloseMidResponse
            | Behaviour::HangMidResponse
    );
    assert_eq!(
        phases.transfer.is_some(),
        has_response,
        "{transport} {behaviour:?}: {observation:?}"
    );
}

#[tokio::test]
async fn dns_over_tls_failures_report_specific_reasons() {
    let ca = TestCa::new();
    for (behaviour, reason) in BEHAVIOUR_CASES {
        let server = start_dot_server(&ca, behaviour).await;
        let observation = check_with_ca(&ca, server.address, "tls", Some(behaviour)).await;
        assert_result_and_phases(&observation, "tls", behaviour, reason);
    }
}

#[tokio::test]
async fn dns_over_https_failures_report_specific_reasons() {
    let ca = TestCa::new();
    let http_cases = [
        (Behaviour::NotFound, Reason::Status),
        (Behaviour::WrongContentType, Reason::DnsMalformed),
    ];
    for (behaviour, reason) in BEHAVIOUR_CASES {
        let server = start_doh_server(&ca, behaviour).await;
        let observation = check_with_ca(&ca, server.address, "https", Some(behaviour)).await;
        assert_result_and_phases(&observation, "https", behaviour, reason);
    }
    for (behaviour, reason) in http_cases {
        let server = start_doh_server(&ca, behaviour).await;
        assert_failed(&check_with_ca(&ca, server.address, "https", Some(behaviour)).await, reason);
    }
}

#[tokio::test]
async fn dns_over_quic_failures_report_specific_reasons() {
    let ca = TestCa::new();
    for (behaviour, reason) in BEHAVIOUR_CASES {
        let server = start_doq_server(&ca, behaviour);
        let address = server.local_addr().expect("its address");
        let observation = check_with_ca(&ca, address, "quic", Some(behaviour)).await;
        assert_result_and_phases(&observation, "quic", behaviour, reason);
    }
}

#[tokio::test]
async fn idle_connection_reports_timeout_not_reset() {
    let ca = TestCa::new();
    for (behaviour, reason) in [
        (Behaviour::Hang, Reason::DnsTimeout),
        (Behaviour::HangMidResponse, Reason::TimeoutTransfer),
    ] {
        // QUIC uses the lower of the two peers' idle timeouts, so this also applies to the client.
        let mut transport = TransportConfig::default();
        let idle_timeout =
            std::time::Duration::from_millis(300).try_into().expect("an idle timeout");
        transport.max_idle_timeout(Some(idle_timeout));
        let server = start_doq_server_with(&ca, behaviour, transport);
        let address = server.local_addr().expect("its address");
        let non_hanging_behaviour = Some(Behaviour::Valid);
        assert_failed(&check_with_ca(&ca, address, "quic", non_hanging_behaviour).await, reason);
    }
}

#[tokio::test]
async fn txt_record_and_ttl_are_evaluated_over_quic() {
    let ca = TestCa::new();
    let server = start_doq_server(&ca, Behaviour::TxtRecord);
    let address = server.local_addr().expect("its address").to_string();
    let settings =
        ProbeSettings { roots: roots_with_pem(ca.pem().as_bytes()), ..loopback_settings() };
    let context = context_with(settings);
    for (record, expect, reason) in [
        ("TXT", json!({ "answers": ["v=1"], "ttl": "77s" }), None),
        ("TXT", json!({ "ttl": "78s" }), Some(Reason::DnsTtl)),
        ("TXT", json!({ "answers": ["v=2"] }), Some(Reason::DnsAnswer)),
        ("MX", json!({}), Some(Reason::DnsAnswer)),
    ] {
        let spec = json!({
            "name": "a", "kind": "dns", "target": "www.example.test", "expect": expect,
            "dns": { "server": address, "transport": "quic", "record": record },
        });
        let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a monitor");
        let observation = probe::run(&context, &spec, &check_id()).await;
        assert_eq!(observation.reason, reason, "{record}: {observation:?}");
    }
}

#[tokio::test]
async fn untrusted_server_is_not_queried() {
    let ca = TestCa::new();
    let tls = start_dot_server(&ca, Behaviour::Valid).await;
    let https = start_doh_server(&ca, Behaviour::Valid).await;
    let quic = start_doq_server(&ca, Behaviour::Valid);
    for (address, transport) in [
        (tls.address, "tls"),
        (https.address, "https"),
        (quic.local_addr().expect("its address"), "quic"),
    ] {
        let observation = check(address, transport, Some(Behaviour::Valid)).await;
        assert_failed(&observation, Reason::TlsUnknownIssuer);
        assert!(observation.phases.processing.is_none(), "{observation:?}");
    }
}

#[tokio::test]
async fn stalled_handshake_reports_tls_timeout() {
    let silent_server = Server::spawn(|stream| async move {
        let _stream = stream;
        pending().await
    })
    .await;
    for transport in ["tls", "https"] {
        assert_failed(&check(silent_server.address, transport, None).await, Reason::TimeoutTls);
    }

    let silent_socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let address = silent_socket.local_addr().expect("its address");
    assert_failed(&check(address, "quic", None).await, Reason::TimeoutTls);
}

#[tokio::test]
async fn doh_server_without_http2_fails_check() {
    let ca = TestCa::new();
    let server = https_server(ca.acceptor(&[HOST]), ok_response("not a message")).await;
    let behaviour = Some(Behaviour::Valid);
    let observation = check_with_ca(&ca, server.address, "https", behaviour).await;
    assert_failed(&observation, Reason::HttpVersion);
}

#[tokio::test]
async fn refused_connection_is_distinguished_from_aborted_handshake() {
    let unused_port = ReservedPort::reserve().expect("a free port");
    let address = unused_port.address().parse().expect("its address");
    let closing_server = Server::spawn(|mut stream| async move {
        let mut hello = [0; 64];
        drop(stream.read(&mut hello).await);
    })
    .await;
    for transport in ["tls", "https"] {
        assert_failed(
            &check(address, transport, Some(Behaviour::Valid)).await,
            Reason::ConnectRefused,
        );
        assert_failed(
            &check(closing_server.address, transport, Some(Behaviour::Valid)).await,
            Reason::TlsReset,
        );
    }
}

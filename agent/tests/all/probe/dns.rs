//! Tests the DNS probe over UDP and TCP against misbehaving name servers.

use crate::probe::name_server::{NameServer, dns_response, length_prefixed};
use crate::support::denied::{DENIED_IP, DeniedListener};
use crate::support::serving::{
    FakeResolver, assert_failed, assert_outcome, check_id, context_with, loopback_settings,
};
use hickory_resolver::proto::op::{Message, ResponseCode};
use hickory_resolver::proto::rr::rdata::{CNAME, TXT};
use hickory_resolver::proto::rr::{Name, RData, Record};
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{DnsFacts, Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::net::{TcpSocket, UdpSocket};

pub(crate) fn monitor(overrides: Value) -> MonitorSpec {
    let mut spec =
        json!({ "name": "a", "kind": "dns", "target": "www.example.test", "timeout": "5s" });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a monitor")
}

pub(crate) fn server_options(server: SocketAddr, transport: &str) -> Value {
    json!({ "dns": { "server": server.to_string(), "transport": transport } })
}

pub(crate) async fn check_with(settings: ProbeSettings, overrides: Value) -> Observation {
    probe::run(&context_with(settings), &monitor(overrides), &check_id()).await
}

async fn check(overrides: Value) -> Observation {
    check_with(loopback_settings(), overrides).await
}

/// Shortens the timeout, for checks that are expected to time out.
fn with_short_timeout(mut overrides: Value) -> Value {
    overrides["timeout"] = json!("1s");
    overrides
}

pub(crate) fn dns_facts(observation: &Observation) -> &DnsFacts {
    observation.details.as_ref().and_then(|details| details.dns.as_ref()).expect("facts")
}

/// Returns an address that refuses connections for as long as the returned socket is held.
pub(crate) fn closed_port() -> (SocketAddr, TcpSocket) {
    loop {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
        let address = socket.local_addr().expect("its address");
        // The port must be free for UDP too. Ports are allocated sequentially, so nothing else
        // takes it during the test.
        if std::net::UdpSocket::bind(address).is_ok() {
            return (address, socket);
        }
    }
}

pub(crate) fn valid_udp_response(query: &[u8]) -> Vec<Vec<u8>> {
    vec![dns_response(query, |_| {})]
}

pub(crate) fn valid_tcp_response(query: &[u8]) -> Vec<Vec<u8>> {
    vec![length_prefixed(&dns_response(query, |_| {}))]
}

#[tokio::test]
async fn valid_response_succeeds_over_udp_and_tcp() {
    let server = NameServer::new(valid_udp_response, valid_tcp_response).await;
    for transport in ["udp", "tcp"] {
        let observation = check(server_options(server.address, transport)).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.address, Some(server.address));
        let facts = dns_facts(&observation);
        assert_eq!((facts.rcode.as_str(), facts.ttl_s), ("NOERROR", Some(300)));
        assert_eq!(facts.answers, ["192.0.2.1"]);
        assert!(!facts.authoritative && !facts.truncated);
        let phases = observation.phases;
        assert!(phases.processing.is_some() && phases.resolve.is_none());
        assert_eq!(phases.connect.is_some(), transport == "tcp");
        assert_eq!(phases.transfer.is_some(), transport == "tcp");
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn server_hostname_is_resolved_and_checked_against_policy() {
    let listener = DeniedListener::bind(DENIED_IP);
    let server = NameServer::new(valid_udp_response, valid_tcp_response).await;
    let resolver = FakeResolver::from_entries(&[
        ("ns.test", &[&["127.0.0.1"]]),
        ("inside.test", &[&[DENIED_IP]]),
    ]);
    for transport in ["udp", "tcp"] {
        let settings = || ProbeSettings { resolver: Some(resolver.clone()), ..loopback_settings() };
        let options_for_server = |host: &str| {
            let server = format!("{host}:{}", server.address.port());
            json!({ "dns": { "server": server, "transport": transport } })
        };

        let observation = check_with(settings(), options_for_server("ns.test")).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert!(observation.phases.resolve.is_some(), "{observation:?}");
        let observation = check_with(settings(), options_for_server("inside.test")).await;
        assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
        assert_failed(
            &check_with(settings(), options_for_server("nowhere.test")).await,
            Reason::DnsNxdomain,
        );

        // Even a check that expects failure (`invert`) fails if its server can't be resolved,
        // because the server was never queried.
        let mut inverted_monitor = options_for_server("nowhere.test");
        inverted_monitor["invert"] = json!(true);
        assert_failed(&check_with(settings(), inverted_monitor).await, Reason::DnsNxdomain);

        let mut fixed_address = options_for_server("nowhere.test");
        fixed_address["network"] = json!({ "addresses": ["127.0.0.1"] });
        assert_outcome(&check_with(settings(), fixed_address).await, Outcome::Ok, None);
        let observation = check(server_options(listener.address, transport)).await;
        listener.assert_not_contacted();
        assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
    }
}

#[tokio::test]
async fn truncated_response_retries_over_tcp() {
    let truncated_response = |query: &[u8]| {
        vec![dns_response(query, |message| {
            message.metadata.truncation = true;
            message.answers.clear();
        })]
    };
    let large_response = |query: &[u8]| {
        vec![length_prefixed(&dns_response(query, |message| {
            let owner = message.queries[0].name().clone();
            let text =
                RData::TXT(TXT::try_new(std::iter::repeat_n([b'x'; 200], 300)).expect("a text"));
            message.answers = vec![Record::from_rdata(owner, 1, text)];
        }))]
    };

    let server = NameServer::new(truncated_response, large_response).await;
    let mut monitor = server_options(server.address, "udp");
    monitor["dns"]["record"] = json!("TXT");
    monitor["expect"] = json!({ "answers": ["x".repeat(4_000)] });
    let observation = check(monitor.clone()).await;
    assert_failed(&observation, Reason::DnsAnswer);
    assert!(dns_facts(&observation).truncated && dns_facts(&observation).answers[0].len() > 60_000);
    assert!(observation.phases.connect.is_some() && observation.phases.transfer.is_some());

    let udp_only_server = NameServer::udp(truncated_response).await;
    let observation = check(server_options(udp_only_server.address, "udp")).await;
    assert_failed(&observation, Reason::ResetProcessing);
    assert!(
        observation.message.ends_with("(over TCP, after a truncated UDP response)"),
        "{observation:?}"
    );
}

#[tokio::test]
async fn closed_port_reports_connect_refused() {
    let (address, _socket) = closed_port();
    for transport in ["udp", "tcp"] {
        let observation = check(server_options(address, transport)).await;
        assert_failed(&observation, Reason::ConnectRefused);
        assert_eq!(observation.address, Some(address));
    }
}

#[tokio::test]
async fn unresponsive_server_reports_dns_timeout() {
    let no_response = |_: &[u8]| Vec::new();
    let server = NameServer::udp(no_response).await;
    let observation = check(with_short_timeout(server_options(server.address, "udp"))).await;
    assert_failed(&observation, Reason::DnsTimeout);
    assert!(observation.phases.processing.is_some(), "{observation:?}");

    // Over TCP, the kernel completes the handshake but the server never accepts the connection.
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("its address");
    let observation = check(with_short_timeout(server_options(address, "tcp"))).await;
    assert_failed(&observation, Reason::DnsTimeout);
    assert!(
        observation.phases.connect.is_some() && observation.phases.processing.is_some(),
        "{observation:?}"
    );
}

#[tokio::test]
async fn incomplete_tcp_response_reports_specific_reason() {
    for (bytes, reason) in [
        (vec![], Reason::ResetProcessing),
        (vec![0], Reason::ResetTransfer),
        (vec![0xff, 0xff], Reason::ResetTransfer),
        (vec![0xff, 0xff, 1, 2, 3], Reason::ResetTransfer),
        (vec![0, 0], Reason::DnsMalformed),
        (vec![0, 2, 1, 2], Reason::DnsMalformed),
    ] {
        let case = format!("{bytes:?}");
        let server = NameServer::tcp(move |_: &[u8]| vec![bytes.clone()]).await;
        let observation = check(server_options(server.address, "tcp")).await;
        assert_eq!(observation.reason, Some(reason), "{case}: {observation:?}");
        assert_eq!(observation.outcome, Outcome::Fail);
    }
}

#[tokio::test]
async fn stalled_tcp_response_reports_transfer_timeout() {
    let server = crate::support::serving::Server::spawn(|mut stream| async move {
        let mut query = [0; 512];
        drop(tokio::io::AsyncReadExt::read(&mut stream, &mut query).await);
        drop(tokio::io::AsyncWriteExt::write_all(&mut stream, &[0, 100, 1]).await);
        std::future::pending().await
    })
    .await;
    let observation = check(with_short_timeout(server_options(server.address, "tcp"))).await;
    assert_failed(&observation, Reason::TimeoutTransfer);
    assert!(
        observation.phases.processing.is_some() && observation.phases.transfer.is_some(),
        "{observation:?}"
    );
}

#[tokio::test]
async fn dns_response_with_wrong_id_or_name_is_rejected() {
    let wrong_id = |query: &[u8]| dns_response(query, |message| message.metadata.id ^= 0x55);
    let wrong_name = |query: &[u8]| {
        dns_response(query, |message| {
            message.queries[0].set_name("other.test.".parse().expect("a name"));
        })
    };
    let mismatched_then_valid_responses = move |query: &[u8]| {
        vec![wrong_id(query), wrong_name(query), vec![], vec![1], dns_response(query, |_| {})]
    };
    let server = NameServer::udp(mismatched_then_valid_responses).await;
    assert_outcome(&check(server_options(server.address, "udp")).await, Outcome::Ok, None);

    // Ignore retransmissions, whose number depends on timing.
    let is_first = AtomicBool::new(true);
    let mismatched_responses = move |query: &[u8]| {
        if is_first.swap(false, Ordering::Relaxed) {
            vec![wrong_id(query), wrong_name(query)]
        } else {
            Vec::new()
        }
    };
    let server = NameServer::udp(mismatched_responses).await;
    let observation = check(with_short_timeout(server_options(server.address, "udp"))).await;
    assert_failed(&observation, Reason::DnsMalformed);
    assert_eq!(
        observation.message,
        format!(
            "{} sent a response to a different query; received 2 invalid packets and no valid \
             response",
            server.address
        )
    );

    // A TCP connection can't receive unrelated responses, so a mismatch fails immediately.
    for respond in [wrong_id as fn(&[u8]) -> Vec<u8>, wrong_name] {
        let server =
            NameServer::tcp(move |query: &[u8]| vec![length_prefixed(&respond(query))]).await;
        assert_failed(&check(server_options(server.address, "tcp")).await, Reason::DnsMalformed);
    }
}

#[tokio::test]
async fn flood_of_unrelated_datagrams_fails_dns_check() {
    let flood = |query: &[u8]| {
        let unrelated_response = dns_response(query, |message| message.metadata.id ^= 1);
        std::iter::repeat_n(unrelated_response, 5_000).collect()
    };
    let server = NameServer::udp(flood).await;
    assert_failed(&check(server_options(server.address, "udp")).await, Reason::DnsMalformed);
}

#[tokio::test]
async fn response_from_other_address_is_ignored() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let other_socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let address = socket.local_addr().expect("its address");
    let server = async move {
        let mut buffer = [0; 512];
        let (length, from) = socket.recv_from(&mut buffer).await.expect("a question");
        let reply = dns_response(&buffer[..length], |_| {});
        other_socket.send_to(&reply, from).await.expect("sent");
        (socket, other_socket)
    };
    let (observation, _sockets) =
        tokio::join!(check(with_short_timeout(server_options(address, "udp"))), server);
    assert_failed(&observation, Reason::DnsTimeout);
}

#[tokio::test]
async fn unparseable_response_is_reported_as_malformed() {
    for (case, corrupt) in [
        (
            "cut",
            (|mut bytes| {
                bytes.truncate(20);
                bytes
            }) as fn(Vec<u8>) -> Vec<u8>,
        ),
        ("65535 answers", |mut bytes| {
            bytes[6..8].fill(0xff);
            bytes
        }),
    ] {
        let server = NameServer::new(
            move |query: &[u8]| vec![corrupt(dns_response(query, |_| {}))],
            move |query: &[u8]| vec![length_prefixed(&corrupt(dns_response(query, |_| {})))],
        )
        .await;
        for transport in ["udp", "tcp"] {
            let observation = check(server_options(server.address, transport)).await;
            assert_eq!(
                observation.reason,
                Some(Reason::DnsMalformed),
                "{case} {transport}: {observation:?}"
            );
        }
    }

    let oversized_response = |query: &[u8]| {
        let mut bytes = dns_response(query, |_| {});
        bytes.resize(8_000, 0);
        vec![bytes]
    };
    let server = NameServer::udp(oversized_response).await;
    assert_failed(&check(server_options(server.address, "udp")).await, Reason::DnsMalformed);
}

#[tokio::test]
async fn trailing_bytes_after_response_are_ignored() {
    let padded_response = |query: &[u8]| [dns_response(query, |_| {}), vec![0; 7]].concat();
    let server = NameServer::new(
        move |query: &[u8]| vec![padded_response(query)],
        move |query: &[u8]| vec![length_prefixed(&padded_response(query))],
    )
    .await;
    for transport in ["udp", "tcp"] {
        let observation = check(server_options(server.address, transport)).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(dns_facts(&observation).answers, ["192.0.2.1"]);
    }
}

#[tokio::test]
async fn response_truncated_at_any_offset_retries_over_tcp() {
    for missing_bytes in [1, 5, 16, 17, 30] {
        let truncated_response = move |query: &[u8]| {
            let mut bytes = dns_response(query, |message| {
                message.metadata.truncation = true;
                message.edns = None;
                message.answers.push(message.answers[0].clone());
            });
            bytes.truncate(bytes.len() - missing_bytes);
            vec![bytes]
        };
        let server = NameServer::new(truncated_response, valid_tcp_response).await;
        let observation = check(server_options(server.address, "udp")).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert!(
            dns_facts(&observation).truncated && observation.phases.connect.is_some(),
            "{missing_bytes}: {observation:?}"
        );
        assert_eq!(dns_facts(&observation).answers, ["192.0.2.1"]);
    }
}

#[tokio::test]
async fn error_rcode_fails_unless_expected() {
    for (code, reason, name) in [
        (ResponseCode::NXDomain, Reason::DnsNxdomain, "NXDOMAIN"),
        (ResponseCode::ServFail, Reason::DnsServfail, "SERVFAIL"),
        (ResponseCode::Refused, Reason::DnsRefused, "REFUSED"),
        (ResponseCode::NotImp, Reason::DnsRcode, "NOTIMP"),
    ] {
        let server = NameServer::udp(move |query: &[u8]| {
            vec![dns_response(query, |message| {
                message.answers.clear();
                message.metadata.response_code = code;
            })]
        })
        .await;
        let mut monitor = server_options(server.address, "udp");
        let observation = check(monitor.clone()).await;
        assert_failed(&observation, reason);
        assert_eq!(dns_facts(&observation).rcode, name);
        monitor["expect"] = json!({ "rcode": [name] });
        assert_outcome(&check(monitor).await, Outcome::Ok, None);
    }
}

#[tokio::test]
async fn edns_rejection_retries_without_edns() {
    let reject_edns = |code: ResponseCode| {
        move |query: &[u8]| {
            let parsed_query = Message::from_vec(query).expect("a question");
            vec![dns_response(query, |message| {
                if parsed_query.edns.is_some() {
                    message.answers.clear();
                    message.edns = None;
                    message.metadata.response_code = code;
                }
            })]
        }
    };

    for code in [ResponseCode::FormErr, ResponseCode::NotImp] {
        let tcp_handler = move |query: &[u8]| {
            reject_edns(code)(query).iter().map(|message| length_prefixed(message)).collect()
        };
        let server = NameServer::new(reject_edns(code), tcp_handler).await;
        for transport in ["udp", "tcp"] {
            let observation = check(server_options(server.address, transport)).await;
            assert_outcome(&observation, Outcome::Ok, None);
            assert_eq!(dns_facts(&observation).answers, ["192.0.2.1"]);
        }

        // There is no retry if the monitor expects the error code.
        let mut monitor = server_options(server.address, "udp");
        monitor["expect"] = json!({ "rcode": ["FORMERR", "NOTIMP"] });
        let observation = check(monitor).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_ne!(dns_facts(&observation).rcode, "NOERROR");
    }
}

#[tokio::test]
async fn original_rcode_is_reported_when_edns_fallback_times_out() {
    let server = NameServer::udp(|query: &[u8]| {
        let parsed_query = Message::from_vec(query).expect("a question");
        let rejection = dns_response(query, |message| {
            message.answers.clear();
            message.metadata.response_code = ResponseCode::FormErr;
        });
        parsed_query.edns.map(|_| rejection).into_iter().collect()
    })
    .await;
    let observation = check(with_short_timeout(server_options(server.address, "udp"))).await;
    assert_failed(&observation, Reason::DnsRcode);
    assert_eq!(dns_facts(&observation).rcode, "FORMERR");
}

#[tokio::test]
async fn ptr_query_for_ip_uses_reverse_name() {
    let server = NameServer::udp(|query: &[u8]| {
        let message = Message::from_vec(query).expect("a question");
        let name = message.queries[0].name().to_string();
        vec![dns_response(query, |message| {
            let owner = message.queries[0].name().clone();
            let ptr = RData::PTR(hickory_resolver::proto::rr::rdata::PTR(
                format!("host.{name}").parse().expect("a name"),
            ));
            message.answers = vec![Record::from_rdata(owner, 60, ptr)];
        })]
    })
    .await;

    let mut monitor = server_options(server.address, "udp");
    monitor["dns"]["record"] = json!("PTR");
    monitor["target"] = json!("192.0.2.7");
    let observation = check(monitor).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(dns_facts(&observation).answers, ["host.7.2.0.192.in-addr.arpa."]);
}

#[tokio::test]
async fn cname_loop_yields_no_answers() {
    let cname_loop = |query: &[u8]| {
        vec![dns_response(query, |message| {
            let query_name = message.queries[0].name().clone();
            let name = |n: usize| match n % 8 {
                0 => query_name.clone(),
                n => Name::from_ascii(format!("alias{n}.test.")).expect("a name"),
            };
            let alias = |n| Record::from_rdata(name(n), 300, RData::CNAME(CNAME(name(n + 1))));
            message.answers = (0..8).map(alias).collect();
        })]
    };
    let server = NameServer::udp(cname_loop).await;
    let observation = check(server_options(server.address, "udp")).await;
    assert_failed(&observation, Reason::DnsAnswer);
    assert_eq!(dns_facts(&observation).answers, Vec::<String>::new());
}

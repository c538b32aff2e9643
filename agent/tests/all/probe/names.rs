//! Tests the system resolver against a name server on the loopback interface.

use crate::support::denied::{DENIED_IP, DENIED_MAPPED_IP, DeniedListener};
use crate::support::serving::{
    Server, assert_failed, assert_outcome, check_id, context_with, loopback_settings, monitor,
    ok_response,
};
use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::proto::op::{Message, ResponseCode};
use hickory_resolver::proto::rr::rdata::{A, AAAA, CNAME, NS};
use hickory_resolver::proto::rr::{Name, RData, Record, RecordType};
use hyperverge_agent::probe::resolve::SystemResolver;
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::json;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::{TcpSocket, UdpSocket};
use tokio::sync::mpsc;

/// Returns the test zone's response code and records for a query, or `None` to drop the query.
fn test_zone(name: &Name, kind: RecordType) -> Option<(ResponseCode, Vec<Record>)> {
    let a_record = |text: &str| RData::A(A(text.parse().expect("an address")));
    let aaaa_record = |text: &str| RData::AAAA(AAAA(text.parse().expect("an address")));
    let alias = |canonical_name: &str| {
        RData::CNAME(CNAME(Name::from_ascii(canonical_name).expect("a name")))
    };

    let text = name.to_ascii().to_ascii_lowercase();
    let (code, records) = match (text.trim_end_matches('.'), kind) {
        (
            "good.test" | "sub.good.test" | "v4.test" | "my_app.test" | r"\-dash-.test",
            RecordType::A,
        ) => (ResponseCode::NoError, vec![a_record("127.0.0.1")]),
        ("mixed.test", RecordType::A) => (ResponseCode::NoError, vec![a_record("127.0.0.1")]),
        ("mixed.test", RecordType::AAAA) => {
            (ResponseCode::NoError, vec![aaaa_record(DENIED_MAPPED_IP)])
        }
        ("good.test" | "mixed.test" | "v4.test" | "empty.test", _) => {
            (ResponseCode::NoError, Vec::new())
        }
        ("alias.test", RecordType::A) => {
            let target = Name::from_ascii("inside.test.").expect("a name");
            let records =
                vec![record(name, alias("inside.test.")), record(&target, a_record(DENIED_IP))];
            return Some((ResponseCode::NoError, records));
        }
        ("alias.test", _) => (ResponseCode::NoError, vec![alias("inside.test.")]),
        ("inside.test", RecordType::A) => (ResponseCode::NoError, vec![a_record(DENIED_IP)]),
        (host, _) if host.starts_with("ring") => {
            // A CNAME loop of eight names.
            let number: u32 = host[4..5].parse().expect("a digit");
            (ResponseCode::NoError, vec![alias(&format!("ring{}.test.", (number + 1) % 8))])
        }
        ("loop.test", _) => (ResponseCode::NoError, vec![alias("pool.test.")]),
        ("pool.test", _) => (ResponseCode::NoError, vec![alias("loop.test.")]),
        ("half.test", RecordType::A) => (ResponseCode::ServFail, Vec::new()),
        ("half.test", _) => (ResponseCode::NoError, Vec::new()),
        ("lame6.test", RecordType::A) => (ResponseCode::NoError, vec![a_record("127.0.0.1")]),
        ("lame6.test", _) => (ResponseCode::ServFail, Vec::new()),
        ("broken.test", _) => (ResponseCode::ServFail, Vec::new()),
        ("refused.test", _) => (ResponseCode::Refused, Vec::new()),
        ("silent.test", _) => return None,
        ("", RecordType::NS) => {
            let server = NS(Name::from_ascii("root.test.").expect("a name"));
            (ResponseCode::NoError, vec![RData::NS(server)])
        }
        _ => (ResponseCode::NXDomain, Vec::new()),
    };
    Some((code, records.into_iter().map(|data| record(name, data)).collect()))
}

fn record(name: &Name, data: RData) -> Record {
    Record::from_rdata(name.clone(), 0, data)
}

/// Starts a name server that serves [`test_zone`] until the test ends.
async fn start_name_server() -> SocketAddr {
    serve_zone(test_zone).await
}

/// Starts a name server that answers queries using `zone` until the test ends.
async fn serve_zone(
    zone: impl Fn(&Name, RecordType) -> Option<(ResponseCode, Vec<Record>)> + Send + 'static,
) -> SocketAddr {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let address = socket.local_addr().expect("its address");
    tokio::spawn(async move {
        let mut buffer = [0; 4096];
        while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
            let Ok(request) = Message::from_vec(&buffer[..length]) else { continue };
            let query = request.queries[0].clone();
            let Some((code, records)) = zone(query.name(), query.query_type()) else { continue };

            let mut response = Message::response(request.metadata.id, request.metadata.op_code);
            response.metadata.response_code = code;
            response.metadata.recursion_available = true;
            response.add_query(query);
            response.add_answers(records);
            let bytes = response.to_vec().expect("an answer");
            drop(socket.send_to(&bytes, from).await);
        }
    });
    address
}

/// Returns a context that uses `server` as its only name server.
fn context_with_server(server: SocketAddr, mut connection: ConnectionConfig) -> ProbeContext {
    connection.port = server.port();
    let server = NameServerConfig::new(server.ip(), true, vec![connection]);
    let resolver = SystemResolver::with_config(
        ResolverConfig::from_name_servers(vec![server]),
        ResolverOpts::default(),
    );
    context_with(ProbeSettings { resolver: Some(Arc::new(resolver)), ..loopback_settings() })
}

async fn check_name(context: &ProbeContext, name: &str, port: u16) -> Observation {
    let spec = monitor(&format!("http://{name}:{port}/"), json!({ "timeout": "2s" }));
    let observation = probe::run(context, &spec, &check_id()).await;
    assert!(observation.phases.resolve.is_some(), "{observation:?}");
    observation
}

#[tokio::test]
async fn check_connects_to_resolved_address() {
    let server = Server::with_response(ok_response("")).await;
    let context = context_with_server(start_name_server().await, ConnectionConfig::udp());
    for name in ["good.test", "v4.test.", "GOOD.test", "lame6.test", "my_app.test", "-dash-.test"] {
        let observation = check_name(&context, name, server.address.port()).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.address, Some(server.address));
    }
}

#[tokio::test]
async fn check_uses_ipv4_if_queries_for_ipv6_are_dropped() {
    let server = Server::with_response(ok_response("")).await;
    let name_server =
        serve_zone(|name, kind| test_zone(name, kind).filter(|_| kind != RecordType::AAAA)).await;
    let context = context_with_server(name_server, ConnectionConfig::udp());

    let spec = monitor(&format!("http://good.test:{}/", server.address.port()), json!({}));

    assert_outcome(&probe::run(&context, &spec, &check_id()).await, Outcome::Ok, None);
}

#[tokio::test]
async fn dns_failures_report_specific_reasons() {
    let context = context_with_server(start_name_server().await, ConnectionConfig::udp());
    for (name, reason) in [
        // The name server hasn't responded to anything yet, so this case relies on an extra query
        // to show that it is healthy.
        ("silent.test", Reason::TimeoutResolve),
        ("none.test", Reason::DnsNxdomain),
        ("empty.test", Reason::DnsNoAddress),
        ("broken.test", Reason::DnsServfail),
        // There is no AAAA record, and the A query returns SERVFAIL.
        ("half.test", Reason::DnsServfail),
        ("refused.test", Reason::DnsRefused),
        ("silent.test", Reason::TimeoutResolve),
    ] {
        let observation = check_name(&context, name, 80).await;
        assert_failed(&observation, reason);
        assert!(
            observation.address.is_none() && observation.phases.connect.is_none(),
            "{observation:?}"
        );
    }
}

#[tokio::test]
async fn unresponsive_system_resolver_is_reported_as_agent_error() {
    let silent_socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let context = context_with_server(
        silent_socket.local_addr().expect("its address"),
        ConnectionConfig::udp(),
    );
    // `.invalid` is resolved locally, so this result must not mark the servers as healthy.
    assert_failed(&check_name(&context, "a.invalid", 80).await, Reason::DnsNxdomain);
    let observation = check_name(&context, "good.test", 80).await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
}

#[tokio::test]
async fn failing_system_resolver_is_reported_as_agent_error() {
    for code in [ResponseCode::Refused, ResponseCode::ServFail] {
        let dns_server = serve_zone(move |_, _| Some((code, Vec::new()))).await;
        let context = context_with_server(dns_server, ConnectionConfig::udp());
        // Check twice, because the first error response must not mark the servers as healthy.
        for _ in 0..2 {
            let observation = check_name(&context, "good.test", 80).await;
            assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
        }
    }
}

#[tokio::test]
async fn dns_error_is_blamed_on_target_when_resolver_is_healthy() {
    for (name, reason) in
        [("refused.test", Reason::DnsRefused), ("broken.test", Reason::DnsServfail)]
    {
        // Use a new resolver, which has no recorded responses.
        let context = context_with_server(start_name_server().await, ConnectionConfig::udp());
        assert_failed(&check_name(&context, name, 80).await, reason);
    }

    // A recent valid response also marks the name servers as healthy, even if they refuse the
    // health query for the root zone.
    let dns_server = serve_zone(|name, kind| {
        if name.is_root() {
            Some((ResponseCode::Refused, Vec::new()))
        } else {
            test_zone(name, kind)
        }
    })
    .await;
    let context = context_with_server(dns_server, ConnectionConfig::udp());
    let observation = check_name(&context, "refused.test", 80).await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
    assert_failed(&check_name(&context, "none.test", 80).await, Reason::DnsNxdomain);
    assert_failed(&check_name(&context, "refused.test", 80).await, Reason::DnsRefused);
}

#[tokio::test]
async fn resolver_health_check_respects_monitor_timeout() {
    let dns_server =
        serve_zone(|name, _| (!name.is_root()).then_some((ResponseCode::Refused, Vec::new())))
            .await;
    let context = context_with_server(dns_server, ConnectionConfig::udp());
    let spec = monitor("http://good.test/", json!({ "timeout": "300ms" }));
    let observation = probe::run(&context, &spec, &check_id()).await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
    assert!(observation.phases.resolve < Some(Duration::from_secs(1)), "{observation:?}");
}

#[tokio::test]
async fn dropped_query_does_not_affect_concurrent_lookup() {
    let server = Server::with_response(ok_response("")).await;
    let (dropped_tx, mut dropped_rx) = mpsc::unbounded_channel();
    let seen_types = Mutex::new(BTreeSet::new());
    // Drop the first query for each record type.
    let dns_server = serve_zone(move |name, kind| {
        if seen_types.lock().expect("the types").insert(kind.to_string()) {
            dropped_tx.send(kind).expect("the test waits");
            return None;
        }
        test_zone(name, kind)
    })
    .await;
    let context = context_with_server(dns_server, ConnectionConfig::udp());

    // A running blocking task stops the paused clock from auto-advancing, which prevents retries.
    let (release_tx, release_rx) = std::sync::mpsc::channel::<()>();
    let blocker = tokio::task::spawn_blocking(move || release_rx.recv());
    tokio::time::pause();

    let port = server.address.port();
    let first_check = check_name(&context, "good.test", port);
    let second_check = async {
        for _ in [RecordType::A, RecordType::AAAA] {
            dropped_rx.recv().await.expect("a loss");
        }
        check_name(&context, "good.test", port).await
    };
    tokio::select! {
        observation = second_check => assert_outcome(&observation, Outcome::Ok, None),
        observation = first_check => panic!("nobody answered that one: {observation:?}"),
    }

    drop(release_tx);
    assert!(blocker.await.is_ok_and(|result| result.is_err()));
}

#[tokio::test]
async fn search_domains_apply_only_to_names_with_few_dots() {
    let server = Server::with_response(ok_response("")).await;
    let port = server.address.port();
    let dns_server = start_name_server().await;
    // Use the `ndots` values from Docker's and Kubernetes's `resolv.conf`. By default, one dot
    // makes a name fully qualified.
    for (ndots, expected) in [(1, Err(Reason::DnsNxdomain)), (5, Ok(()))] {
        let mut connection = ConnectionConfig::udp();
        connection.port = dns_server.port();
        let server_config = NameServerConfig::new(dns_server.ip(), true, vec![connection]);
        let search = vec![Name::from_ascii("test.").expect("a name")];
        let config = ResolverConfig::from_parts(None, search, vec![server_config]);
        let mut options = ResolverOpts::default();
        options.ndots = ndots;
        let resolver = Arc::new(SystemResolver::with_config(config, options));
        let context =
            context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });

        for name in ["good", "good.test", "good.test."] {
            assert_outcome(&check_name(&context, name, port).await, Outcome::Ok, None);
        }
        let observation = check_name(&context, "sub.good", port).await;
        match expected {
            Ok(()) => assert_outcome(&observation, Outcome::Ok, None),
            Err(reason) => assert_failed(&observation, reason),
        }
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn cname_targets_are_subject_to_egress_policy() {
    let context = context_with_server(start_name_server().await, ConnectionConfig::udp());
    let listener = DeniedListener::bind(DENIED_IP);
    for name in ["alias.test", "mixed.test"] {
        let observation = check_name(&context, name, listener.address.port()).await;
        listener.assert_not_contacted();
        assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
    }
    for name in ["loop.test", "ring0.test"] {
        assert_failed(&check_name(&context, name, 80).await, Reason::DnsNoAddress);
    }
}

#[tokio::test]
async fn unreachable_system_resolver_is_reported_as_agent_error() {
    // Use TCP so that the connection is refused. Over UDP, the query would just time out.
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
    let context =
        context_with_server(socket.local_addr().expect("its address"), ConnectionConfig::tcp());
    let observation = check_name(&context, "good.test", 80).await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
}

//! Tests for DNS monitors that don't specify a server, and so use the host's name servers.

use crate::probe::dns::{
    check_with, closed_port, dns_facts, monitor, server_options, valid_tcp_response,
    valid_udp_response,
};
use crate::probe::name_server::{NameServer, dns_response, length_prefixed};
use crate::support::serving::{
    assert_failed, assert_outcome, check_id, context_with, egress_policy,
};
use hickory_resolver::proto::op::{Message, ResponseCode};
use hickory_resolver::proto::rr::rdata::{A, AAAA, CNAME, PTR};
use hickory_resolver::proto::rr::{Name, RData, Record};
use hyperverge_agent::probe::dns::NameServers;
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::Duration;

fn settings_with_name_servers(servers: &[SocketAddr]) -> ProbeSettings {
    ProbeSettings {
        // The egress policy doesn't need to allow the name servers' addresses, because the host's
        // own name servers are exempt from it.
        egress: egress_policy(&["192.0.2.0/24"]),
        name_servers: Some(NameServers::new(servers.to_vec())),
        ..ProbeSettings::default()
    }
}

fn is_root_query(query: &[u8]) -> bool {
    Message::from_vec(query).expect("a question").queries[0].name().is_root()
}

/// Builds a response with the given code and no records.
fn error_response(query: &[u8], code: ResponseCode) -> Vec<Vec<u8>> {
    vec![dns_response(query, |message| {
        message.answers.clear();
        message.metadata.response_code = code;
    })]
}

#[tokio::test]
async fn system_name_servers_are_tried_in_order() {
    let server = NameServer::new(valid_udp_response, valid_tcp_response).await;
    let silent_server = NameServer::udp(|_: &[u8]| Vec::new()).await;
    let (closed_address, _socket) = closed_port();
    for transport in ["udp", "tcp"] {
        let overrides = json!({ "dns": { "transport": transport }, "timeout": "2s" });
        let observation = check_with(
            settings_with_name_servers(&[closed_address, server.address]),
            overrides.clone(),
        )
        .await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.address, Some(server.address));
        let observation =
            check_with(settings_with_name_servers(&[closed_address]), overrides.clone()).await;
        assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
        let observation = check_with(settings_with_name_servers(&[]), overrides.clone()).await;
        assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
    }

    let observation = check_with(
        settings_with_name_servers(&[silent_server.address, server.address]),
        json!({ "timeout": "3s" }),
    )
    .await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.address, Some(server.address));
    let observation = check_with(
        settings_with_name_servers(&[silent_server.address, silent_server.address]),
        json!({ "timeout": "500ms" }),
    )
    .await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));

    let ipv6_only_options = json!({ "network": { "family": "ipv6" } });
    let observation =
        check_with(settings_with_name_servers(&[server.address]), ipv6_only_options).await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
}

#[tokio::test]
async fn dns_timeout_is_blamed_on_target_when_resolver_is_healthy() {
    let server =
        NameServer::udp(
            |query: &[u8]| {
                if is_root_query(query) { valid_udp_response(query) } else { Vec::new() }
            },
        )
        .await;
    let context = context_with(ProbeSettings {
        name_servers: Some(NameServers::new(vec![server.address])),
        ..ProbeSettings::default()
    });
    let spec = monitor(json!({ "timeout": "2s" }));
    assert_failed(&probe::run(&context, &spec, &check_id()).await, Reason::DnsTimeout);
}

#[tokio::test]
async fn broken_system_resolver_is_skipped_or_reported_as_agent_error() {
    for code in [ResponseCode::Refused, ResponseCode::ServFail] {
        let broken_server = NameServer::udp(move |query: &[u8]| error_response(query, code)).await;
        let healthy_server = NameServer::udp(valid_udp_response).await;
        for expect in [json!({}), json!({ "rcode": [code_name(code)] })] {
            let settings = settings_with_name_servers(&[broken_server.address]);
            let observation = check_with(settings, json!({ "expect": expect })).await;
            assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
            assert!(
                observation.details.is_none() && observation.sample.is_empty(),
                "{observation:?}"
            );
        }

        let settings = settings_with_name_servers(&[broken_server.address, healthy_server.address]);
        let observation = check_with(settings, json!({})).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.address, Some(healthy_server.address));
    }
}

fn code_name(code: ResponseCode) -> &'static str {
    if code == ResponseCode::Refused { "REFUSED" } else { "SERVFAIL" }
}

#[tokio::test]
async fn dns_error_is_blamed_on_target_when_resolver_is_healthy() {
    for (code, reason) in
        [(ResponseCode::Refused, Reason::DnsRefused), (ResponseCode::ServFail, Reason::DnsServfail)]
    {
        let server = NameServer::udp(move |query: &[u8]| {
            if is_root_query(query) {
                valid_udp_response(query)
            } else {
                error_response(query, code)
            }
        })
        .await;
        assert_failed(
            &check_with(settings_with_name_servers(&[server.address]), json!({})).await,
            reason,
        );
        let overrides = json!({ "expect": { "rcode": [code_name(code)] } });
        assert_outcome(
            &check_with(settings_with_name_servers(&[server.address]), overrides).await,
            Outcome::Ok,
            None,
        );
    }
}

#[tokio::test]
async fn resolver_health_check_respects_monitor_timeout() {
    let server = NameServer::udp(|query: &[u8]| {
        if is_root_query(query) { Vec::new() } else { error_response(query, ResponseCode::Refused) }
    })
    .await;
    let check =
        check_with(settings_with_name_servers(&[server.address]), json!({ "timeout": "300ms" }));
    // The check must finish within one second, before the name server health query reaches its own
    // timeout.
    let observation = tokio::time::timeout(Duration::from_secs(1), check).await.expect("an end");
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
}

/// Asserts that the check was denied by policy and reveals nothing from the DNS response.
fn assert_denied_without_leak(observation: &Observation) {
    assert_outcome(observation, Outcome::Policy, Some(Reason::PolicyAddress));
    assert!(
        observation.details.is_none()
            && observation.sample.is_empty()
            && observation.body_bytes == 0,
        "{observation:?}"
    );
    assert!(
        observation.address.is_none() && !observation.message.contains("10.9."),
        "{observation:?}"
    );
    assert!(
        !observation.message.contains("fd00") && !observation.message.contains("inside"),
        "{observation:?}"
    );
}

#[tokio::test]
async fn dns_result_hides_addresses_denied_by_egress_policy() {
    type Records = fn(&Name) -> Vec<Record>;
    let cases: [(&str, &str, Records); 4] = [
        ("an address", "A", |name| vec![a_record(name, 10)]),
        ("one of two", "A", |name| vec![a_record(name, 192), a_record(name, 10)]),
        ("another family", "AAAA", |name| {
            let address = RData::AAAA(AAAA("fd00::1".parse().expect("an address")));
            vec![Record::from_rdata(name.clone(), 60, address)]
        }),
        ("behind an alias", "A", |name| {
            let internal_name = Name::from_ascii("inside.test.").expect("a name");
            let alias = RData::CNAME(CNAME(internal_name.clone()));
            vec![Record::from_rdata(name.clone(), 60, alias), a_record(&internal_name, 10)]
        }),
    ];

    for (case, record_type, records) in cases {
        let respond = move |query: &[u8]| {
            dns_response(query, |message| message.answers = records(message.queries[0].name()))
        };
        let server = NameServer::new(
            move |query: &[u8]| vec![respond(query)],
            move |query: &[u8]| vec![length_prefixed(&respond(query))],
        )
        .await;
        for transport in ["udp", "tcp"] {
            for overrides in [json!({}), json!({ "expect": { "answers_only": true } })] {
                let mut overrides: Value = overrides;
                overrides["dns"] = json!({ "record": record_type, "transport": transport });
                println!("{case} over {transport}: {overrides}");
                assert_denied_without_leak(
                    &check_with(settings_with_name_servers(&[server.address]), overrides.clone())
                        .await,
                );
                overrides["invert"] = json!(true);
                assert_denied_without_leak(
                    &check_with(settings_with_name_servers(&[server.address]), overrides).await,
                );
            }
        }

        // Answers aren't filtered if the monitor explicitly queries a server that the policy
        // allows.
        let mut explicit_server = server_options(server.address, "udp");
        explicit_server["dns"]["record"] = json!(record_type);
        let observation =
            check_with(crate::support::serving::loopback_settings(), explicit_server).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert!(!dns_facts(&observation).answers.is_empty(), "{observation:?}");
    }
}

fn a_record(owner: &Name, first_octet: u8) -> Record {
    let rest = if first_octet == 10 { (9, 8, 7) } else { (0, 2, 1) };
    Record::from_rdata(owner.clone(), 60, RData::A(A::new(first_octet, rest.0, rest.1, rest.2)))
}

#[tokio::test]
async fn reverse_lookup_of_denied_address_is_rejected() {
    let server = NameServer::udp(|query: &[u8]| {
        vec![dns_response(query, |message| {
            let owner = message.queries[0].name().clone();
            let host = Name::from_ascii("inside.test.").expect("a name");
            message.answers = vec![Record::from_rdata(owner, 60, RData::PTR(PTR(host)))];
        })]
    })
    .await;

    let ptr_monitor = |target: &str| json!({ "target": target, "dns": { "record": "PTR" } });
    for target in ["10.9.8.7", "fd00::1", "7.8.9.10.in-addr.arpa", "7.8.9.10.IN-ADDR.ARPA."] {
        let observation =
            check_with(settings_with_name_servers(&[server.address]), ptr_monitor(target)).await;
        assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
        assert!(observation.details.is_none() && observation.address.is_none(), "{observation:?}");
    }
    for target in ["192.0.2.1", "1.2.0.192.in-addr.arpa"] {
        let observation =
            check_with(settings_with_name_servers(&[server.address]), ptr_monitor(target)).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(dns_facts(&observation).answers, ["inside.test."]);
    }
}

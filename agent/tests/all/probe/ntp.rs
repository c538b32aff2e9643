//! Tests the NTP probe against mock time servers.

use crate::probe::name_server::NameServer as Datagrams;
use crate::support::denied::DeniedListener;
use crate::support::serving::{
    assert_failed, assert_outcome, check, check_id, context_with, loopback_settings, monitor,
};
use hyperverge_agent::clock;
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_ports::ReservedPort;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::ntp;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::net::UdpSocket;

const RECEIVE_OFFSET: usize = 32;
const TRANSMIT_OFFSET: usize = 40;
const ORIGIN_OFFSET: usize = 24;

/// Builds a stratum 1 server's response to `query`, with a clock that is `ahead_secs` seconds
/// ahead.
pub(crate) fn ntp_response(query: &[u8], ahead_secs: i64) -> Vec<u8> {
    assert_eq!((query.len(), query[0]), (48, 0x23), "version 4, mode 3");
    let mut message = vec![0; 48];
    message[0] = 0x24;
    message[1] = 1;
    message[12..15].copy_from_slice(b"GPS");
    message[ORIGIN_OFFSET..ORIGIN_OFFSET + 8].copy_from_slice(&query[TRANSMIT_OFFSET..]);

    let now = clock::wall();
    let seconds =
        now.as_secs().checked_add_signed(ahead_secs + 2_208_988_800).expect("a time") as u32;
    let fraction = (u64::from(now.subsec_nanos()) << 32) / 1_000_000_000;
    for offset in [RECEIVE_OFFSET, TRANSMIT_OFFSET] {
        message[offset..offset + 4].copy_from_slice(&seconds.to_be_bytes());
        message[offset + 4..offset + 8].copy_from_slice(&(fraction as u32).to_be_bytes());
    }
    message
}

async fn check_ntp(server: &Datagrams, overrides: Value) -> Observation {
    let mut spec = json!({ "kind": "ntp" });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    check(&server.address.to_string(), spec).await
}

/// Returns the check's NTP details as they appear in the API.
fn ntp_details(observation: &Observation) -> Value {
    let details = observation.details.as_ref().expect("details");
    serde_json::to_value(details).expect("JSON")["ntp"].clone()
}

#[tokio::test]
async fn valid_response_reports_offset_and_stratum() {
    let server = Datagrams::udp(|query: &[u8]| vec![ntp_response(query, 0)]).await;
    let limits = json!({ "expect": { "offset": "4s", "stratum": 1 } });
    let assertions = json!(["ntp.stratum == 1 && ntp.offset < 4000 && ntp.round_trip >= 0"]);
    let observation = check_ntp(&server, json!({ "ntp": limits, "assert": assertions })).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.address, Some(server.address));
    assert!(observation.phases.processing.is_some(), "{observation:?}");
    let details = ntp_details(&observation);
    assert_eq!((&details["stratum"], &details["reference"]), (&json!(1), &json!("GPS")));
}

#[tokio::test]
async fn excessive_clock_offset_fails_or_degrades() {
    for (ahead_secs, direction) in [(60, "ahead of"), (-60, "behind")] {
        let server =
            Datagrams::udp(move |query: &[u8]| vec![ntp_response(query, ahead_secs)]).await;
        let observation =
            check_ntp(&server, json!({ "ntp": { "expect": { "offset": "30s" } } })).await;
        assert_failed(&observation, Reason::Of(&ntp::OFFSET_TOO_LARGE));
        assert!(observation.message.contains(direction), "{}", observation.message);
        let offset_us = ntp_details(&observation)["offset_us"].as_i64().expect("a number");
        assert!((offset_us - ahead_secs * 1_000_000).abs() < 5_000_000, "{offset_us}");

        let observation =
            check_ntp(&server, json!({ "ntp": { "warn": { "offset": "30s" } } })).await;
        assert_outcome(&observation, Outcome::Degraded, Some(Reason::Of(&ntp::OFFSET_TOO_LARGE)));
        assert_outcome(&check_ntp(&server, json!({})).await, Outcome::Ok, None);
    }
}

#[tokio::test]
async fn stratum_above_limit_fails_check() {
    let server = Datagrams::udp(|query: &[u8]| {
        let mut message = ntp_response(query, 0);
        message[1] = 5;
        vec![message]
    })
    .await;
    let observation = check_ntp(&server, json!({ "ntp": { "expect": { "stratum": 4 } } })).await;
    assert_failed(&observation, Reason::Of(&ntp::STRATUM_TOO_HIGH));
    assert_eq!(observation.message, "NTP stratum is 5, expected at most 4");
}

#[tokio::test]
async fn unsynchronised_or_rate_limiting_ntp_server_fails_check() {
    for (patches, reason, expected) in [
        (
            &[(0, 0xe4), (1, 0), (12, b'R'), (13, b'A'), (14, b'T'), (15, b'E')][..],
            &ntp::REFUSED,
            "RATE",
        ),
        (&[(1, 0), (12, 0), (13, 0), (14, 0)], &ntp::UNSYNCHRONISED, "not synchronised"),
        (&[(0, 0xe4)], &ntp::UNSYNCHRONISED, "not synchronised"),
        (&[(1, 16)], &ntp::UNSYNCHRONISED, "not synchronised"),
    ] {
        let server = Datagrams::udp(move |query: &[u8]| {
            let mut message = ntp_response(query, 0);
            for (offset, byte) in patches {
                message[*offset] = *byte;
            }
            vec![message]
        })
        .await;
        let observation = check_ntp(&server, json!({})).await;
        assert_failed(&observation, Reason::Of(reason));
        assert!(observation.message.contains(expected), "{}", observation.message);
    }
}

/// Returns datagrams that are each an invalid response to `query` in a different way.
fn stray_datagrams(query: &[u8]) -> Vec<Vec<u8>> {
    let mut other_origin = ntp_response(query, 0);
    let mut other_mode = ntp_response(query, 0);
    other_origin[ORIGIN_OFFSET] ^= 1;
    other_mode[0] = 0x23;
    vec![other_origin, other_mode, ntp_response(query, 0)[..47].to_vec(), Vec::new()]
}

#[tokio::test]
async fn stray_datagrams_are_ignored() {
    let server = Datagrams::udp(stray_datagrams).await;
    let observation = check_ntp(&server, json!({ "timeout": "200ms" })).await;
    assert_failed(&observation, Reason::Of(&ntp::MALFORMED));
    assert!(observation.message.contains("sent 4 packet(s)"), "{}", observation.message);

    let server = Datagrams::udp(|query: &[u8]| {
        let mut datagrams = stray_datagrams(query);
        datagrams.push(ntp_response(query, 0));
        datagrams
    })
    .await;
    assert_outcome(&check_ntp(&server, json!({})).await, Outcome::Ok, None);
}

#[tokio::test]
async fn slow_response_exceeds_latency_limit() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let target = socket.local_addr().expect("its address").to_string();
    let server = tokio::spawn(async move {
        let mut query = [0; 48];
        while let Ok((_, from)) = socket.recv_from(&mut query).await {
            tokio::time::sleep(Duration::from_millis(60)).await;
            drop(socket.send_to(&ntp_response(&query, 0), from).await);
        }
    });

    let overrides = json!({ "kind": "ntp", "expect": { "latency": "50ms" } });
    assert_failed(&check(&target, overrides).await, Reason::Latency);
    server.abort();
}

#[tokio::test]
async fn silent_server_times_out_and_closed_port_is_refused() {
    let silent_server = Datagrams::udp(|_: &[u8]| Vec::new()).await;
    let observation = check_ntp(&silent_server, json!({ "timeout": "100ms" })).await;
    assert_failed(&observation, Reason::TimeoutProcessing);

    let closed_port = ReservedPort::reserve().expect("a free port");
    let target = closed_port.address();
    assert_failed(&check(&target, json!({ "kind": "ntp" })).await, Reason::ConnectRefused);
}

#[tokio::test]
async fn egress_policy_is_enforced() {
    let settings = ProbeSettings { egress: EgressPolicy::default(), ..loopback_settings() };
    let listener = DeniedListener::bind("127.0.0.1");
    let spec = monitor(&listener.address.to_string(), json!({ "kind": "ntp" }));
    let observation = probe::run(&context_with(settings), &spec, &check_id()).await;
    listener.assert_not_contacted();
    assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
    assert!(probe::capabilities().contains(&"probe:ntp".to_owned()));
}

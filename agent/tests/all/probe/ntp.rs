//! Tests the NTP probe against mock time servers.

use crate::probe::name_server::NameServer as Datagrams;
use crate::support::serving::{check, check_id, context_with, ended, failed, loopback, monitor};
use hyperverge_agent::clock;
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_ports::ReservedPort;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::ntp;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::net::UdpSocket;

const RECEIVED: usize = 32;
const SENT: usize = 40;
const ORIGIN: usize = 24;

/// Builds a stratum 1 server's response to `query`, with a clock that is `ahead_secs` seconds
/// ahead.
fn answer(question: &[u8], ahead: i64) -> Vec<u8> {
    assert_eq!((question.len(), question[0]), (48, 0x23), "version 4, mode 3");
    let mut message = vec![0; 48];
    message[0] = 0x24;
    message[1] = 1;
    message[12..15].copy_from_slice(b"GPS");
    message[ORIGIN..ORIGIN + 8].copy_from_slice(&question[SENT..]);

    let now = clock::wall();
    let seconds = now.as_secs().checked_add_signed(ahead + 2_208_988_800).expect("a time") as u32;
    let fraction = (u64::from(now.subsec_nanos()) << 32) / 1_000_000_000;
    for place in [RECEIVED, SENT] {
        message[place..place + 4].copy_from_slice(&seconds.to_be_bytes());
        message[place + 4..place + 8].copy_from_slice(&(fraction as u32).to_be_bytes());
    }
    message
}

async fn ask(server: &Datagrams, more: Value) -> Observation {
    let mut spec = json!({ "kind": "ntp" });
    for (key, value) in more.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    check(&server.address.to_string(), spec).await
}

/// Returns the check's NTP details as they appear in the API.
fn shown(seen: &Observation) -> Value {
    let details = seen.details.as_ref().expect("details");
    serde_json::to_value(details).expect("JSON")["ntp"].clone()
}

#[tokio::test]
async fn a_good_answer_tells_offset_and_stratum() {
    let server = Datagrams::udp(|question: &[u8]| vec![answer(question, 0)]).await;
    let limits = json!({ "expect": { "offset": "4s", "stratum": 1 } });
    let assert = json!(["ntp.stratum == 1 && ntp.offset < 4000 && ntp.round_trip >= 0"]);
    let seen = ask(&server, json!({ "ntp": limits, "assert": assert })).await;
    ended(&seen, Outcome::Ok, None);
    assert_eq!(seen.address, Some(server.address));
    assert!(seen.phases.processing.is_some(), "{seen:?}");
    let shown = shown(&seen);
    assert_eq!((&shown["stratum"], &shown["reference"]), (&json!(1), &json!("GPS")));
}

#[tokio::test]
async fn a_clock_that_is_off_fails_or_warns() {
    for (ahead, side) in [(60, "ahead of"), (-60, "behind")] {
        let server = Datagrams::udp(move |question: &[u8]| vec![answer(question, ahead)]).await;
        let seen = ask(&server, json!({ "ntp": { "expect": { "offset": "30s" } } })).await;
        failed(&seen, Reason::Of(&ntp::OFFSET_TOO_LARGE));
        assert!(seen.message.contains(side), "{}", seen.message);
        let offset_us = shown(&seen)["offset_us"].as_i64().expect("a number");
        assert!((offset_us - ahead * 1_000_000).abs() < 5_000_000, "{offset_us}");

        let seen = ask(&server, json!({ "ntp": { "warn": { "offset": "30s" } } })).await;
        ended(&seen, Outcome::Degraded, Some(Reason::Of(&ntp::OFFSET_TOO_LARGE)));
        ended(&ask(&server, json!({})).await, Outcome::Ok, None);
    }
}

#[tokio::test]
async fn a_stratum_above_the_limit_fails() {
    let server = Datagrams::udp(|question: &[u8]| {
        let mut message = answer(question, 0);
        message[1] = 5;
        vec![message]
    })
    .await;
    let seen = ask(&server, json!({ "ntp": { "expect": { "stratum": 4 } } })).await;
    failed(&seen, Reason::Of(&ntp::STRATUM_TOO_HIGH));
    assert_eq!(seen.message, "the server has stratum 5, expected at most 4");
}

#[tokio::test]
async fn a_server_without_a_time_says_why() {
    for (changes, reason, says) in [
        (
            &[(0, 0xe4), (1, 0), (12, b'R'), (13, b'A'), (14, b'T'), (15, b'E')][..],
            &ntp::REFUSED,
            "RATE",
        ),
        (&[(1, 0), (12, 0), (13, 0), (14, 0)], &ntp::UNSYNCHRONISED, "not synchronised"),
        (&[(0, 0xe4)], &ntp::UNSYNCHRONISED, "not synchronised"),
        (&[(1, 16)], &ntp::UNSYNCHRONISED, "not synchronised"),
    ] {
        let server = Datagrams::udp(move |question: &[u8]| {
            let mut message = answer(question, 0);
            for (place, byte) in changes {
                message[*place] = *byte;
            }
            vec![message]
        })
        .await;
        let seen = ask(&server, json!({})).await;
        failed(&seen, Reason::Of(reason));
        assert!(seen.message.contains(says), "{}", seen.message);
    }
}

/// Returns datagrams that are each an invalid response to `query` in a different way.
fn strays(question: &[u8]) -> Vec<Vec<u8>> {
    let (mut other_origin, mut other_mode) = (answer(question, 0), answer(question, 0));
    other_origin[ORIGIN] ^= 1;
    other_mode[0] = 0x23;
    vec![other_origin, other_mode, answer(question, 0)[..47].to_vec(), Vec::new()]
}

#[tokio::test]
async fn only_an_answer_to_the_question_counts() {
    let server = Datagrams::udp(strays).await;
    let seen = ask(&server, json!({ "timeout": "200ms" })).await;
    failed(&seen, Reason::Of(&ntp::MALFORMED));
    assert!(seen.message.contains("sent 4 datagram(s)"), "{}", seen.message);

    let server = Datagrams::udp(|question: &[u8]| {
        let mut all = strays(question);
        all.push(answer(question, 0));
        all
    })
    .await;
    ended(&ask(&server, json!({})).await, Outcome::Ok, None);
}

#[tokio::test]
async fn a_late_answer_is_too_slow() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let target = socket.local_addr().expect("its address").to_string();
    let serving = tokio::spawn(async move {
        let mut question = [0; 48];
        while let Ok((_, from)) = socket.recv_from(&mut question).await {
            tokio::time::sleep(Duration::from_millis(60)).await;
            drop(socket.send_to(&answer(&question, 0), from).await);
        }
    });

    let slow = json!({ "kind": "ntp", "expect": { "latency": "50ms" } });
    failed(&check(&target, slow).await, Reason::Latency);
    serving.abort();
}

#[tokio::test]
async fn silence_is_a_timeout_and_a_closed_port_a_refusal() {
    let silent = Datagrams::udp(|_: &[u8]| Vec::new()).await;
    let seen = ask(&silent, json!({ "timeout": "100ms" })).await;
    failed(&seen, Reason::TimeoutProcessing);

    let closed = ReservedPort::reserve().expect("a free port");
    let target = closed.address();
    failed(&check(&target, json!({ "kind": "ntp" })).await, Reason::ConnectRefused);
}

#[tokio::test]
async fn the_hosts_policy_is_kept() {
    let settings = ProbeSettings { egress: EgressPolicy::default(), ..loopback() };
    let spec = monitor("127.0.0.1", json!({ "kind": "ntp" }));
    let seen = probe::run(&context_with(settings), &spec, &check_id()).await;
    ended(&seen, Outcome::Policy, Some(Reason::PolicyAddress));
    assert!(probe::capabilities().contains(&"probe:ntp".to_owned()));
}

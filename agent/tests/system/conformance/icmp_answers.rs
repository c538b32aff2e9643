//! Tests the ICMP probe against a scripted host whose replies are lost, duplicated, delayed,
//! spoofed or invalid.

use crate::conformance::icmp::{check, ended, facts};
use crate::conformance::network::{Network, run_in_each};
use crate::conformance::servers::echo::{Answer, answering};
use hyperverge_agent::clock;
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::json;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

/// Disables the kernel's echo replies, so that the test can send its own.
const SILENT: &str = "sysctl -qw net.ipv4.icmp_echo_ignore_all=1\n";
const PING_SOCKETS: &str = "sysctl -qw 'net.ipv4.ping_group_range=0 0'\n";
const MS: Duration = Duration::from_millis(1);

/// Returns one network that uses ping sockets and one that uses raw sockets.
fn networks() -> [Network; 2] {
    [Network::new(&[SILENT, PING_SOCKETS]), Network::new(&[SILENT])]
}

#[test]
fn a_known_share_is_lost() {
    run_in_each(networks(), "icmp_answers::packet_loss_thresholds_apply", || async {
        answering(
            |number, request| {
                if number % 4 == 0 { vec![Answer::to(request)] } else { Vec::new() }
            },
        );

        let icmp = json!({ "packets": 20, "spacing": "10ms" });
        for (expect, warn, outcome, reason, says) in [
            (json!({}), json!({}), Outcome::Ok, None, ""),
            (
                json!({ "loss": 75 }),
                json!({ "loss": 74 }),
                Outcome::Degraded,
                Some(Reason::PacketLoss),
                "15 of 20 echo requests (75%) stayed unanswered, expected at most 74%",
            ),
            (
                json!({ "loss": 74 }),
                json!({}),
                Outcome::Fail,
                Some(Reason::PacketLoss),
                "15 of 20 echo requests (75%) stayed unanswered, expected at most 74%",
            ),
        ] {
            let more = json!({ "icmp": icmp, "timeout": "600ms", "expect": expect, "warn": warn });
            let seen = check("127.0.0.1", more).await;
            ended(&seen, outcome, reason, says);
            assert_eq!((facts(&seen).sent, facts(&seen).received), (20, 5), "{seen:?}");
        }
    });
}

#[test]
fn a_reply_counts_once() {
    run_in_each(networks(), "icmp_answers::duplicate_replies_count_once", || async {
        answering(|_, request| (0..3).map(|_| Answer::to(request)).collect());
        let icmp = json!({ "packets": 10, "spacing": "10ms" });
        let more = json!({ "icmp": icmp, "expect": { "loss": 0 } });
        let seen = check("127.0.0.1", more).await;
        ended(&seen, Outcome::Ok, None, "");
        assert_eq!((facts(&seen).sent, facts(&seen).received), (10, 10), "{seen:?}");
    });
}

#[test]
fn what_is_no_reply_to_us_does_not_count() {
    run_in_each(networks(), "icmp_answers::invalid_replies_are_ignored", || async {
        answering(|_, request| {
            let altered = |place: usize| {
                let mut answer = Answer::to(request);
                answer.message[place] ^= 1;
                answer
            };
            let mut elsewhere = Answer::to(request);
            elsewhere.from = Ipv4Addr::new(127, 0, 0, 2);
            let mut short = Answer::to(request);
            short.message.truncate(20);
            let mut timestamp = Answer::to(request);
            timestamp.message[0] = 13;
            // Offset 8 corrupts the nonce, and offset 16 corrupts the serial number.
            vec![altered(8), altered(16), elsewhere, short, timestamp]
        });

        let seen = check("127.0.0.1", json!({ "timeout": "500ms" })).await;
        ended(&seen, Outcome::Fail, Some(Reason::IcmpNoReply), "answered none of 3");
    });
}

#[test]
fn round_trips_are_the_hosts() {
    run_in_each(networks(), "icmp_answers::rtt_reflects_reply_delay", || async {
        answering(|number, request| {
            let after = [40 * MS, 80 * MS, 120 * MS][number % 3];
            vec![Answer { after, ..Answer::to(request) }]
        });

        // The responder handles one request at a time, so space the requests further apart than its
        // longest delay.
        let icmp = json!({ "packets": 3, "spacing": "500ms" });
        let more = json!({ "icmp": icmp, "timeout": "20s" });
        let seen = check("127.0.0.1", more).await;
        ended(&seen, Outcome::Ok, None, "");
        let facts = facts(&seen);
        assert_eq!((facts.sent, facts.received), (3, 3), "{seen:?}");
        assert!(facts.min_us >= Some(40_000) && facts.max_us >= Some(120_000), "{seen:?}");
        assert!(facts.mean_us >= Some(80_000), "{seen:?}");
    });
}

#[test]
fn an_agent_that_looks_late_does_not_charge_the_target_for_it() {
    let test = "icmp_answers::agent_delay_does_not_inflate_rtt";
    run_in_each(networks(), test, || async {
        let log = answering(|_, request| vec![Answer::to(request)]);
        // Use a single-threaded runtime, and block it from when the request is sent until well
        // after the reply arrives.
        let late = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread();
            let runtime = { runtime }.enable_all().build().expect("a runtime");
            let began = clock::monotonic();
            let icmp = json!({ "packets": 1, "spacing": "10ms" });
            let more = json!({ "icmp": icmp, "timeout": "300ms" });
            let pinging = check("127.0.0.1", more);

            let polls = AtomicUsize::new(0);
            let busy = async {
                while polls.fetch_add(1, SeqCst) < 3 {
                    tokio::task::yield_now().await;
                }
                while log.lock().expect("the log").is_empty() {
                    std::thread::yield_now();
                }
                let until = clock::monotonic() + 400 * MS;
                while clock::monotonic() < until {
                    std::thread::park_timeout(until - clock::monotonic());
                }
            };

            let (seen, ()) = runtime.block_on(async { tokio::join!(pinging, busy) });
            let answered = log.lock().expect("the log")[0];
            (seen, answered.duration_since(began), began.elapsed())
        });

        let (seen, answered, took) = late.join().expect("no panic");
        // The check succeeds despite finishing after its timeout, because the reply arrived in
        // time.
        ended(&seen, Outcome::Ok, None, "");
        let trip = seen.phases.processing.expect("measured");
        assert!(took >= 400 * MS && trip <= answered + MS, "{trip:?} of {answered:?}");
    });
}

//! Tests for the memory budget shared by all response bodies.

use crate::probe::codings::{BROTLI_BOMB, encoded_response, from_hex};
use crate::support::serving::{
    Server, assert_outcome, check_id, context_with, loopback_settings, monitor, read_request,
};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::json;
use std::future::pending;
use tokio::io::AsyncWriteExt;
use tokio::sync::watch;

const BODY_BYTES: usize = 600 * 1024;
/// Memory budget that fits one response body even if its buffer doubles, but not three bodies.
const BUDGET_BYTES: usize = 2 * BODY_BYTES;
const CONCURRENT_CHECKS: usize = 8;

/// Starts a server that withholds the last byte of the body until `finish_rx` is true.
async fn serve(finish_rx: watch::Receiver<bool>) -> Server {
    Server::spawn(move |mut stream| {
        let mut finish_rx = finish_rx.clone();
        async move {
            read_request(&mut stream).await;
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", BODY_BYTES + 1);
            let body = [head.as_bytes(), &[b'x'; BODY_BYTES]].concat();
            // The write fails if the client exceeded the budget and disconnected.
            if stream.write_all(&body).await.is_err() {
                return;
            }
            if finish_rx.wait_for(|finish| *finish).await.is_err() {
                pending().await
            }
            drop(stream.write_all(b"y").await);
        }
    })
    .await
}

#[tokio::test]
async fn buffered_bodies_share_memory_budget() {
    let (finish_tx, finish_rx) = watch::channel(false);
    let server = serve(finish_rx).await;
    let context =
        context_with(ProbeSettings { body_budget_bytes: BUDGET_BYTES, ..loopback_settings() });
    let overrides = json!({ "expect": { "body_regex": "xy$" }, "timeout": "20s" });
    let spec = monitor(&server.url("/"), overrides);
    let id = check_id();

    for _ in 0..3 {
        finish_tx.send_replace(false);
        let mut checks: FuturesUnordered<_> =
            (0..CONCURRENT_CHECKS).map(|_| probe::run(&context, &spec, &id)).collect();
        for _ in 0..CONCURRENT_CHECKS - 2 {
            let observation = checks.next().await.expect("a check");
            assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
            assert!(observation.message.contains("1200 KiB"), "{}", observation.message);
        }

        // Cancelled checks must also release the memory they reserved.
        drop(checks);
        finish_tx.send_replace(true);
        assert_outcome(&probe::run(&context, &spec, &id).await, Outcome::Ok, None);
    }

    // Checks that don't buffer the body use none of the memory budget.
    let unbuffered_spec = monitor(&server.url("/"), json!({}));
    let checks: FuturesUnordered<_> =
        (0..CONCURRENT_CHECKS).map(|_| probe::run(&context, &unbuffered_spec, &id)).collect();
    checks
        .for_each(|observation| async move { assert_outcome(&observation, Outcome::Ok, None) })
        .await;
}

#[tokio::test]
async fn decompression_memory_counts_towards_memory_budget() {
    let server = Server::with_response(encoded_response("br", &from_hex(BROTLI_BOMB))).await;
    let spec = monitor(&server.url("/"), json!({}));
    // The body isn't buffered, but the brotli window alone takes 4 MiB.
    for (budget, outcome, reason) in [
        (2 * 1024 * 1024, Outcome::Unsupported, Some(Reason::AgentFault)),
        (8 * 1024 * 1024, Outcome::Ok, None),
    ] {
        let context =
            context_with(ProbeSettings { body_budget_bytes: budget, ..loopback_settings() });
        assert_outcome(&probe::run(&context, &spec, &check_id()).await, outcome, reason);
    }
}

//! Tests that each measured phase reflects the delay injected by the server.

use crate::probe::tls::accept_tls;
use crate::support::certificates::TestCa;
use crate::support::serving::{
    FakeResolver, Server, assert_outcome, check_id, context_with, loopback_settings, monitor,
    ok_response, read_request, roots_with_pem,
};
use futures_util::future::BoxFuture;
use hyperverge_agent::clock::monotonic;
use hyperverge_agent::probe::failure::Failure;
use hyperverge_agent::probe::resolve::Resolve;
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::monitor::Family;
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::json;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::time::sleep;

/// How much longer than its injected delay a phase may take. This must allow for a busy machine
/// while still catching time attributed to the wrong phase.
const TOLERANCE: Duration = Duration::from_secs(3);
const RESOLVE_DELAY: Duration = Duration::from_millis(40);
const TLS_DELAY: Duration = Duration::from_millis(60);
const PROCESSING_DELAY: Duration = Duration::from_millis(90);
const TRANSFER_DELAY: Duration = Duration::from_millis(140);

#[derive(Debug)]
struct SlowResolver(Arc<FakeResolver>);

impl Resolve for SlowResolver {
    fn resolve<'a>(
        &'a self,
        name: &'a str,
        family: Family,
    ) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>> {
        Box::pin(async move {
            sleep(RESOLVE_DELAY).await;
            self.0.resolve(name, family).await
        })
    }
}

#[tokio::test]
async fn each_request_phase_is_timed_separately() {
    let ca = TestCa::new();
    let acceptor = ca.acceptor(&["slow.test"]);
    let server = Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        async move {
            sleep(TLS_DELAY).await;
            let mut stream = accept_tls(&acceptor, stream).await;
            let mut request = [0; 1024];
            tokio::io::AsyncReadExt::read(&mut stream, &mut request).await.expect("a request");
            sleep(PROCESSING_DELAY).await;
            stream
                .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nhalf")
                .await
                .expect("sent");
            stream.flush().await.expect("sent");
            sleep(TRANSFER_DELAY).await;
            stream.write_all(b"half").await.expect("sent");
            stream.flush().await.expect("sent");
        }
    })
    .await;

    let resolver = FakeResolver::from_entries(&[("slow.test", &[&["127.0.0.1"]])]);
    let context = context_with(ProbeSettings {
        resolver: Some(Arc::new(SlowResolver(resolver))),
        roots: roots_with_pem(ca.pem().as_bytes()),
        ..loopback_settings()
    });
    let target = format!("https://slow.test:{}/", server.address.port());

    let started_at = monotonic();
    let observation = probe::run(&context, &monitor(&target, json!({})), &check_id()).await;
    let elapsed = started_at.elapsed();
    assert_outcome(&observation, Outcome::Ok, None);

    let phases = observation.phases;
    for (name, measured, delay) in [
        ("resolve", phases.resolve, RESOLVE_DELAY),
        ("connect", phases.connect, Duration::ZERO),
        ("tls", phases.tls, TLS_DELAY),
        ("processing", phases.processing, PROCESSING_DELAY),
        ("transfer", phases.transfer, TRANSFER_DELAY),
    ] {
        let measured = measured.expect(name);
        assert!(measured >= delay, "{name} took {measured:?}, made to take {delay:?}");
        assert!(measured < delay + TOLERANCE, "{name} took {measured:?}, made to take {delay:?}");
    }
    let durations =
        [phases.resolve, phases.connect, phases.tls, phases.processing, phases.transfer];
    assert!(
        durations.into_iter().flatten().sum::<Duration>() <= elapsed,
        "{phases:?} in {elapsed:?}"
    );
}

#[tokio::test]
async fn informational_response_does_not_stop_server_processing_timer() {
    let server = Server::spawn(|mut stream| async move {
        read_request(&mut stream).await;
        stream.write_all(b"HTTP/1.1 103 Early Hints\r\n\r\n").await.expect("a client");
        sleep(PROCESSING_DELAY).await;
        stream.write_all(&ok_response("")).await.expect("a client");
    })
    .await;
    let observation = crate::support::serving::check(&server.url("/"), json!({})).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(
        observation.phases.processing.expect("measured") >= PROCESSING_DELAY,
        "{observation:?}"
    );
}

#[tokio::test]
async fn phase_times_accumulate_across_redirects() {
    let server = Server::spawn(|mut stream| async move {
        let request = read_request(&mut stream).await;
        sleep(PROCESSING_DELAY).await;
        let response = match request.split(' ').nth(1) {
            Some("/") => crate::support::serving::redirect(302, "/next"),
            _ => ok_response(""),
        };
        stream.write_all(&response).await.expect("a client");
    })
    .await;
    let observation = crate::support::serving::check(&server.url("/"), json!({})).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(
        observation.phases.processing.expect("measured") >= PROCESSING_DELAY * 2,
        "{observation:?}"
    );
}

#[tokio::test]
async fn timed_out_check_reports_phase_times() {
    let server = Server::spawn(|mut stream| async move {
        read_request(&mut stream).await;
        std::future::pending::<()>().await;
    })
    .await;

    let started_at = monotonic();
    let observation =
        crate::support::serving::check(&server.url("/"), json!({ "timeout": "200ms" })).await;
    assert_eq!(observation.reason, Some(Reason::TimeoutProcessing));
    let processing_time = observation.phases.processing.expect("measured");
    let elapsed = started_at.elapsed();
    assert!(elapsed >= Duration::from_millis(200) && elapsed < TOLERANCE, "{elapsed:?}");
    assert!(
        processing_time > Duration::from_millis(100) && processing_time <= elapsed,
        "{processing_time:?}"
    );
}

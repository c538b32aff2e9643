//! Scriptable mock servers, and helpers for running checks against them.

use futures_util::future::BoxFuture;
use hyperverge_agent::probe::failure::Failure;
use hyperverge_agent::probe::resolve::Resolve;
use hyperverge_agent::probe::{self, CheckId, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::{Family, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_trust::Roots;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

/// A mock TCP server that stops when dropped.
pub(crate) struct Server {
    pub(crate) address: SocketAddr,
    task: JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Server {
    /// Starts a server that passes each connection to `serve`.
    pub(crate) async fn spawn<F, Fut>(serve: F) -> Self
    where
        F: Fn(TcpStream) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = ()> + Send + 'static,
    {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("its address");
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream));
            }
        });
        Self { address, task }
    }

    /// Starts an HTTP server that passes each raw request to `handler`, sends the result and closes
    /// the connection.
    pub(crate) async fn with_handler<F>(handler: F) -> Self
    where
        F: Fn(&str) -> Vec<u8> + Send + Sync + 'static,
    {
        let handler = Arc::new(handler);
        Self::spawn(move |mut stream| {
            let handler = Arc::clone(&handler);
            async move {
                let request = read_request(&mut stream).await;
                // Ignore errors, because the client may already have disconnected.
                drop(stream.write_all(&handler(&request)).await);
            }
        })
        .await
    }

    /// Starts an HTTP server that sends the same `response` for every request.
    pub(crate) async fn with_response(response: impl Into<Vec<u8>>) -> Self {
        let response = response.into();
        Self::with_handler(move |_| response.clone()).await
    }

    /// Returns the URL of `path` on this server.
    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }
}

/// Reads one HTTP request, including the body if it has a `Content-Length`.
pub(crate) async fn read_request(stream: &mut TcpStream) -> String {
    let mut received = Vec::new();
    let mut buffer = [0; 4096];
    loop {
        let len = stream.read(&mut buffer).await.unwrap_or(0);
        received.extend_from_slice(&buffer[..len]);
        let request = String::from_utf8_lossy(&received).into_owned();
        if let Some((head, body)) = request.split_once("\r\n\r\n") {
            let content_length =
                header(head, "content-length").map_or(0, |value| value.parse().unwrap_or(0));
            if body.len() >= content_length {
                return request;
            }
        }
        if len == 0 {
            return request;
        }
    }
}

/// Returns the value of the header `name` in a raw request.
pub(crate) fn header(request: &str, name: &str) -> Option<String> {
    request.lines().skip(1).take_while(|line| !line.is_empty()).find_map(|line| {
        let (key, value) = line.split_once(':')?;
        key.eq_ignore_ascii_case(name).then(|| value.trim().to_owned())
    })
}

/// Builds an HTTP/1.1 response with a `Content-Length` header.
pub(crate) fn http_response(status: &str, headers: &str, body: &str) -> Vec<u8> {
    format!("HTTP/1.1 {status}\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len())
        .into_bytes()
}

/// Builds a `200 OK` response.
pub(crate) fn ok_response(body: &str) -> Vec<u8> {
    http_response("200 OK", "", body)
}

/// Builds a response that redirects to `location`.
pub(crate) fn redirect(status: u16, location: &str) -> Vec<u8> {
    http_response(&format!("{status} Moved"), &format!("Location: {location}\r\n"), "")
}

/// A resolver backed by a table. Each lookup of a name returns its next address list, and the last
/// list repeats indefinitely.
#[derive(Debug, Default)]
pub(crate) struct FakeResolver(Mutex<BTreeMap<String, Vec<Vec<IpAddr>>>>);

impl FakeResolver {
    pub(crate) fn from_entries(entries: &[(&str, &[&[&str]])]) -> Arc<Self> {
        let parse = |lists: &[&[&str]]| {
            lists
                .iter()
                .map(|list| list.iter().map(|address| address.parse().expect("address")).collect())
                .collect()
        };
        let table = entries.iter().map(|(name, lists)| ((*name).to_owned(), parse(lists)));
        Arc::new(Self(Mutex::new(table.collect())))
    }
}

impl Resolve for FakeResolver {
    fn resolve<'a>(
        &'a self,
        name: &'a str,
        _: Family,
    ) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>> {
        let mut table = self.0.lock().expect("the table");
        let result = match table.get_mut(name) {
            None => Err(Failure::target(
                Reason::DnsNxdomain,
                format!("{name} does not exist (NXDOMAIN)"),
            )),
            Some(lists) if lists.len() > 1 => Ok(lists.remove(0)),
            Some(lists) => Ok(lists[0].clone()),
        };
        Box::pin(std::future::ready(result))
    }
}

pub(crate) fn egress_policy(allow: &[&str]) -> EgressPolicy {
    EgressPolicy { allow: allow.iter().map(|text| text.parse().expect("a network")).collect() }
}

/// Returns a context that allows loopback addresses and fails every DNS lookup.
pub(crate) fn test_context() -> ProbeContext {
    context_with(ProbeSettings {
        resolver: Some(FakeResolver::from_entries(&[])),
        ..loopback_settings()
    })
}

/// Allows `::1` and the lower half of 127.0.0.0/8. The upper half is for [`super::denied`].
pub(crate) fn loopback_settings() -> ProbeSettings {
    ProbeSettings {
        egress: egress_policy(&["127.0.0.0/9", "::1"]),
        version: "1.2.3".to_owned(),
        ..ProbeSettings::default()
    }
}

pub(crate) fn context_with(settings: ProbeSettings) -> ProbeContext {
    ProbeContext::new(settings).expect("a context")
}

pub(crate) fn check_id() -> CheckId<'static> {
    CheckId { monitor_name: "shop", region: "eu-west", slot: 42, trace: None }
}

/// Builds a monitor for `target`, with the top-level fields in `overrides` replacing the defaults.
pub(crate) fn monitor(target: &str, overrides: Value) -> MonitorSpec {
    let mut spec = json!({ "name": "shop", "target": target, "timeout": "5s" });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    let bytes = serde_json::to_vec(&spec).expect("JSON");
    MonitorSpec::from_json(&bytes).expect("a good monitor")
}

/// Checks `target` once, with loopback allowed.
pub(crate) async fn check(target: &str, overrides: Value) -> Observation {
    probe::run(&test_context(), &monitor(target, overrides), &check_id()).await
}

/// Asserts a check's outcome and reason, printing the whole observation on a mismatch.
#[track_caller]
pub(crate) fn assert_outcome(observation: &Observation, outcome: Outcome, reason: Option<Reason>) {
    assert_eq!((observation.outcome, observation.reason), (outcome, reason), "{observation:?}");
    assert!(observation.message.len() <= 512, "{observation:?}");
    assert_eq!(observation.message.is_empty(), outcome == Outcome::Ok, "{observation:?}");
}

#[track_caller]
pub(crate) fn assert_failed(observation: &Observation, reason: Reason) {
    assert_outcome(observation, Outcome::Fail, Some(reason));
}

/// Returns the public root CAs plus the certificates in `pem`.
pub(crate) fn roots_with_pem(pem: &[u8]) -> Roots {
    Roots::default().with_pem(pem).expect("certificates")
}

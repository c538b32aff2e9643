//! Tests that a secret accidentally sent in the wrong field is never echoed in an error response or
//! a log line.
//!
//! Fields and parameters are taken from the OpenAPI document, so new ones are covered
//! automatically.

use crate::places::{fields, with};
use crate::support::operations::{Row, World, ends, rows};
use axum::body::Body;
use http::header::{AUTHORIZATION, CONTENT_TYPE, IF_MATCH};
use http::{Method, Request};
use hyperverge_control_api as api;
use hyperverge_test_fixtures::app::Answer;
use serde_json::{Value, json};
use std::io::Write;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use tracing::level_filters::LevelFilter;
use tracing::subscriber::DefaultGuard;

/// A secret that looks like an access token.
const TOKEN: &str = "ghp_16C7e42F292c6912E7710c838347Ae178B4a";
/// A secret that is also a valid resource name.
const NAME: &str = "tok-16c7e42f292c6912e7710c838347ae178b4a";

/// Captures the current thread's log output until it is taken.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl Log {
    fn start(&self) -> DefaultGuard {
        let log = self.clone();
        let lines = tracing_subscriber::fmt().with_max_level(LevelFilter::TRACE);
        tracing::subscriber::set_default(lines.with_writer(move || log.clone()).finish())
    }

    fn take(&self) -> String {
        String::from_utf8(std::mem::take(&mut self.0.lock().unwrap())).unwrap()
    }
}

struct Probe {
    world: World,
    log: Log,
    secret: &'static str,
    /// Makes each secret unique, because referring to a name that already exists wouldn't cause an
    /// error.
    sent: AtomicU32,
    /// Descriptions of the requests that leaked the secret.
    leaks: Mutex<Vec<String>>,
}

impl Probe {
    async fn new(secret: &'static str) -> Self {
        let (world, log) = (World::new().await, Log::default());
        Self { world, log, secret, sent: AtomicU32::new(0), leaks: Mutex::default() }
    }

    fn new_secret(&self) -> String {
        format!("{}{}", self.secret, self.sent.fetch_add(1, Ordering::Relaxed))
    }

    async fn send(&self, method: &Method, path: &str, body: String) {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(CONTENT_TYPE, "application/json")
            .header(AUTHORIZATION, format!("Bearer {}", self.world.admin));
        let answer = self.world.app.send(request.body(Body::from(body.clone())).unwrap()).await;
        self.judge(&answer, &format!("{method} {path} {body}"));
    }

    fn judge(&self, answer: &Answer, request: &str) {
        let log = self.log.take();
        let logged = log.lines().find(|line| line.contains(self.secret));
        let is_error = !answer.status.is_success();
        let answered =
            Some(answer.text.as_str()).filter(|text| is_error && text.contains(self.secret));
        let leaks = logged.into_iter().chain(answered).map(|text| format!("{request}\n  {text}"));
        self.leaks.lock().unwrap().extend(leaks);
    }

    fn end(self) {
        let leaks = self.leaks.into_inner().unwrap();
        assert!(leaks.is_empty(), "{} leaks:\n{}", leaks.len(), leaks.join("\n"));
    }

    /// Returns invalid field values of various types, each containing the secret.
    fn values(&self) -> Vec<Value> {
        let secret = &self.new_secret();
        vec![
            json!(secret),
            json!([secret]),
            json!({ secret: secret }),
            json!({ secret: "a\r\nb" }),
            json!(format!("({secret}")),
            json!([format!("'{secret}")]),
            json!(format!("{secret}://{secret}@{secret}:{secret}/")),
        ]
    }

    async fn route(&self, row: &Row, document: &Value) {
        let thing = self.world.thing(row.path).await;
        let path = row.path.replace("{id}", &thing).replace("{email}", &thing);
        let _guard = self.log.start();

        let operation = &document["paths"][row.path][row.method.as_str().to_lowercase()];
        let content = &operation["requestBody"]["content"];
        if content.is_object() {
            let schema = match &content["application/json"]["schema"] {
                // The route takes a merge patch of a monitor, so use the monitor's schema.
                Value::Null => &document["components"]["schemas"]["MonitorSpec"],
                schema => schema,
            };
            self.bodies(row, &path, schema, document).await;
        }

        let secret = self.secret;
        let mut paths = vec![
            row.path.replace("{id}", secret),
            format!("{path}/{secret}"),
            format!("{path}?{secret}=1"),
            format!("{path}?limit={secret}&{secret}={secret}"),
        ];
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let queried = parameters.filter(|parameter| parameter["in"] == "query");
        let names = queried.filter_map(|parameter| parameter["name"].as_str());
        paths.extend(names.map(|name| format!("{path}?{name}={secret}")));
        for path in paths {
            self.send(&row.method, &path, (row.body)().to_string()).await;
        }
    }

    async fn bodies(&self, row: &Row, path: &str, schema: &Value, document: &Value) {
        let base = (row.body)();
        let mut places = Vec::new();
        fields(schema, document, String::new(), &mut places);
        for place in places {
            for value in self.values() {
                self.send(&row.method, path, with(base.clone(), &place, value).to_string()).await;
            }
        }

        let secret = self.secret;
        for body in [
            format!("{{\"{secret}\": 1, \"{secret}\": 2}}"),
            format!("{{\"a`{secret}`b`{secret}\": 1}}"),
            format!("{{{secret}"),
            format!("\"{secret}\""),
            format!("[\"{secret}\"]"),
            secret.to_owned(),
        ] {
            self.send(&row.method, path, body).await;
        }
    }
}

async fn send_everywhere(secret: &'static str) {
    let document: Value = serde_json::from_str(&api::openapi_text().unwrap()).unwrap();
    let probe = Probe::new(secret).await;
    for row in rows() {
        // Skip routes that sign out, which would invalidate the token for the remaining requests.
        if row.path.starts_with("/api/v1/") && !ends(&row) {
            probe.route(&row, &document).await;
        }
    }
    probe.end();
}

#[tokio::test]
async fn no_error_and_no_log_line_repeats_a_token() {
    send_everywhere(TOKEN).await;
}

#[tokio::test]
async fn no_error_and_no_log_line_repeats_a_name() {
    send_everywhere(NAME).await;
}

#[tokio::test]
async fn no_error_and_no_log_line_repeats_a_header() {
    let secret = TOKEN;
    let probe = Probe::new(secret).await;
    let _guard = probe.log.start();
    let path = format!("/api/v1/monitors/{}", probe.world.thing("/api/v1/monitors/{id}").await);
    let bearer = format!("Bearer {}", probe.world.admin);
    for (name, value, status) in [
        (AUTHORIZATION, secret, 401),
        (AUTHORIZATION, &format!("Bearer {secret}"), 401),
        (IF_MATCH, secret, 412),
        (CONTENT_TYPE, secret, 415),
    ] {
        let mut request = Request::patch(&path).body(Body::from("{}")).unwrap();
        let headers = request.headers_mut();
        headers.insert(AUTHORIZATION, bearer.parse().unwrap());
        headers.insert(CONTENT_TYPE, "application/json".parse().unwrap());
        headers.insert(&name, value.parse().unwrap());
        let answer = probe.world.app.send(request).await.expect(status);
        probe.judge(&answer, name.as_str());
    }

    let method = Method::from_bytes(secret.as_bytes()).unwrap();
    probe.send(&method, &path, String::new()).await;
    probe.end();
}

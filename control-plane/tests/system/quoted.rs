//! Tests that a secret accidentally sent in the wrong field is never echoed in an error response or
//! a log line.
//!
//! Fields and parameters are taken from the OpenAPI document, so new ones are covered
//! automatically.

use crate::places::{collect_field_pointers, with_value_at};
use crate::support::operations::{RouteCase, route_cases, signs_caller_out};
use crate::support::tenancy::TenancyFixture;
use axum::body::Body;
use http::header::{AUTHORIZATION, CONTENT_TYPE, IF_MATCH};
use http::{Method, Request};
use hyperverge_control_api as api;
use hyperverge_test_fixtures::app::TestResponse;
use serde_json::{Value, json};
use std::io::Write;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use tracing::level_filters::LevelFilter;
use tracing::subscriber::DefaultGuard;

/// A secret that looks like an access token.
const TOKEN_LIKE_SECRET: &str = "ghp_16C7e42F292c6912E7710c838347Ae178B4a";
/// A secret that is also a valid resource name.
const NAME_LIKE_SECRET: &str = "tok-16c7e42f292c6912e7710c838347ae178b4a";

/// Captures the current thread's log output until it is taken.
#[derive(Clone, Default)]
struct LogCapture(Arc<Mutex<Vec<u8>>>);

impl Write for LogCapture {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl LogCapture {
    fn start(&self) -> DefaultGuard {
        let log = self.clone();
        let builder = tracing_subscriber::fmt().with_max_level(LevelFilter::TRACE);
        tracing::subscriber::set_default(builder.with_writer(move || log.clone()).finish())
    }

    fn take(&self) -> String {
        String::from_utf8(std::mem::take(&mut self.0.lock().unwrap())).unwrap()
    }
}

struct LeakDetector {
    fixture: TenancyFixture,
    log: LogCapture,
    secret: &'static str,
    /// Makes each secret unique, because referring to a name that already exists wouldn't cause an
    /// error.
    secret_counter: AtomicU32,
    /// Descriptions of the requests that leaked the secret.
    leaks: Mutex<Vec<String>>,
}

impl LeakDetector {
    async fn new(secret: &'static str) -> Self {
        let fixture = TenancyFixture::new().await;
        let log = LogCapture::default();
        Self { fixture, log, secret, secret_counter: AtomicU32::new(0), leaks: Mutex::default() }
    }

    fn new_secret(&self) -> String {
        format!("{}{}", self.secret, self.secret_counter.fetch_add(1, Ordering::Relaxed))
    }

    async fn send(&self, method: &Method, path: &str, body: String) {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(CONTENT_TYPE, "application/json")
            .header(AUTHORIZATION, format!("Bearer {}", self.fixture.admin_token));
        let response = self.fixture.app.send(request.body(Body::from(body.clone())).unwrap()).await;
        self.record_leaks(&response, &format!("{method} {path} {body}"));
    }

    fn record_leaks(&self, response: &TestResponse, request: &str) {
        let log = self.log.take();
        let leaked_log_line = log.lines().find(|line| line.contains(self.secret));
        let is_error = !response.status.is_success();
        let leaked_response =
            Some(response.text.as_str()).filter(|text| is_error && text.contains(self.secret));
        let leaks = leaked_log_line
            .into_iter()
            .chain(leaked_response)
            .map(|text| format!("{request}\n  {text}"));
        self.leaks.lock().unwrap().extend(leaks);
    }

    fn assert_no_leaks(self) {
        let leaks = self.leaks.into_inner().unwrap();
        assert!(leaks.is_empty(), "{} leaks:\n{}", leaks.len(), leaks.join("\n"));
    }

    /// Returns invalid field values of various types, each containing the secret.
    fn invalid_values(&self) -> Vec<Value> {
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

    async fn check_route(&self, case: &RouteCase, document: &Value) {
        let resource_id = self.fixture.create_resource(case.path).await;
        let path = case.path.replace("{id}", &resource_id).replace("{email}", &resource_id);
        let _guard = self.log.start();

        let operation = &document["paths"][case.path][case.method.as_str().to_lowercase()];
        let content = &operation["requestBody"]["content"];
        if content.is_object() {
            let schema = match &content["application/json"]["schema"] {
                // The route takes a merge patch of a monitor, so use the monitor's schema.
                Value::Null => &document["components"]["schemas"]["MonitorSpec"],
                schema => schema,
            };
            self.check_body_fields(case, &path, schema, document).await;
        }

        let secret = self.secret;
        let mut paths = vec![
            case.path.replace("{id}", secret),
            format!("{path}/{secret}"),
            format!("{path}?{secret}=1"),
            format!("{path}?limit={secret}&{secret}={secret}"),
        ];
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let query_parameters = parameters.filter(|parameter| parameter["in"] == "query");
        let names = query_parameters.filter_map(|parameter| parameter["name"].as_str());
        paths.extend(names.map(|name| format!("{path}?{name}={secret}")));
        for path in paths {
            self.send(&case.method, &path, (case.body)().to_string()).await;
        }
    }

    async fn check_body_fields(
        &self,
        case: &RouteCase,
        path: &str,
        schema: &Value,
        document: &Value,
    ) {
        let base = (case.body)();
        let mut pointers = Vec::new();
        collect_field_pointers(schema, document, String::new(), &mut pointers);
        for pointer in pointers {
            for value in self.invalid_values() {
                self.send(
                    &case.method,
                    path,
                    with_value_at(base.clone(), &pointer, value).to_string(),
                )
                .await;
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
            self.send(&case.method, path, body).await;
        }
    }
}

async fn assert_no_route_leaks(secret: &'static str) {
    let document: Value = serde_json::from_str(&api::openapi_text().unwrap()).unwrap();
    let detector = LeakDetector::new(secret).await;
    for case in route_cases() {
        // Skip routes that sign out, which would invalidate the token for the remaining requests.
        if case.path.starts_with("/api/v1/") && !signs_caller_out(&case) {
            detector.check_route(&case, &document).await;
        }
    }
    detector.assert_no_leaks();
}

#[tokio::test]
async fn token_in_wrong_field_is_not_echoed_or_logged() {
    assert_no_route_leaks(TOKEN_LIKE_SECRET).await;
}

#[tokio::test]
async fn secret_resembling_resource_name_is_not_echoed_or_logged() {
    assert_no_route_leaks(NAME_LIKE_SECRET).await;
}

#[tokio::test]
async fn header_values_are_not_echoed_or_logged() {
    let secret = TOKEN_LIKE_SECRET;
    let detector = LeakDetector::new(secret).await;
    let _guard = detector.log.start();
    let path = format!(
        "/api/v1/monitors/{}",
        detector.fixture.create_resource("/api/v1/monitors/{id}").await
    );
    let bearer = format!("Bearer {}", detector.fixture.admin_token);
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
        let response = detector.fixture.app.send(request).await.assert_status(status);
        detector.record_leaks(&response, name.as_str());
    }

    let method = Method::from_bytes(secret.as_bytes()).unwrap();
    detector.send(&method, &path, String::new()).await;
    detector.assert_no_leaks();
}

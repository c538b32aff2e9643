//! A client that can set request headers, and that shows the request when an assertion fails.

use axum::body::Body;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderMap, Method};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::Store;
use hyperverge_test_fixtures::app::{TestApp, TestResponse};
use serde_json::{Map, Value};
use std::sync::atomic::{AtomicU32, Ordering};

pub(super) const API_PREFIX: &str = "/api/v1";

/// Sends requests as the owner of a new organisation. Paths are relative to [`API_PREFIX`].
pub(super) struct Client {
    pub(super) app: TestApp,
    pub(super) organisation: OrganisationId,
    token: String,
}

#[derive(Clone)]
pub(super) struct Request<'a> {
    app: &'a TestApp,
    method: Method,
    path: String,
    headers: HeaderMap,
    body: String,
}

impl Client {
    pub(super) async fn new(store: Store) -> Self {
        let app = TestApp::with_store(store);
        let (organisation, token) = app.create_organisation().await;
        Self { app, organisation, token }
    }

    /// Returns a client for a second control plane that uses the same database.
    pub(super) fn replica(&self) -> Self {
        let app = TestApp::replica_of(&self.app);
        Self { app, organisation: self.organisation, token: self.token.clone() }
    }

    /// Builds a request. `Value::Null` sends an empty body.
    pub(super) fn request(&self, method: &Method, path: &str, body: &Value) -> Request<'_> {
        let mut request = Request {
            app: &self.app,
            method: method.clone(),
            path: format!("{API_PREFIX}{path}"),
            headers: HeaderMap::new(),
            body: String::new(),
        };
        if !body.is_null() {
            request.body = body.to_string();
            request = request.header(CONTENT_TYPE.as_str(), "application/json");
        }
        request.token(&self.token)
    }

    pub(super) fn get(&self, path: &str) -> Request<'_> {
        self.request(&Method::GET, path, &Value::Null)
    }

    pub(super) fn post(&self, path: &str, body: &Value) -> Request<'_> {
        self.request(&Method::POST, path, body)
    }

    pub(super) fn put(&self, path: &str, body: &Value) -> Request<'_> {
        self.request(&Method::PUT, path, body)
    }

    pub(super) fn patch(&self, path: &str, body: &Value) -> Request<'_> {
        self.request(&Method::PATCH, path, body)
    }

    pub(super) fn delete(&self, path: &str) -> Request<'_> {
        self.request(&Method::DELETE, path, &Value::Null)
    }

    /// Creates a resource and returns its path.
    pub(super) async fn create(&self, collection: &str, body: &Value) -> String {
        item_path(collection, &self.post(collection, body).expect(201).await.json())
    }

    pub(super) async fn read(&self, path: &str) -> Value {
        self.get(path).expect(200).await.json()
    }

    pub(super) async fn etag(&self, path: &str) -> String {
        header(&self.get(path).expect(200).await, "etag").to_owned()
    }

    /// Returns one field of each item on the first page of a list.
    pub(super) async fn list(&self, path: &str, field: &str) -> Vec<Value> {
        column(&self.read(path).await["items"], field)
    }

    pub(super) async fn latest_audit_entry(&self) -> Value {
        self.read("/audit-log?limit=1").await["items"][0].take()
    }
}

impl Request<'_> {
    pub(super) fn header(mut self, name: &str, value: &str) -> Self {
        self.headers.insert(name.parse::<http::HeaderName>().unwrap(), value.parse().unwrap());
        self
    }

    pub(super) fn raw_body(self, body: &str) -> Self {
        Self { body: body.to_owned(), ..self }
    }

    pub(super) fn token(self, token: &str) -> Self {
        self.header(AUTHORIZATION.as_str(), &format!("Bearer {token}"))
    }

    pub(super) async fn send(&self) -> TestResponse {
        let builder = http::Request::builder().method(&self.method).uri(&self.path);
        let mut request = builder.body(Body::from(self.body.clone())).unwrap();
        request.headers_mut().clone_from(&self.headers);
        self.app.send(request).await
    }

    /// Sends the request and asserts the status of the response.
    pub(super) async fn expect(&self, status: u16) -> TestResponse {
        let response = self.send().await;
        let Self { method, path, body, .. } = self;
        assert_eq!(response.status, status, "{method} {path} {body} returned {}", response.text);
        response
    }
}

pub(super) fn unique_name() -> String {
    static COUNTER: AtomicU32 = AtomicU32::new(0);
    format!("name-{}", COUNTER.fetch_add(1, Ordering::Relaxed))
}

#[track_caller]
pub(super) fn header<'a>(response: &'a TestResponse, name: &str) -> &'a str {
    assert!(response.headers.contains_key(name), "no {name} header in {response:?}");
    response.headers[name].to_str().unwrap()
}

pub(super) fn item_path(collection: &str, resource: &Value) -> String {
    format!("{collection}/{}", resource["id"].as_str().unwrap())
}

pub(super) fn fields(object: &Value) -> &Map<String, Value> {
    object.as_object().unwrap()
}

/// Returns one field of each object in an array.
pub(super) fn column(array: &Value, field: &str) -> Vec<Value> {
    array.as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

/// Returns `base` with its top-level fields replaced by those in `overrides`.
pub(super) fn with(base: &Value, overrides: &Value) -> Value {
    fields(base).clone().into_iter().chain(fields(overrides).clone()).collect()
}

pub(super) fn without(object: &Value, names: &[&str]) -> Value {
    fields(object).clone().into_iter().filter(|(name, _)| !names.contains(&name.as_str())).collect()
}

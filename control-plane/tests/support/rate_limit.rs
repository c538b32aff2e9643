//! Helpers for tests of the API's rate limit.

use crate::support::client::{Client, RawResponse};
use serde_json::json;

/// Settings that allow each client a burst of ten requests, followed by one request per second.
pub(crate) const LOW_RATE_LIMITS: [&str; 3] = [
    "limits.token_requests_per_second=1",
    "limits.address_requests_per_second=1",
    "server.trusted_proxies=127.0.0.1",
];

/// Sends requests until one is rate limited, and returns that response.
pub(crate) fn send_until_rate_limited(send: impl Fn(u32) -> RawResponse) -> RawResponse {
    (0..200).map(send).find(|response| response.status == 429).expect("a refusal")
}

pub(crate) fn create_api_token(owner: &Client, name: &str) -> String {
    let response = owner.post("/api/v1/api-tokens", &json!({ "name": name, "role": "editor" }));
    response.json()["token"].as_str().unwrap().to_owned()
}

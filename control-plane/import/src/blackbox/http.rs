//! Converts the `blackbox_exporter` `http` and `websocket` probers.

use super::answer::{self, HeaderMatch};
use super::dialogue::{self, Exchange};
use super::module::{TlsConfig, family};
use crate::draft::Draft;
use crate::loose;
use hyperverge_protocol::monitor::{Auth, Basic, HttpVersion, Kind, Method, StatusRange};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Http {
    preferred_ip_protocol: String,
    ip_protocol_fallback: Option<bool>,
    tls_config: TlsConfig,
    method: Method,
    headers: BTreeMap<String, String>,
    http_headers: BTreeMap<String, Header>,
    body: Option<String>,
    basic_auth: Option<BasicAuth>,
    oauth2: Option<crate::oauth2::Client>,
    follow_redirects: Option<bool>,
    proxy_url: Option<String>,
    valid_status_codes: Vec<StatusRange>,
    no_follow_redirects: bool,
    bearer_token: Option<String>,
    authorization: Option<Authorization>,
    compression: String,
    enable_http2: Option<bool>,
    enable_http3: bool,
    pub(super) valid_http_versions: Vec<String>,
    pub(super) fail_if_ssl: bool,
    pub(super) fail_if_not_ssl: bool,
    pub(super) fail_if_body_not_matches_regexp: Vec<String>,
    pub(super) fail_if_body_matches_regexp: Vec<String>,
    pub(super) fail_if_body_json_not_matches_cel: Option<String>,
    pub(super) fail_if_body_json_matches_cel: Option<String>,
    pub(super) fail_if_header_not_matches: Vec<HeaderMatch>,
    pub(super) fail_if_header_matches: Vec<HeaderMatch>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Authorization {
    r#type: Option<String>,
    credentials: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Websocket {
    preferred_ip_protocol: String,
    ip_protocol_fallback: Option<bool>,
    http_config: HttpConfig,
    /// Request headers. Each value is either a string or a [`Header`].
    headers: BTreeMap<String, Value>,
    query_response: Vec<Exchange>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct HttpConfig {
    tls_config: TlsConfig,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Header {
    #[serde(alias = "secrets")]
    values: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct BasicAuth {
    username: String,
    password: String,
}

impl Http {
    pub(super) fn convert(&self, target: &str) -> Draft {
        let scheme = if target.contains("://") { "" } else { "http://" };
        let mut draft = Draft::new(Kind::Http, &format!("{scheme}{target}"));
        self.tls_config.add_to(&mut draft);

        let spec = &mut draft.spec;
        spec.network.family = family(&self.preferred_ip_protocol, self.ip_protocol_fallback);
        spec.http.method = self.method;
        spec.http.headers.clone_from(&self.headers);
        spec.http.headers.extend(joined(&self.http_headers));
        spec.http.body.clone_from(&self.body);
        spec.http.proxy.clone_from(&self.proxy_url);

        spec.http.auth = self.basic_auth.as_ref().map(|BasicAuth { username, password }| {
            Auth::Basic(Basic { username: username.clone(), password: password.clone() })
        });
        spec.http.auth = self.oauth2.clone().map(Auth::from).or(spec.http.auth.take());
        spec.http.auth = self.bearer_token.clone().map(Auth::Bearer).or(spec.http.auth.take());
        if let Some(Authorization { r#type, credentials }) = &self.authorization {
            let value = format!("{} {credentials}", r#type.as_deref().unwrap_or("Bearer"));
            spec.http.headers.insert("Authorization".to_owned(), value.trim().to_owned());
        }

        spec.http.compression = !["", "identity"].contains(&self.compression.as_str());
        if spec.http.compression {
            draft.left_out.push("that an answer without compression fails".to_owned());
        }
        if self.enable_http3 {
            spec.http.version = HttpVersion::Http3;
        } else if self.enable_http2 == Some(false) {
            spec.http.version = HttpVersion::Http11;
        }
        if self.follow_redirects == Some(false) || self.no_follow_redirects {
            spec.http.redirects = 0;
        }
        if !self.valid_status_codes.is_empty() {
            spec.expect.status.clone_from(&self.valid_status_codes);
        }

        answer::add_assertions(self, &mut draft);
        draft
    }
}

impl Websocket {
    pub(super) fn convert(&self, target: &str) -> Draft {
        let mut draft = Draft::new(Kind::Websocket, target);
        draft.spec.network.family = family(&self.preferred_ip_protocol, self.ip_protocol_fallback);
        for (name, header) in &self.headers {
            let values = if header.is_object() { &header["values"] } else { header };
            match loose::plain::<Vec<String>>(values).filter(|values| !values.is_empty()) {
                Some(values) => {
                    drop(draft.spec.websocket.headers.insert(name.clone(), values.join(", ")))
                }
                None => draft.leave_out(format!("the header `{name}`, which has no plain value")),
            }
        }
        self.http_config.tls_config.add_to(&mut draft);
        dialogue::add_messages(&self.query_response, &mut draft);
        draft
    }
}

/// Joins each header's inline values with commas, skipping headers that have none.
fn joined(headers: &BTreeMap<String, Header>) -> impl Iterator<Item = (String, String)> {
    let plain = headers.iter().filter(|(_, header)| !header.values.is_empty());
    plain.map(|(name, header)| (name.clone(), header.values.join(", ")))
}

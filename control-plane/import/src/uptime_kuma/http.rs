//! Converts Uptime Kuma monitors that send an HTTP request.

use super::entry::KumaMonitor;
use crate::draft::Draft;
use crate::lenient;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_protocol::monitor::{Auth, Basic, Kind, Oauth2, Percentage};
use std::collections::BTreeMap;

/// Uptime Kuma's default redirect limit. Monitors with this value get HyperVerge's default instead.
const KUMA_DEFAULT_REDIRECTS: u32 = 10;
/// Certificate expiry threshold. Uptime Kuma warns at 21 days, but a short-lived certificate is below
/// that threshold even when it is renewed on time.
pub(super) const CERTIFICATE_WARNING: Percentage = Percentage(20);

/// Converts an `http`, `keyword` or `json-query` monitor.
pub(super) fn convert(entry: &KumaMonitor, monitor_type: &str) -> Result<Draft, String> {
    let mut draft = Draft::new(Kind::Http, &entry.url);
    draft.spec.http.headers = convert_headers(entry, &mut draft);
    draft.spec.http.auth = convert_auth(entry, &mut draft);

    let spec = &mut draft.spec;
    spec.http.method = entry.method;
    spec.http.body.clone_from(&entry.body);
    spec.http.verify = !entry.ignore_tls;
    if let Some(redirects) = entry.maxredirects.filter(|limit| *limit != KUMA_DEFAULT_REDIRECTS) {
        spec.http.redirects = u8::try_from(redirects).unwrap_or(u8::MAX);
    }

    if !entry.accepted_statuscodes_json.is_empty() {
        let codes = entry.accepted_statuscodes_json.iter().flat_map(|text| text.split(','));
        let codes: Result<_, &str> = codes.map(str::parse).collect();
        spec.expect.status =
            codes.map_err(|message| format!("each accepted status code {message}"))?;
    }
    if entry.expiry_notification && spec.target.starts_with("https:") {
        spec.warn.certificate_share = Some(CERTIFICATE_WARNING);
    }

    let has_content_type =
        spec.http.headers.keys().any(|name| name.eq_ignore_ascii_case("content-type"));
    if entry.body.as_ref().is_some_and(|body| !body.trim().is_empty()) && !has_content_type {
        let media_type = match entry.http_body_encoding.as_deref() {
            Some("form") => "application/x-www-form-urlencoded",
            Some("xml") => "text/xml; charset=utf-8",
            _ => "application/json",
        };
        spec.http.headers.insert("Content-Type".to_owned(), media_type.to_owned());
    }

    match monitor_type {
        // Only `keyword` monitors use the keyword. On other monitors it is left over from a type
        // change.
        "keyword" => draft.expect_body_text(&entry.keyword, !entry.invert_keyword),
        "json-query" => match super::assertion::convert_json_query(entry) {
            Some(assertion) => draft.spec.assert.push(assertion),
            None => draft.pause("the JSON query: rewrite it as an `assert` expression"),
        },
        _ => {}
    }
    if entry.proxy_id.is_some() {
        draft.pause("proxy settings: set `http.proxy`");
    }
    Ok(draft)
}

pub(super) fn convert_websocket(entry: &KumaMonitor) -> Draft {
    let mut draft = Draft::new(Kind::Websocket, &entry.url);
    let mut headers = convert_headers(entry, &mut draft);

    // Pass credentials as an `Authorization` header, so that importing again doesn't change the
    // monitors of an earlier import.
    let authorization = match convert_auth(entry, &mut draft) {
        Some(Auth::Bearer(token)) => Some(format!("Bearer {token}")),
        Some(Auth::Basic(Basic { username, password })) => {
            Some(format!("Basic {}", STANDARD.encode(format!("{username}:{password}"))))
        }
        other => {
            draft.spec.http.auth = other;
            None
        }
    };
    for (name, value) in
        [("Authorization", authorization), ("Sec-WebSocket-Protocol", entry.ws_subprotocol.clone())]
    {
        headers.extend(value.map(|value| (name.to_owned(), value)));
    }

    draft.spec.websocket.headers = headers;
    draft.spec.tls.verify = !entry.ignore_tls;
    if entry.accepted_statuscodes_json.iter().any(|code| code != "1000") {
        draft.add_omission("accepted WebSocket close codes");
    }
    draft
}

fn convert_headers(entry: &KumaMonitor, draft: &mut Draft) -> BTreeMap<String, String> {
    lenient::from_value(&entry.headers).unwrap_or_else(|| {
        draft.pause("request headers, which must be a JSON object with string values");
        BTreeMap::new()
    })
}

fn convert_auth(entry: &KumaMonitor, draft: &mut Draft) -> Option<Auth> {
    let username = entry.basic_auth_user.clone();
    let password = entry.basic_auth_pass.clone();
    match entry.auth_method.as_str() {
        "bearer" if !entry.bearer_token.is_empty() => {
            Some(Auth::Bearer(entry.bearer_token.clone()))
        }
        "basic" if !username.is_empty() => Some(Auth::Basic(Basic { username, password })),
        "oauth2-cc" => Some(Auth::Oauth2(Oauth2 {
            token_url: entry.oauth_token_url.clone(),
            client_id: entry.oauth_client_id.clone(),
            client_secret: entry.oauth_client_secret.clone(),
            scopes: entry.oauth_scopes.split_whitespace().map(str::to_owned).collect(),
            audience: Some(entry.oauth_audience.clone()).filter(|audience| !audience.is_empty()),
        })),
        "" | "basic" | "bearer" | "null" => None,
        "mtls" if draft.spec.target.starts_with("https:") => {
            let tls = &mut draft.spec.tls;
            tls.ca.clone_from(&entry.tls_ca);
            tls.certificate.clone_from(&entry.tls_cert);
            tls.key.clone_from(&entry.tls_key);
            None
        }
        other => {
            draft.pause(&format!("`{other}` authentication"));
            None
        }
    }
}

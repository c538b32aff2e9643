//! Builds a monitor from a parsed curl request.

use super::request::Request;
use super::{Conversion, CurlRule, report};
use crate::duration::Span;
use crate::limits::{NAME_BYTES, REDIRECTS, TIMEOUT_MAX, TIMEOUT_MIN};
use crate::monitor::{Method, MonitorSpec};
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::json;
use url::Url;

/// Maximum length of a word from the URL path that can be used in the monitor's name.
const WORD_BYTES: usize = 16;

pub(super) fn build(mut request: Request<'_>) -> Result<Conversion, CurlRule> {
    if request.is_get {
        request.query.extend(request.body.text.take());
    }
    let mut url = url(&mut request)?;
    let auth = request.credentials.auth(&url, &mut request.headers, &mut request.left_out);
    url.set_username("").and_then(|()| url.set_password(None)).map_err(|()| CurlRule::Url)?;

    let least = json!({ "name": name(&url), "target": url.as_str() });
    let mut monitor: MonitorSpec = serde_json::from_value(least).map_err(|_| CurlRule::Url)?;
    monitor.http.auth = auth;
    monitor.http.method = method(&request)?;
    set_body(&mut request, &mut monitor);
    set_limits(&mut request, &mut monitor);
    monitor.http.verify = !request.is_insecure;
    monitor.http.compression = request.is_compressed;
    monitor.http.version = request.version;
    monitor.http.proxy = request.proxy.as_deref().map(|text| proxy(text, request.proxy_user));
    monitor.network.family = request.family;

    let Request { headers, mut left_out, .. } = request;
    headers.add_to(&mut monitor, &mut left_out);

    let rules: Vec<String> =
        monitor.check().iter().map(|one| format!("`{}` {}", one.field, one.rule)).collect();
    if !rules.is_empty() {
        return Err(CurlRule::Monitor(rules.join("; ")));
    }
    Ok(Conversion { monitor, left_out })
}

fn url(request: &mut Request<'_>) -> Result<Url, CurlRule> {
    // Prefer a URL with a scheme, because an unknown option's value is indistinguishable from a URL
    // without one.
    let absolute = request.urls.iter().find(|url| url.contains("://"));
    let mut text = match (absolute, request.urls.first()) {
        (Some(url), _) => (*url).to_owned(),
        (None, Some(url)) if !url.starts_with('/') => format!("http://{url}"),
        (None, _) => return Err(CurlRule::Url),
    };
    if request.urls.len() > 1 {
        report(&mut request.left_out, "further URLs, or words that belong to no known option");
    }
    if !request.is_url_literal {
        for bracket in ["[", "]", "{", "}"] {
            text = text.replace(&format!("\\{bracket}"), bracket);
        }
    }

    let url = Url::parse(&text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let mut url = url.ok_or(CurlRule::Url)?;
    url.set_fragment(None);
    if !request.query.is_empty() {
        let own = url.query().filter(|query| !query.is_empty()).map(str::to_owned);
        let parts: Vec<String> = own.into_iter().chain(request.query.drain(..)).collect();
        url.set_query(Some(&parts.join("&")));
    }
    Ok(url)
}

/// Derives a monitor name from the host and path, stopping at the first segment that looks like an
/// ID or a secret.
fn name(url: &Url) -> String {
    let is_word = |word: &str| {
        let letters = word.trim_end_matches(|c: char| c.is_ascii_digit());
        word.len() <= WORD_BYTES
            && word.len() - letters.len() <= 2
            && letters.bytes().all(|b| b.is_ascii_lowercase())
    };
    let is_plain = |part: &&str| part.split(['-', '_', '.']).all(is_word);

    let parts = url.host_str().into_iter().chain(url.path().split('/').take_while(is_plain));
    let words = parts.flat_map(|part| part.split(|c: char| !c.is_ascii_alphanumeric()));
    let mut name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    name.truncate(NAME_BYTES);
    name.trim_end_matches('-').to_owned()
}

fn method(request: &Request<'_>) -> Result<Method, CurlRule> {
    let body = &request.body;
    Ok(match request.method {
        Some(word) => {
            let word = json!(word.to_ascii_uppercase());
            serde_json::from_value(word).map_err(|_| CurlRule::Method)?
        }
        None if request.is_head => Method::Head,
        None if request.is_get => Method::Get,
        None if body.is_upload => Method::Put,
        None if body.text.is_some() || body.is_incomplete => Method::Post,
        None => Method::Get,
    })
}

fn set_body(request: &mut Request<'_>, monitor: &mut MonitorSpec) {
    let Request { body, headers, left_out, .. } = request;
    if body.is_incomplete || body.is_upload {
        monitor.enabled = false;
        report(left_out, "data without which the request is wrong. The monitor is paused");
    }
    if body.is_json {
        headers.set_default("Accept", "application/json");
    }

    let Some(text) = body.text.take() else { return };
    if matches!(monitor.http.method, Method::Get | Method::Head) {
        let method = monitor.http.method.as_str();
        monitor.enabled = false;
        return report(
            left_out,
            format!("its body, because a {method} request has none. The monitor is paused"),
        );
    }

    let subtype = if body.is_json { "json" } else { "x-www-form-urlencoded" };
    headers.set_default("Content-Type", &format!("application/{subtype}"));
    monitor.http.body = Some(text);
}

fn set_limits(request: &mut Request<'_>, monitor: &mut MonitorSpec) {
    match request.most_redirects.map(u8::try_from) {
        _ if !request.follows_redirects => monitor.http.redirects = 0,
        None => {}
        Some(Ok(most)) if most <= REDIRECTS => monitor.http.redirects = most,
        Some(_) => {
            monitor.http.redirects = REDIRECTS;
            report(&mut request.left_out, format!("`--max-redirs`: it is {REDIRECTS} instead"));
        }
    }

    if let Some(wanted) = request.timeout {
        let allowed = wanted.clamp(TIMEOUT_MIN, TIMEOUT_MAX);
        let timeout = Span::from_millis((allowed.as_secs_f64() * 1000.0).round() as u64);
        if allowed != wanted {
            report(&mut request.left_out, format!("`--max-time`: it is {timeout} instead"));
        }
        monitor.timeout = Some(timeout);
    }
}

/// Builds a full proxy URL, filling in curl's default scheme and port.
fn proxy(text: &str, user: Option<&str>) -> String {
    let (scheme, rest) = text.split_once("://").unwrap_or(("http", text));
    // `socks5h` is equivalent to `socks5` here, because checks always let the proxy resolve names.
    let scheme = if scheme == "socks5h" { "socks5" } else { scheme };
    let rest = rest.trim_end_matches('/');
    let (own_user, host) = rest.rsplit_once('@').map_or((None, rest), |(a, b)| (Some(a), b));
    let login = user.or(own_user).map(|login| {
        let parts = login.splitn(2, ':').map(|part| percent_decode_str(part).decode_utf8_lossy());
        let parts = parts.map(|part| utf8_percent_encode(&part, NON_ALPHANUMERIC).to_string());
        parts.collect::<Vec<_>>().join(":") + "@"
    });

    let port = match (host.contains(':') && !host.ends_with(']'), scheme) {
        (true, _) => "",
        (false, "https") => ":443",
        (false, _) => ":1080",
    };
    format!("{scheme}://{}{host}{port}", login.unwrap_or_default())
}

//! Cookie storage for a single check. Cookies set by a response are sent when following redirects,
//! and are discarded when the check ends.
//!
//! The `cookie_store` crate implements the RFC 6265 rules for domain, path, `Secure` and expiry.
//! This module adds two restrictions: a plaintext response can't set a `Secure` cookie, and no
//! response can set a cookie for a top-level domain. The public suffix list isn't used, because a
//! cookie for `co.uk` can only reach hosts that the same check is redirected to.

use crate::probe::limits;
use ::http::HeaderMap;
use ::http::HeaderValue;
use ::http::header::SET_COOKIE;
use cookie_store::{CookieStore, RawCookie};
use url::Url;

/// The cookies received during a check. Doesn't allocate until a response sets a cookie.
#[derive(Debug, Default)]
pub(super) struct CookieJar {
    store: Option<Box<CookieStore>>,
    received_count: usize,
    /// Every cookie value received, including overwritten ones, for redaction from results.
    pub(super) values: Vec<String>,
}

impl CookieJar {
    /// Stores the cookies set by a response from `url`, ignoring any over the count or size limit.
    pub(super) fn store_cookies(&mut self, url: &Url, headers: &HeaderMap) {
        for value in headers.get_all(SET_COOKIE) {
            if self.received_count >= limits::MAX_COOKIES || value.len() > limits::MAX_COOKIE_BYTES
            {
                continue;
            }
            self.received_count += 1;
            let Ok(text) = value.to_str() else { continue };
            let Ok(cookie) = RawCookie::parse(text) else { continue };
            self.values.push(cookie.value_trimmed().to_owned());
            if is_allowed(&cookie, url) {
                // Ignore errors, which only mean that the store rejected an invalid cookie.
                drop(self.store.get_or_insert_default().insert_raw(&cookie, url));
            }
        }
    }

    /// Builds the `Cookie` header for `url` by appending the stored cookies to the monitor's
    /// `configured` ones.
    pub(super) fn header(
        &self,
        url: &Url,
        configured: Option<&HeaderValue>,
    ) -> Option<HeaderValue> {
        let mut cookies = String::new();
        for (name, value) in self.store.as_ref()?.get_request_values(url) {
            if cookies.len() + name.len() + value.len() > limits::MAX_COOKIE_HEADER_BYTES {
                break;
            }
            if !cookies.is_empty() {
                cookies.push_str("; ");
            }
            cookies.push_str(name);
            cookies.push('=');
            cookies.push_str(value);
        }
        if cookies.is_empty() {
            return None;
        }

        let mut bytes = configured
            .map(|configured| [configured.as_bytes(), b"; "].concat())
            .unwrap_or_default();
        bytes.extend_from_slice(cookies.as_bytes());
        let mut value = HeaderValue::from_bytes(&bytes).ok()?;
        value.set_sensitive(true);
        Some(value)
    }
}

fn is_allowed(cookie: &RawCookie<'_>, url: &Url) -> bool {
    let is_plaintext = url.scheme() != "https";
    if cookie.secure() == Some(true) && is_plaintext {
        return false;
    }
    let Some(domain) = cookie.domain() else { return true };
    let domain = domain.trim_start_matches('.');
    domain.contains('.') || url.host_str() == Some(domain)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn url(text: &str) -> Url {
        Url::parse(text).expect(text)
    }

    fn jar_with(origin_url: &str, cookies: &[&str]) -> CookieJar {
        let mut headers = HeaderMap::new();
        for cookie in cookies {
            headers.append(SET_COOKIE, HeaderValue::from_str(cookie).expect("a value"));
        }
        let mut jar = CookieJar::default();
        jar.store_cookies(&url(origin_url), &headers);
        jar
    }

    fn cookie_header(jar: &CookieJar, request_url: &str) -> String {
        let value = jar.header(&url(request_url), None);
        value.map_or_else(String::new, |value| value.to_str().expect("text").to_owned())
    }

    #[test]
    fn cookie_is_sent_only_where_its_attributes_allow() {
        for (origin_url, cookie, request_url, is_sent) in [
            ("https://a.example.com/", "s=1", "https://a.example.com/x", true),
            ("https://a.example.com/", "s=1", "https://b.example.com/", false),
            ("https://a.example.com/", "s=1", "https://x.a.example.com/", false),
            ("https://a.example.com/", "s=1; Domain=example.com", "https://b.example.com/", true),
            ("https://a.example.com/", "s=1; Domain=.example.com", "https://b.example.com/", true),
            ("https://a.example.com/", "s=1; Domain=other.com", "https://other.com/", false),
            ("https://a.example.com/", "s=1; Domain=com", "https://other.com/", false),
            ("https://a.example.com/", "s=1; Secure", "https://a.example.com/", true),
            ("https://a.example.com/", "s=1; Secure", "http://a.example.com/", false),
            ("http://a.example.com/", "s=1; Secure", "https://a.example.com/", false),
            ("http://a.example.com/", "s=1", "http://a.example.com:81/", true),
            ("http://a.example.com/", "s=1; Path=/in", "http://a.example.com/in/x", true),
            ("http://a.example.com/", "s=1; Path=/in", "http://a.example.com/out", false),
            ("http://a.example.com/", "s=1; Max-Age=0", "http://a.example.com/", false),
            (
                "http://a.example.com/",
                "s=1; HttpOnly; SameSite=Strict",
                "http://a.example.com/",
                true,
            ),
            ("http://a.example.com/", "=1", "http://a.example.com/", false),
        ] {
            let header = cookie_header(&jar_with(origin_url, &[cookie]), request_url);
            assert_eq!(
                header,
                if is_sent { "s=1" } else { "" },
                "{origin_url} {cookie} {request_url}"
            );
        }
    }

    #[test]
    fn later_cookie_replaces_earlier_cookie() {
        let jar = jar_with("http://a.test/", &["s=1", "t=2", "s=3"]);
        let mut cookies: Vec<String> =
            cookie_header(&jar, "http://a.test/").split("; ").map(str::to_owned).collect();
        cookies.sort();
        assert_eq!(cookies, ["s=3", "t=2"]);

        let configured = HeaderValue::from_static("mine=0");
        let combined_header =
            jar.header(&url("http://a.test/"), Some(&configured)).expect("cookies");
        assert!(
            combined_header.to_str().expect("text").starts_with("mine=0; "),
            "{combined_header:?}"
        );
    }

    #[test]
    fn jar_limits_cookie_count_and_size() {
        let cookies: Vec<String> =
            (0..limits::MAX_COOKIES * 3).map(|n| format!("c{n}={n}")).collect();
        let cookies: Vec<&str> = cookies.iter().map(String::as_str).collect();
        let header = cookie_header(&jar_with("http://a.test/", &cookies), "http://a.test/");
        assert_eq!(header.split("; ").count(), limits::MAX_COOKIES);

        let oversized_cookie = format!("c={}", "x".repeat(limits::MAX_COOKIE_BYTES));
        assert_eq!(
            cookie_header(&jar_with("http://a.test/", &[&oversized_cookie]), "http://a.test/"),
            ""
        );

        let large_cookies: Vec<String> = (0..limits::MAX_COOKIES)
            .map(|n| format!("c{n}={}", "x".repeat(limits::MAX_COOKIE_BYTES - 10)))
            .collect();
        let large_cookies: Vec<&str> = large_cookies.iter().map(String::as_str).collect();
        let header = cookie_header(&jar_with("http://a.test/", &large_cookies), "http://a.test/");
        assert!(header.len() <= limits::MAX_COOKIE_HEADER_BYTES + 256, "{}", header.len());
    }
}

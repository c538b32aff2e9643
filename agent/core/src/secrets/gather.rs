//! Collects potential secrets from a monitor's configuration.
//!
//! Values that can't be secret, such as the `Accept` header, are skipped so that messages stay
//! readable. When in doubt, a value is treated as a secret.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_protocol::monitor::{Auth, MonitorSpec, Step};
use hyperverge_protocol::placeholders::expand_template;
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::redaction::is_non_sensitive_header;
use url::Url;

/// Lowercase substrings that mark a field name as sensitive.
const TELLING: [&str; 16] = [
    "auth",
    "code",
    "cookie",
    "credential",
    "hash",
    "jwt",
    "key",
    "login",
    "otp",
    "pass",
    "pin",
    "pw",
    "secret",
    "session",
    "sig",
    "token",
];
/// Minimum length for a URL path segment to be treated as a key, as in webhook URLs.
const PATH_KEY_BYTES: usize = 16;
/// Received values up to this size are also split into tokens. Longer values may be entire
/// documents.
const COMPOSED_BYTES: usize = 256;

/// Characters that separate name-value pairs on one line.
const PAIRS: &[char] = &[' ', ',', ';', '&', '?'];

/// Returns every value in `spec` that could be a secret, regardless of length.
pub(super) fn gather(spec: &MonitorSpec) -> Vec<Vec<u8>> {
    let mut found = Found(Vec::new());
    found.url(&spec.target);
    if let Some(proxy) = &spec.http.proxy {
        found.url(proxy);
    }
    spec.credentials().for_each(|auth| found.credentials(auth));
    for (name, value) in
        spec.http.headers.iter().chain(&spec.websocket.headers).chain(&spec.grpc.metadata)
    {
        found.header(name, value);
    }
    if let Some(body) = &spec.http.body {
        found.body(body);
    }
    if let Some(graphql) = &spec.http.graphql {
        found.body(&serde_json::json!(graphql.variables).to_string());
    }

    for step in &spec.tcp.steps {
        match step {
            Step::Send(text) => {
                // Try JSON first, because a key and its value may be on different lines. Other text
                // is only scanned line by line.
                let _no_json = found.documents(text);
                text.lines().for_each(|line| found.line(line));
            }
            Step::SendHex(digits) => found.0.extend(hex::decode(digits).ok()),
            _ => {}
        }
    }

    for step in &spec.flow.steps {
        found.step(&spec.target, step);
    }
    for text in [&spec.websocket.send, &spec.udp.send].into_iter().flatten() {
        found.body(text);
    }
    found.0.extend(spec.udp.send_hex.iter().filter_map(|digits| hex::decode(digits).ok()));

    if let Some(password) = &spec.login.password {
        found.text(password);
        // Add the base64 encodings used by SMTP and IMAP authentication.
        let user = spec.login.username.as_deref().unwrap_or_default();
        found.text(&STANDARD.encode(format!("\0{user}\0{password}")));
        found.text(&STANDARD.encode(password));
    }
    if let Some(server) = &spec.dns.server {
        found.url(server);
    }
    if let Some(key) = &spec.tls.key {
        key.lines().filter(|line| !line.starts_with("-----")).for_each(|line| found.text(line));
    }
    found.0
}

/// Returns the secrets received from a target, plus the tokens within short values such as
/// `Bearer …`.
pub(super) fn received(values: &[String]) -> Vec<Vec<u8>> {
    let mut found = Found(Vec::new());
    for value in values {
        found.text(value);
        if value.len() <= COMPOSED_BYTES {
            found.parts(value);
        }
    }
    found.0
}

/// Accumulates potential secrets.
pub(super) struct Found(pub(super) Vec<Vec<u8>>);

impl Found {
    pub(super) fn text(&mut self, text: &str) {
        self.0.push(text.as_bytes().to_vec());
    }

    fn credentials(&mut self, auth: &Auth) {
        match auth {
            Auth::Basic(login) | Auth::Digest(login) => {
                self.basic(&login.username, &login.password)
            }
            Auth::Bearer(token) => self.text(token),
            Auth::Oauth2(client) => {
                self.url(&client.token_url);
                self.text(&client.client_secret);
            }
            Auth::AwsSigv4(keys) => {
                self.text(&keys.secret_access_key);
                keys.session_token.iter().for_each(|token| self.text(token));
            }
        }
    }

    /// Adds Basic auth credentials. The username is included because some services use it for the
    /// API key, with an empty password.
    fn basic(&mut self, user: &str, password: &str) {
        self.text(user);
        self.text(password);
        self.text(&STANDARD.encode(format!("{user}:{password}")));
    }

    /// Adds a URL's credentials, query values and any path segments that look like keys.
    fn url(&mut self, text: &str) {
        let Ok(url) = Url::parse(text) else { return };
        if !url.username().is_empty() {
            self.text(url.username());
            self.text(&decoded(url.username()));
        }
        if let Some(password) = url.password() {
            self.text(password);
            self.basic(&decoded(url.username()), &decoded(password));
        }

        for pair in url.query().unwrap_or_default().split('&') {
            self.text(pair.split_once('=').map_or(pair, |(_, value)| value));
        }
        for (_, value) in url.query_pairs() {
            self.text(&value);
        }
        let parts = url.path().split('/').filter(|part| part.len() >= PATH_KEY_BYTES);
        parts.for_each(|part| {
            self.text(part);
            self.text(&decoded(part));
        });
    }

    /// Adds a flow step's URL, headers and body. Placeholders are stripped, because only the
    /// literal text can be a secret.
    fn step(&mut self, target: &str, step: &FlowStep) {
        let split = |text: &str, mark: &str| expand_template(text, |_| mark.to_owned());
        self.url(&split(&step.address(target), "&"));
        for (name, value) in &step.headers {
            self.header(name, split(value, " ").trim());
        }
        if let Some(body) = &step.body {
            self.body(&split(body, " "));
        }
    }

    fn header(&mut self, name: &str, value: &str) {
        if is_non_sensitive_header(name) {
            return;
        }
        self.text(value);
        // A server may echo just part of a value such as `ApiKey id:secret` or `t=1,v1=signature`.
        self.parts(value);
        value.split(PAIRS).for_each(|pair| self.setting(pair));

        let name = name.to_ascii_lowercase();
        if name == "cookie" {
            for cookie in value.split(';') {
                self.text(cookie.split_once('=').map_or(cookie, |(_, value)| value).trim());
            }
        } else if let Some((scheme, rest)) = value.split_once(' ') {
            // Handle authentication schemes such as `Bearer …`, `Basic …` and `Token …`.
            self.text(rest.trim());
            let pair = STANDARD.decode(rest.trim()).ok().and_then(|b| String::from_utf8(b).ok());
            if let Some((user, password)) = pair.as_deref().and_then(|pair| pair.split_once(':'))
                && scheme.eq_ignore_ascii_case("basic")
            {
                self.basic(user, password);
            }
        }
    }

    /// Adds a line from a TCP `send` step and its tokens, if it is a single word or contains a
    /// sensitive keyword.
    fn line(&mut self, line: &str) {
        // The line may be a header in a hand-written HTTP request.
        if let Some((name, value)) = line.split_once(':')
            && !name.contains(char::is_whitespace)
            && tells(name)
        {
            self.header(name, value.trim());
        }

        let words: Vec<&str> = line.split_whitespace().collect();
        if words.len() == 1 || tells(line) {
            words.iter().skip(1).for_each(|word| self.text(word));
            self.text(line.trim());
            self.parts(line);
            line.split(PAIRS).for_each(|pair| self.setting(pair));
        }
    }
}

fn decoded(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Returns `true` if `name` suggests that its value is a secret.
pub(super) fn tells(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    TELLING.iter().any(|word| name.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn gathered(spec: serde_json::Value) -> Vec<String> {
        let mut base = json!({"name": "a", "target": "https://example.com"});
        for (key, value) in spec.as_object().expect("an object") {
            base[key] = value.clone();
        }
        let spec: MonitorSpec = serde_json::from_value(base).expect("a specification");
        let found = gather(&spec);
        found.iter().map(|secret| String::from_utf8_lossy(secret).into_owned()).collect()
    }

    #[test]
    fn every_place_that_may_hold_a_secret() {
        for (spec, secret) in [
            (json!({"target": "https://example.com/a?key=s3cret%21"}), "s3cret!"),
            (json!({"target": "https://example.com/a?key=s3cret%21"}), "s3cret%21"),
            (json!({"target": "https://example.com/?justakey"}), "justakey"),
            (
                json!({"target": "https://example.com/hook/T0123456789abcdef/x"}),
                "T0123456789abcdef",
            ),
            (
                json!({"target": "https://example.com/hook/T012345%2F89abcdef/x"}),
                "T012345/89abcdef",
            ),
            (json!({"http": {"auth": {"bearer": "tok.en"}}}), "tok.en"),
            (json!({"http": {"auth": {"basic": {"username": "sk_1", "password": ""}}}}), "sk_1"),
            (json!({"http": {"headers": {"authorization": "Basic c2tfMTo="}}}), "sk_1"),
            (json!({"http": {"body": "p%2Fw&token=t0k"}}), "t0k"),
            (json!({"tcp": {"steps": [{"send": "Cookie: a=b; sid=abcdef\r\n"}]}}), "abcdef"),
            (json!({"http": {"auth": {"basic": {"username": "u", "password": "pw12"}}}}), "pw12"),
            (
                json!({"http": {"auth": {"basic": {"username": "u", "password": "pw12"}}}}),
                "dTpwdzEy",
            ),
            (json!({"http": {"headers": {"X-Api-Key": "k123"}}}), "k123"),
            (json!({"http": {"headers": {"authorization": "Bearer abcd"}}}), "abcd"),
            (json!({"http": {"headers": {"authorization": "Basic dTpwdzEy"}}}), "pw12"),
            (json!({"http": {"headers": {"cookie": "a=b; sid=abcdef"}}}), "abcdef"),
            (json!({"http": {"proxy": "http://u:p%40ss@proxy:1"}}), "p@ss"),
            (json!({"tcp": {"steps": [{"send": "AUTH PLAIN AHUAcHc=\r\n"}]}}), "AHUAcHc="),
            (json!({"tcp": {"steps": [{"send": "justasecret\r\n"}]}}), "justasecret"),
            (json!({"tcp": {"steps": [{"send_hex": "6869"}]}}), "hi"),
            (json!({"tcp": {"steps": [{"send": "auth admin:hunter2\r\n"}]}}), "hunter2"),
            (json!({"tcp": {"steps": [{"send": "connect user=a;pwd=hunt\r\n"}]}}), "hunt"),
            (json!({"tcp": {"steps": [{"send": "GET /?key=hunter2 HTTP/1.0\r\n"}]}}), "hunter2"),
            (
                json!({"tcp": {"steps": [{"send": "{\"a\": {\"password\":\n\"hunt\"}}\r\n"}]}}),
                "hunt",
            ),
            (json!({"tcp": {"steps": [{"send": "{\"m\":1,\"pwd\":\"hunter2\"}\n"}]}}), "hunter2"),
            (json!({"http": {"headers": {"authorization": "ApiKey id:hunter2"}}}), "hunter2"),
            (
                json!({"http": {"headers": {
                    "authorization": "Digest username=\"u\", response=\"hunter2\""
                }}}),
                "hunter2",
            ),
            (json!({"http": {"headers": {"cookie": "sid=\"hunter2\"; b=1"}}}), "hunter2"),
            (json!({"http": {"headers": {"x-auth": "user=a;key=hunt"}}}), "hunt"),
            (json!({"http": {"headers": {"x-signature": "t=123,v1=hunter2"}}}), "hunter2"),
            (json!({"tls": {"key": "-----BEGIN KEY-----\nMIIabc\n-----END KEY-----"}}), "MIIabc"),
        ] {
            let found = gathered(spec.clone());
            assert!(found.iter().any(|other| other == secret), "{spec}: {secret} in {found:?}");
        }
    }

    #[test]
    fn what_is_no_secret_stays_readable() {
        for (spec, open) in [
            (json!({"http": {"headers": {"Accept": "text/html"}}}), "text/html"),
            (
                json!({"tcp": {"steps": [{"send": "EHLO probe.example.com\r\n"}]}}),
                "probe.example.com",
            ),
            (json!({"target": "https://example.com/v1/checkout"}), "checkout"),
        ] {
            let found = gathered(spec.clone());
            assert!(!found.iter().any(|other| other == open), "{spec}: {found:?}");
        }
    }
}

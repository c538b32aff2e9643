//! Collects potential secrets from a monitor's configuration.
//!
//! Values that can't be secret, such as the `Accept` header, are skipped so that messages stay
//! readable. When in doubt, a value is treated as a secret.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_protocol::monitor::{Auth, MonitorSpec, Step};
use hyperverge_protocol::placeholders::expand_template;
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::redaction::fields::keys::{MIN_KEY_BYTES, is_path_key};
use hyperverge_protocol::redaction::fields::names::may_be_secret;
use hyperverge_protocol::redaction::fields::request;
use hyperverge_protocol::redaction::is_non_sensitive_header;
use url::Url;

/// Received values up to this size are also split into tokens. Longer values may be entire
/// documents.
const MAX_TOKENISED_BYTES: usize = 256;

/// Characters that separate name-value pairs on one line.
const PAIR_SEPARATORS: &[char] = &[' ', ',', ';', '&', '?'];

/// Returns every value in `spec` that could be a secret, regardless of length.
pub(super) fn from_spec(spec: &MonitorSpec) -> Vec<Vec<u8>> {
    let mut collector = SecretCollector(Vec::new());
    collector.add_url(&spec.target);
    if let Some(proxy) = &spec.http.proxy {
        collector.add_url(proxy);
    }
    spec.credentials().for_each(|auth| collector.add_credentials(auth));
    for (name, value) in
        spec.http.headers.iter().chain(&spec.websocket.headers).chain(&spec.grpc.metadata)
    {
        collector.add_header(name, value);
    }
    if let Some(body) = &spec.http.body {
        collector.add_body(body);
    }
    if let Some(graphql) = &spec.http.graphql {
        collector.add_body(&serde_json::json!(graphql.variables).to_string());
    }

    for step in &spec.tcp.steps {
        match step {
            Step::Send(text) => {
                // Try JSON first, because a key and its value may be on different lines. Other text
                // is only scanned line by line.
                let _parse_result = collector.add_json_documents(text);
                text.lines().for_each(|line| collector.add_line(line));
                collector.add_encrypted_values(text);
            }
            Step::SendHex(digits) => collector.0.extend(hex::decode(digits).ok()),
            _ => {}
        }
    }

    for step in &spec.flow.steps {
        collector.add_flow_step(&spec.target, step);
    }
    for text in [&spec.websocket.send, &spec.udp.send].into_iter().flatten() {
        collector.add_body(text);
    }
    collector.0.extend(spec.udp.send_hex.iter().filter_map(|digits| hex::decode(digits).ok()));

    if let Some(password) = &spec.login.password {
        collector.add(password);
        // Add the base64 encodings used by SMTP and IMAP authentication.
        let user = spec.login.username.as_deref().unwrap_or_default();
        collector.add(&STANDARD.encode(format!("\0{user}\0{password}")));
        collector.add(&STANDARD.encode(password));
    }
    if let Some(server) = &spec.dns.server {
        collector.add_url(server);
    }
    if let Some(key) = &spec.tls.key {
        key.lines().filter(|line| !line.starts_with("-----")).for_each(|line| collector.add(line));
    }
    collector.0
}

/// Returns the secrets received from a target, plus the tokens within short values such as
/// `Bearer …`.
pub(super) fn from_received_values(values: &[String]) -> Vec<Vec<u8>> {
    let mut collector = SecretCollector(Vec::new());
    for value in values {
        collector.add(value);
        if value.len() <= MAX_TOKENISED_BYTES {
            collector.add_tokens(value);
        }
    }
    collector.0
}

/// Accumulates potential secrets.
pub(super) struct SecretCollector(pub(super) Vec<Vec<u8>>);

impl SecretCollector {
    pub(super) fn add(&mut self, text: &str) {
        self.0.push(text.as_bytes().to_vec());
    }

    /// Adds the values that the control plane treats as secret, for text that is otherwise left
    /// readable.
    fn add_encrypted_values(&mut self, text: &str) {
        for span in request::spans(text) {
            self.add(text[span.range].trim_matches(['"', '\'']));
        }
    }

    fn add_credentials(&mut self, auth: &Auth) {
        match auth {
            Auth::Basic(login) | Auth::Digest(login) => {
                self.add_basic_auth(&login.username, &login.password)
            }
            Auth::Bearer(token) => self.add(token),
            Auth::Oauth2(client) => {
                self.add_url(&client.token_url);
                self.add(&client.client_secret);
            }
            Auth::AwsSigv4(keys) => {
                self.add(&keys.secret_access_key);
                keys.session_token.iter().for_each(|token| self.add(token));
            }
        }
    }

    /// Adds Basic auth credentials. The username is included because some services use it for the
    /// API key, with an empty password.
    fn add_basic_auth(&mut self, user: &str, password: &str) {
        self.add(user);
        self.add(password);
        self.add(&STANDARD.encode(format!("{user}:{password}")));
    }

    /// Adds a URL's credentials, query values and any path segments that are long enough to be keys.
    fn add_url(&mut self, text: &str) {
        let Ok(url) = Url::parse(text) else { return };
        if !url.username().is_empty() {
            self.add(url.username());
            self.add(&percent_decode(url.username()));
        }
        if let Some(password) = url.password() {
            self.add(password);
            self.add_basic_auth(&percent_decode(url.username()), &percent_decode(password));
        }

        for pair in url.query().unwrap_or_default().split('&') {
            self.add(pair.split_once('=').map_or(pair, |(_, value)| value));
        }
        for (_, value) in url.query_pairs() {
            self.add(&value);
        }
        let mut parent = "";
        for segment in url.path().split('/') {
            if segment.len() >= MIN_KEY_BYTES || is_path_key(parent, segment) {
                self.add(segment);
                self.add(&percent_decode(segment));
            }
            parent = segment;
        }
    }

    /// Adds a flow step's URL, headers and body. Placeholders are stripped, because only the
    /// literal text can be a secret.
    fn add_flow_step(&mut self, target: &str, step: &FlowStep) {
        let strip_placeholders =
            |text: &str, separator: &str| expand_template(text, |_| separator.to_owned());
        self.add_url(&strip_placeholders(&step.address(target), "&"));
        for (name, value) in &step.headers {
            self.add_header(name, strip_placeholders(value, " ").trim());
        }
        if let Some(body) = &step.body {
            self.add_body(&strip_placeholders(body, " "));
        }
    }

    fn add_header(&mut self, name: &str, value: &str) {
        if is_non_sensitive_header(name) {
            self.add_encrypted_values(value);
            return;
        }
        self.add(value);
        // A server may echo just part of a value such as `ApiKey id:secret` or `t=1,v1=signature`.
        self.add_tokens(value);
        value.split(PAIR_SEPARATORS).for_each(|pair| self.add_key_value(pair));

        let name = name.to_ascii_lowercase();
        if name == "cookie" {
            for cookie in value.split(';') {
                self.add(cookie.split_once('=').map_or(cookie, |(_, value)| value).trim());
            }
        } else if let Some((scheme, rest)) = value.split_once(' ') {
            // Handle authentication schemes such as `Bearer …`, `Basic …` and `Token …`.
            self.add(rest.trim());
            let pair = STANDARD.decode(rest.trim()).ok().and_then(|b| String::from_utf8(b).ok());
            if let Some((user, password)) = pair.as_deref().and_then(|pair| pair.split_once(':'))
                && scheme.eq_ignore_ascii_case("basic")
            {
                self.add_basic_auth(user, password);
            }
        }
    }

    /// Adds a line from a TCP `send` step and its tokens, if it is a single word or contains a
    /// sensitive keyword.
    fn add_line(&mut self, line: &str) {
        // The line may be a header in a hand-written HTTP request.
        if let Some((name, value)) = line.split_once(':')
            && !name.contains(char::is_whitespace)
            && may_be_secret(name)
        {
            self.add_header(name, value.trim());
        }

        let words: Vec<&str> = line.split_whitespace().collect();
        if words.len() == 1 || may_be_secret(line) {
            words.iter().skip(1).for_each(|word| self.add(word));
            self.add(line.trim());
            self.add_tokens(line);
            line.split(PAIR_SEPARATORS).for_each(|pair| self.add_key_value(pair));
        }
    }
}

fn percent_decode(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn secrets_in(spec: serde_json::Value) -> Vec<String> {
        let mut base = json!({"name": "a", "target": "https://example.com"});
        for (key, value) in spec.as_object().expect("an object") {
            base[key] = value.clone();
        }
        let spec: MonitorSpec = serde_json::from_value(base).expect("a specification");
        let found_secrets = from_spec(&spec);
        found_secrets.iter().map(|secret| String::from_utf8_lossy(secret).into_owned()).collect()
    }

    #[test]
    fn secrets_are_found_in_all_spec_fields() {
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
            (json!({"http": {"body": "cvv=1234"}}), "1234"),
            (json!({"http": {"headers": {"referer": "https://a.test/?token=t0ken"}}}), "t0ken"),
            (json!({"tcp": {"steps": [{"send": "USE k4Jq81LmZx7Pw2Rt\r\n"}]}}), "k4Jq81LmZx7Pw2Rt"),
            (json!({"tls": {"key": "-----BEGIN KEY-----\nMIIabc\n-----END KEY-----"}}), "MIIabc"),
        ] {
            let found_secrets = secrets_in(spec.clone());
            assert!(
                found_secrets.iter().any(|candidate| candidate == secret),
                "{spec}: {secret} in {found_secrets:?}"
            );
        }
    }

    #[test]
    fn non_sensitive_values_are_not_collected() {
        for (spec, non_secret) in [
            (json!({"http": {"headers": {"Accept": "text/html"}}}), "text/html"),
            (
                json!({"tcp": {"steps": [{"send": "EHLO probe.example.com\r\n"}]}}),
                "probe.example.com",
            ),
            (json!({"target": "https://example.com/v1/checkout"}), "checkout"),
        ] {
            let found_secrets = secrets_in(spec.clone());
            assert!(
                !found_secrets.iter().any(|candidate| candidate == non_secret),
                "{spec}: {found_secrets:?}"
            );
        }
    }
}

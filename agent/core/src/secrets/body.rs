//! Finds potential secrets in a request body of any format.
//!
//! A server may echo individual request values, and no list of formats or password field names
//! could be complete. Every JSON string, form value and delimited token is therefore treated as a
//! secret if it is long enough. Values with a sensitive name, such as `password`, are included at
//! any length. A new format only needs special handling if servers would echo its values in a
//! different encoding.

use super::gather::SecretCollector;
use hyperverge_protocol::redaction::fields::names::may_be_secret;

/// Minimum length of a value that is treated as a secret even though its field name doesn't look
/// sensitive. Redacting shorter words, such as `user` or `true`, would make responses unreadable.
const MIN_UNNAMED_SECRET_BYTES: usize = 6;
/// Characters that delimit values in most formats, in addition to whitespace and [`QUOTES`].
const DELIMITERS: &[char] = &[':', '=', '<', '>', '&', ',', ';', '(', ')', '{', '}', '[', ']'];
const QUOTES: &[char] = &['"', '\'', '`'];
/// JSON keys that sign-in errors tend to mention. Any other key could be a secret.
const SIGN_IN_KEYS: [&str; 2] = [r#""password":"#, r#""username":"#];

impl SecretCollector {
    /// Adds the whole body, its tokens, and any values with sensitive names.
    pub(super) fn add_body(&mut self, body: &str) {
        self.add(body);
        self.add_tokens(
            &SIGN_IN_KEYS.iter().fold(body.to_owned(), |text, key| text.replace(key, r#""":"#)),
        );
        if self.add_json_documents(body).is_err() {
            for (name, value) in url::form_urlencoded::parse(body.as_bytes()) {
                self.add_value(may_be_secret(&name), &value);
                // The value may embed another format, such as JSON.
                self.add_tokens(&value);
            }
            body.lines().for_each(|line| self.add_key_value(line));
            self.add_xml(body);
        }
    }

    /// Adds the values of one or more JSON documents.
    pub(super) fn add_json_documents(&mut self, body: &str) -> Result<(), serde_json::Error> {
        for document in serde_json::Deserializer::from_str(body).into_iter() {
            self.add_json(&document?, false);
        }
        Ok(())
    }

    fn add_json(&mut self, json: &serde_json::Value, is_sensitive: bool) {
        match json {
            serde_json::Value::String(text) => {
                self.add_value(is_sensitive, text);
                // The string may embed another format, such as GraphQL.
                self.add_tokens(text);
            }
            serde_json::Value::Number(number) if is_sensitive => self.add(&number.to_string()),
            serde_json::Value::Array(values) => {
                values.iter().for_each(|value| self.add_json(value, is_sensitive));
            }
            serde_json::Value::Object(fields) => {
                fields.iter().for_each(|(name, value)| {
                    self.add_json(value, is_sensitive || may_be_secret(name))
                });
            }
            _ => {}
        }
    }

    /// Adds the value of a `name: value` or `name=value` pair, as found in YAML and configuration
    /// files.
    pub(super) fn add_key_value(&mut self, line: &str) {
        if let Some((name, value)) = line.split_once([':', '=']) {
            let value = value.trim();
            self.add_value(may_be_secret(name), value);
            self.add_value(may_be_secret(name), value.trim_matches(QUOTES));
        }
    }

    /// Adds a value if it has a sensitive name or is long enough to be a secret.
    fn add_value(&mut self, is_sensitive: bool, value: &str) {
        if is_sensitive || value.len() >= MIN_UNNAMED_SECRET_BYTES {
            self.add(value);
        }
    }

    /// Splits `text` into quoted strings, whitespace-separated words and delimited tokens, and adds
    /// each.
    pub(super) fn add_tokens(&mut self, text: &str) {
        for quote in QUOTES {
            text.split(*quote).skip(1).step_by(2).for_each(|token| self.add_value(false, token));
        }
        for word in text.split(|c: char| c.is_whitespace() || QUOTES.contains(&c)) {
            self.add_value(false, word);
            for token in word.split(DELIMITERS) {
                self.add_value(false, token);
                // Also split on backslashes, which escape quotes in nested formats.
                token.split('\\').for_each(|token| self.add_value(false, token));
            }
        }
    }

    /// Adds XML text content and attribute values.
    fn add_xml(&mut self, body: &str) {
        let mut is_sensitive = false;
        for tag in body.split('<').skip(1) {
            if let Some(data) = tag.strip_prefix("![CDATA[") {
                self.add_value(is_sensitive, data.split("]]>").next().unwrap_or(data).trim());
                continue;
            }
            let (tag, text) = tag.split_once('>').unwrap_or((tag, ""));
            let name = tag.split(|c: char| c.is_whitespace() || c == '/').next().unwrap_or(tag);
            is_sensitive = may_be_secret(name);
            self.add_value(is_sensitive, text.trim());
            self.add_value(is_sensitive, &unescape_xml(text.trim()));
            // After splitting on quotes, the odd-numbered pieces are attribute values.
            let mut attribute_name = "";
            for (index, piece) in tag.split(['"', '\'']).enumerate() {
                if index % 2 == 1 {
                    self.add_value(may_be_secret(attribute_name), piece);
                    self.add_value(may_be_secret(attribute_name), &unescape_xml(piece));
                }
                let name = piece.trim_end().trim_end_matches('=');
                attribute_name = name.split_whitespace().last().unwrap_or("");
            }
        }
    }
}

/// Decodes the five predefined XML entities.
fn unescape_xml(text: &str) -> String {
    text.replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&quot;", "\"")
        .replace("&apos;", "'")
        .replace("&amp;", "&")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secrets_in(body: &str) -> Vec<String> {
        let mut collector = SecretCollector(Vec::new());
        collector.add_body(body);
        collector.0.iter().map(|secret| String::from_utf8_lossy(secret).into_owned()).collect()
    }

    #[test]
    fn secrets_are_found_in_any_body_format() {
        for (body, secret) in [
            (r#"{"pwd": "pw1", "otp": 123456}"#, "123456"),
            (r#"{"user": "u", "password": "pw"}"#, "pw"),
            (r#"{"tokens": [{"v": "deep"}]}"#, "deep"),
            (r#"{"password": "password"}"#, "password"),
            (r#"{"pw": "hunt"}"#, "hunt"),
            (r#"{"x": ["hunter 2"]}"#, "hunter 2"),
            (r#"{"x": "h\u00fcnter2"}"#, "h\u{fc}nter2"),
            (r#"{"x": 12345678}"#, "12345678"),
            (r#"{"query": "mutation { login(u: \"me\", p: \"hunter2\") { id } }"}"#, "hunter2"),
            (r#"{"inner": "{\"x\": \"hunter2\"}"}"#, "hunter2"),
            (r#"{"inner": "{\"in\": \"{\\\"x\\\": \\\"hunter2\\\"}\"}"}"#, "hunter2"),
            ("{\"a\": 1}\n{\"secret\": \"hunt\"}\n", "hunt"),
            ("{\"a\": 1}\n{\"p\": \"hunter 2\"}\n", "hunter 2"),
            (
                "--b\r\nContent-Disposition: form-data; name=\"p\"\r\n\r\nhunter2\r\n--b--",
                "hunter2",
            ),
            ("login:\n  pass: hunt\n", "hunt"),
            ("login:\n  pass: 'hun t'\n", "hun t"),
            ("login:\n  x: hunter 2\n", "hunter 2"),
            ("AUTH me hunter2\n", "hunter2"),
            ("x: a:b(c)d,e", "a:b(c)d,e"),
            ("x(`hunter 2`)", "hunter 2"),
            ("jwt=a.b.c&sig=abc", "a.b.c"),
            ("a=1&api_key=k%2F1", "k/1"),
            ("a=1&x=hunter+2", "hunter 2"),
            ("<a><Password x='1'>p&amp;w</Password></a>", "p&w"),
            ("<token> <![CDATA[t0k]]></token>", "t0k"),
            ("<login user=\"u\" apikey = 'k&lt;1'/>", "k<1"),
            ("<a><b>hunter2</b></a>", "hunter2"),
            ("<a><b>h&amp;nter2 3</b></a>", "h&nter2 3"),
            ("<a b='h&lt;nter2'/>", "h<nter2"),
            ("payload=%7B%22p%22%3A%22hunter2%22%7D", "hunter2"),
        ] {
            let found_secrets = secrets_in(body);
            assert!(
                found_secrets.iter().any(|candidate| candidate == secret),
                "{body}: {secret} in {found_secrets:?}"
            );
        }
    }

    #[test]
    fn short_non_sensitive_values_are_not_secrets() {
        for (body, non_secret) in [
            (r#"{"user": "carol", "active": true}"#, "carol"),
            (r#"{"user": "carol", "active": true}"#, "true"),
            (r#"{"user":"ann","password":"hunter2"}"#, "password"),
            ("user=carol&a=true", "carol"),
            ("user: carol\nlogin: now\n", "carol"),
            ("<user>carol</user>", "user"),
            ("select name from users", "name"),
        ] {
            let found_secrets = secrets_in(body);
            assert!(
                !found_secrets.iter().any(|candidate| candidate == non_secret),
                "{body}: {found_secrets:?}"
            );
        }
    }
}

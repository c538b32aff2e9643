//! Converts the `http` prober's response checks to CEL assertions.

use super::http::Http;
use crate::draft::Draft;
use serde::Deserialize;
use serde_json::json;

/// Maps the exporter's HTTP version names to the corresponding `response.version` values.
const VERSIONS: [(&str, &str); 4] =
    [("HTTP/1.0", "1.0"), ("HTTP/1.1", "1.1"), ("HTTP/2.0", "2"), ("HTTP/3.0", "3")];

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct HeaderMatch {
    header: String,
    regexp: String,
    allow_missing: bool,
}

pub(super) fn add_assertions(http: &Http, draft: &mut Draft) {
    let assert = &mut draft.spec.assert;
    for (not, patterns) in
        [("", &http.fail_if_body_not_matches_regexp), ("!", &http.fail_if_body_matches_regexp)]
    {
        assert
            .extend(patterns.iter().map(|it| format!("{not}response.body.matches({})", json!(it))));
    }
    for (not, test) in
        [("", &http.fail_if_body_json_not_matches_cel), ("!", &http.fail_if_body_json_matches_cel)]
    {
        // Use `all` on a single-element list to bind the JSON to `body`, the variable that the
        // exporter's expressions expect.
        assert.extend(
            test.iter().map(|it| format!("{not}[response.json()].all(body, {})", it.trim())),
        );
    }
    for (not, headers) in
        [("", &http.fail_if_header_not_matches), ("!", &http.fail_if_header_matches)]
    {
        assert.extend(headers.iter().map(|header| header.assertion(not)));
    }
    assert.extend(http.fail_if_ssl.then(|| "!has(tls.version)".to_owned()));
    assert.extend(http.fail_if_not_ssl.then(|| "has(tls.version)".to_owned()));

    let mut versions = Vec::new();
    for word in &http.valid_http_versions {
        match VERSIONS.iter().find(|version| version.0 == word) {
            Some((_, version)) => versions.push(*version),
            None if word == "HTTP/2" => {
                versions.push("2");
                draft.notes.push("that `HTTP/2` never matches: it is read as `HTTP/2.0`");
            }
            None => draft.pause(&format!("the version `{word}`, which no answer has")),
        }
    }
    if !versions.is_empty() {
        draft.spec.assert.push(format!("response.version in {}", json!(versions)));
    }
}

impl HeaderMatch {
    fn assertion(&self, not: &str) -> String {
        let (name, pattern) = (json!(self.header.to_lowercase()), json!(self.regexp));
        let test = format!("{not}response.headers[{name}].matches({pattern})");
        if self.allow_missing { format!("!({name} in response.headers) || {test}") } else { test }
    }
}

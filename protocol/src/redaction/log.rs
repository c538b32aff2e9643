//! Redacts the secrets in a job's log.

use super::fields::span::replace_spans;
use super::fields::{keys, request};
use super::row::redactor_for_sample;
use super::{MASK, redact_response};

/// Redacts `log` like a response. Scripts also print the requests that they send, so the keys in
/// URLs are redacted too.
pub fn redact_log(log: &str) -> String {
    let log = match redactor_for_sample(log.as_bytes()) {
        Some(redactor) => redact_response(&redactor.redact(log, &[log.len()])),
        None => redact_response(log),
    };

    let is_delimiter = |c: char| c.is_whitespace() || "\"'`<>(),".contains(c);
    let mut output = String::with_capacity(log.len());
    for part in log.split_inclusive(is_delimiter) {
        let word = part.trim_end_matches(is_delimiter);
        let spans =
            if word.contains('/') { request::url_spans(word, keys::is_key) } else { Vec::new() };
        output.push_str(&replace_spans(part, &spans, |_| MASK.to_owned()));
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_and_errors_stay_readable() {
        for template in [
            "+ export PGPASSWORD=@\npg_dump: connection refused",
            "[10:40:01] cannot connect to postgres://backup:@\u{1}db.test/shop",
            "> Authorization: @\n@ was rejected",
            "+ curl 'https://a.test/v3/@/status?id=@&q=1'",
            r#"{"level":"error","token":"@","msg":"upload failed"}"#,
            "FATAL: password authentication failed for user \"backup\"",
        ] {
            let fill = |value| template.replace('@', value).replace('\u{1}', "@");
            assert_eq!(redact_log(&fill("k4Jq81LmZx7Pw2Rt9Vy5")), fill(MASK));
            assert_eq!(redact_log(&fill(MASK)), fill(MASK));
        }
    }
}

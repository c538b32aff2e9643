//! Redacts the send/expect steps of TCP monitors, treating everything sent after a login starts as
//! secret.

use super::MARKER;
use super::placeholders::has_only_secret_references;
use super::span::{PathHash, Span, redact_spans};
use hyperverge_protocol::monitor::Step;
use hyperverge_protocol::redaction::fields::request;

/// Commands that start a login, and names of fields that contain credentials.
const LOGIN_KEYWORDS: [&str; 19] = [
    "auth",
    "authenticate",
    "authorization",
    "bind",
    "cookie",
    "identify",
    "login",
    "logon",
    "pass",
    "passwd",
    "password",
    "pw",
    "pwd",
    "secret",
    "token",
    "user",
    "username",
    "xauth",
    "x-auth-token",
];
/// Substrings of login prompts. The first letter is omitted so that patterns such as `[Ll]ogin`
/// also match.
const LOGIN_PROMPT_FRAGMENTS: [&str; 8] =
    ["ogin", "ogon", "assw", "asscode", "user", "uthentic", "ennwort", "pin:"];
/// Minimum length at which printable text within binary data is treated as a possible password.
const MIN_EMBEDDED_TEXT_LEN: usize = 4;

/// Returns a copy of `steps` with secrets redacted.
pub(super) fn redact(steps: &[Step]) -> Vec<Step> {
    let mut login_started = false;
    steps.iter().map(|step| redact_step(step, &mut login_started)).collect()
}

/// Restores the secrets from `stored_steps`, but only if `steps` sends the same data in the same
/// order.
///
/// This prevents an edit from sending a secret in another context, such as the body of an email.
pub(super) fn restore(steps: &mut [Step], stored_steps: &[Step]) {
    let redacted_steps = redact(stored_steps);
    if !outgoing_steps(steps).eq(outgoing_steps(&redacted_steps)) {
        return;
    }

    let mut originals = outgoing_steps(stored_steps).cloned();
    for step in steps.iter_mut().filter(|step| is_outgoing(step)) {
        if let Some(original) = originals.next() {
            *step = original;
        }
    }
}

fn outgoing_steps(steps: &[Step]) -> impl Iterator<Item = &Step> {
    steps.iter().filter(|step| is_outgoing(step))
}

fn is_outgoing(step: &Step) -> bool {
    matches!(step, Step::Send(_) | Step::SendHex(_) | Step::Starttls)
}

fn redact_step(step: &Step, login_started: &mut bool) -> Step {
    match step {
        Step::Send(text) => {
            let mut spans = secret_spans(text, login_started);
            spans.retain(|span| !has_only_secret_references(&text[span.range.clone()]));
            Step::Send(redact_spans(text, &spans))
        }
        Step::SendHex(digits) if hex_contains_secret(digits, login_started) => {
            Step::SendHex(MARKER.to_owned())
        }
        Step::Expect(text) | Step::ExpectRegex(text) => {
            *login_started |= is_login_prompt(text);
            step.clone()
        }
        Step::ExpectHex(digits) => {
            *login_started |= is_login_prompt(&decode_hex(digits));
            step.clone()
        }
        Step::SendHex(_) | Step::Starttls => step.clone(),
    }
}

fn is_login_prompt(text: &str) -> bool {
    let text = text.to_lowercase();
    LOGIN_PROMPT_FRAGMENTS.iter().any(|fragment| text.contains(fragment))
}

/// Returns the spans of the secrets in outgoing text.
fn secret_spans(text: &str, login_started: &mut bool) -> Vec<Span> {
    let start = if *login_started { Some(0) } else { credentials_offset(text) };
    *login_started |= start.is_some();

    let end = text.trim_end().len();
    let mut spans = request::document_spans(text);
    if let Some(start) = start.filter(|start| *start < end) {
        spans.retain(|span| span.range.end <= start);
        spans.push(Span::new(start..end, PathHash::ROOT));
    }
    spans
}

/// Returns the offset of the text that follows the first login keyword.
fn credentials_offset(text: &str) -> Option<usize> {
    let mut offset = 0;
    for word in text.split_inclusive(|c: char| c.is_whitespace() || ":=\"".contains(c)) {
        offset += word.len();
        let word = word.trim_matches(|c: char| c.is_whitespace() || ":=\"".contains(c));
        if LOGIN_KEYWORDS.contains(&word.to_ascii_lowercase().as_str()) {
            let rest = &text[offset..];
            return Some(text.len() - rest.trim_start().len());
        }
    }
    None
}

/// Returns `true` if hex-encoded data may contain a secret. Text embedded in binary data counts,
/// because LDAP, PostgreSQL and MQTT send passwords that way.
fn hex_contains_secret(digits: &str, login_started: &mut bool) -> bool {
    let text = decode_hex(digits);
    let is_binary =
        text.contains(|c: char| !c.is_ascii() || c.is_control() && !"\r\n\t".contains(c));
    let mut printable_runs = text.split(|c: char| !c.is_ascii_graphic());
    let has_embedded_text =
        is_binary && printable_runs.any(|run| run.len() >= MIN_EMBEDDED_TEXT_LEN);
    *login_started |= has_embedded_text;
    has_embedded_text || !secret_spans(&text, login_started).is_empty()
}

fn decode_hex(digits: &str) -> String {
    let bytes = (0..digits.len() / 2)
        .filter_map(|index| u8::from_str_radix(digits.get(2 * index..2 * index + 2)?, 16).ok());
    bytes.map(char::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn parse_steps(json: Value) -> Vec<Step> {
        serde_json::from_value(json).expect("steps")
    }

    #[test]
    fn data_sent_after_login_prompt_is_redacted() {
        for (input, expected_steps) in [
            (
                json!([{"expect": "220"}, {"send": "EHLO probe.test\r\n"}, {"send": "AUTH PLAIN AHU=\r\n"}, {"send": "QUIT\r\n"}]),
                json!([{"expect": "220"}, {"send": "EHLO probe.test\r\n"}, {"send": "AUTH #\r\n"}, {"send": "#\r\n"}]),
            ),
            (
                json!([{"expect_regex": "[Ll]ogin"}, {"send": "me\r\n"}, {"expect": "word:"}, {"send": "a\r\n"}]),
                json!([{"expect_regex": "[Ll]ogin"}, {"send": "#\r\n"}, {"expect": "word:"}, {"send": "#\r\n"}]),
            ),
            (
                json!([{"expect": "assword:"}, {"send": "a"}]),
                json!([{"expect": "assword:"}, {"send": "#"}]),
            ),
            (json!([{"send": "a1 LOGIN me \"a b\"\r\n"}]), json!([{"send": "a1 LOGIN #\r\n"}])),
            (json!([{"send": "PASS a"}]), json!([{"send": "PASS #"}])),
            (json!([{"send_hex": "5041535320610d0a"}]), json!([{"send_hex": "#"}])),
            (json!([{"send_hex": "70000000096162636400"}]), json!([{"send_hex": "#"}])),
            (json!([{"send_hex": "50494e470d0a"}]), json!([{"send_hex": "50494e470d0a"}])),
            (
                json!([{"send": "PING\r\n"}, {"expect": "PONG"}]),
                json!([{"send": "PING\r\n"}, {"expect": "PONG"}]),
            ),
            (json!([{"send": "GET key\r\n"}]), json!([{"send": "GET key\r\n"}])),
            (
                json!([{"send": "GET /login?token=a&b HTTP/1.0\r\nUser-Agent: x\r\n\r\n"}]),
                json!([{"send": "GET /login?token=#&b HTTP/1.0\r\nUser-Agent: x\r\n\r\n"}]),
            ),
            (
                json!([{"send": "GET / HTTP/1.0\r\nAuthorization: Basic a\r\n\r\n"}]),
                json!([{"send": "GET / HTTP/1.0\r\nAuthorization: #\r\n\r\n"}]),
            ),
        ] {
            let text = serde_json::to_string(&redact(&parse_steps(input))).expect("JSON");
            let expected = serde_json::to_string(&parse_steps(expected_steps)).expect("JSON");
            assert_eq!(text.replace("__redacted__", "#"), expected);
        }
    }

    #[test]
    fn tcp_secrets_are_not_restored_if_sent_data_changes() {
        let stored_steps =
            parse_steps(json!([{"expect": "login:"}, {"send": "me\r\n"}, {"send": "a\r\n"}]));
        let mut edited = redact(&stored_steps);
        edited.push(Step::Expect("welcome".into()));
        restore(&mut edited, &stored_steps);
        assert_eq!(edited[..3], stored_steps[..]);

        for extra_step in [Step::Send("QUIT\r\n".into()), Step::Starttls] {
            let mut edited = redact(&stored_steps);
            edited.insert(0, extra_step);
            let steps_before_restore = edited.clone();
            restore(&mut edited, &stored_steps);
            assert_eq!(edited, steps_before_restore);
        }
    }
}

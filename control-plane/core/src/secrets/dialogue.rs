//! Redacts TCP dialogues, treating everything sent after a login starts as secret.

use super::placeholders::only_names_secrets;
use super::span::{PathHash, Span, redact_spans};
use super::{MARKER, json, text};
use hyperverge_protocol::monitor::Step;

/// Commands that start a login, and names of fields that contain credentials.
const COMMANDS: [&str; 19] = [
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
const QUESTIONS: [&str; 8] =
    ["ogin", "ogon", "assw", "asscode", "user", "uthentic", "ennwort", "pin:"];
/// Minimum length at which printable text within binary data is treated as a possible password.
const BINARY_TEXT: usize = 4;

/// Returns a copy of `steps` with secrets redacted.
pub(super) fn redact(steps: &[Step]) -> Vec<Step> {
    let mut is_login = false;
    steps.iter().map(|step| hide(step, &mut is_login)).collect()
}

/// Restores the secrets from `stored`, but only if `steps` sends the same data in the same order.
///
/// This prevents an edit from sending a secret in another context, such as the body of an email.
pub(super) fn restore(steps: &mut [Step], stored: &[Step]) {
    let shown = redact(stored);
    if !sent_by(steps).eq(sent_by(&shown)) {
        return;
    }

    let mut whole = sent_by(stored).cloned();
    for step in steps.iter_mut().filter(|step| is_sent(step)) {
        if let Some(known) = whole.next() {
            *step = known;
        }
    }
}

fn sent_by(steps: &[Step]) -> impl Iterator<Item = &Step> {
    steps.iter().filter(|step| is_sent(step))
}

fn is_sent(step: &Step) -> bool {
    matches!(step, Step::Send(_) | Step::SendHex(_) | Step::Starttls)
}

fn hide(step: &Step, is_login: &mut bool) -> Step {
    match step {
        Step::Send(text) => {
            let mut spans = secrets(text, is_login);
            spans.retain(|span| !only_names_secrets(&text[span.range.clone()]));
            Step::Send(redact_spans(text, &spans))
        }
        Step::SendHex(digits) if is_secret(digits, is_login) => Step::SendHex(MARKER.to_owned()),
        Step::Expect(text) | Step::ExpectRegex(text) => {
            *is_login |= asks(text);
            step.clone()
        }
        Step::ExpectHex(digits) => {
            *is_login |= asks(&decoded(digits));
            step.clone()
        }
        Step::SendHex(_) | Step::Starttls => step.clone(),
    }
}

fn asks(text: &str) -> bool {
    let text = text.to_lowercase();
    QUESTIONS.iter().any(|word| text.contains(word))
}

/// Returns the spans of the secrets in outgoing text.
fn secrets(text: &str, is_login: &mut bool) -> Vec<Span> {
    let begin = if *is_login { Some(0) } else { login(text) };
    *is_login |= begin.is_some();

    let end = text.trim_end().len();
    let mut found = json::spans(text).unwrap_or_else(|| text::spans(text, 0, false));
    if let Some(begin) = begin.filter(|begin| *begin < end) {
        found.retain(|span| span.range.end <= begin);
        found.push(Span::new(begin..end, PathHash::ROOT));
    }
    found
}

/// Returns the offset of the text that follows the first login keyword.
fn login(text: &str) -> Option<usize> {
    let mut at = 0;
    for word in text.split_inclusive(|c: char| c.is_whitespace() || ":=\"".contains(c)) {
        at += word.len();
        let word = word.trim_matches(|c: char| c.is_whitespace() || ":=\"".contains(c));
        if COMMANDS.contains(&word.to_ascii_lowercase().as_str()) {
            let rest = &text[at..];
            return Some(text.len() - rest.trim_start().len());
        }
    }
    None
}

/// Returns `true` if hex-encoded data may contain a secret. Text embedded in binary data counts,
/// because LDAP, PostgreSQL and MQTT send passwords that way.
fn is_secret(digits: &str, is_login: &mut bool) -> bool {
    let text = decoded(digits);
    let is_binary =
        text.contains(|c: char| !c.is_ascii() || c.is_control() && !"\r\n\t".contains(c));
    let mut runs = text.split(|c: char| !c.is_ascii_graphic());
    let hides = is_binary && runs.any(|run| run.len() >= BINARY_TEXT);
    *is_login |= hides;
    hides || !secrets(&text, is_login).is_empty()
}

fn decoded(digits: &str) -> String {
    let bytes = (0..digits.len() / 2)
        .filter_map(|at| u8::from_str_radix(digits.get(2 * at..2 * at + 2)?, 16).ok());
    bytes.map(char::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn steps(json: Value) -> Vec<Step> {
        serde_json::from_value(json).expect("steps")
    }

    #[test]
    fn what_follows_the_question_for_a_login_is_hidden() {
        for (whole, shown) in [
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
            let text = serde_json::to_string(&redact(&steps(whole))).expect("JSON");
            let expected = serde_json::to_string(&steps(shown)).expect("JSON");
            assert_eq!(text.replace("__redacted__", "#"), expected);
        }
    }

    #[test]
    fn secrets_come_back_while_the_same_is_sent() {
        let stored = steps(json!([{"expect": "login:"}, {"send": "me\r\n"}, {"send": "a\r\n"}]));
        let mut given = redact(&stored);
        given.push(Step::Expect("welcome".into()));
        restore(&mut given, &stored);
        assert_eq!(given[..3], stored[..]);

        for more in [Step::Send("QUIT\r\n".into()), Step::Starttls] {
            let mut given = redact(&stored);
            given.insert(0, more);
            let before = given.clone();
            restore(&mut given, &stored);
            assert_eq!(given, before);
        }
    }
}

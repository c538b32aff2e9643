//! Redacts messages that agents up to 0.2.0 left in the database or in their result buffers.
//!
//! These agents truncated text before searching it for secrets, so the start of a long secret can
//! leak. The control plane never sees the values that a flow extracts, so it redacts based on the
//! message format:
//!
//! | Message | Redacted content |
//! |---|---|
//! | Failed assertion in a flow | Each value that is truncated or has a sensitive name |
//! | Server reply after a login | The reply, if truncated |

use super::replace_values;
use crate::redaction::fields::{MARKER, names};
use crate::redaction::{AssertionValue, ELLIPSIS};

/// Phrases that introduce a server's reply in an agent's message.
const REPLY_PREFIXES: [&str; 2] = [" refuses the login: ", " answered: "];
/// Length at which a reply may have been truncated. Agents keep 200 characters and then trim
/// whitespace.
const MIN_TRUNCATED_REPLY_CHARS: usize = 190;

/// Returns `message` with possible secrets redacted, or `None` if nothing needs redacting.
pub fn redact_cut_message(message: &str) -> Option<String> {
    redact_flow_values(message)
        .or_else(|| redact_login_reply(message))
        .filter(|redacted_message| redacted_message != message)
}

fn redact_flow_values(message: &str) -> Option<String> {
    message.split_once("` is false: ").filter(|(step, _)| step.contains("step "))?;
    replace_values(message, |AssertionValue { path, text, is_cut }| {
        let is_redacted = text == ELLIPSIS || text.trim_matches('*').is_empty();
        if !is_redacted && (is_cut || names::is_secret(path)) { MARKER } else { text }.to_owned()
    })
}

fn redact_login_reply(message: &str) -> Option<String> {
    let start = REPLY_PREFIXES
        .iter()
        .filter_map(|prefix| Some(message.find(prefix)? + prefix.len()))
        .min()?;
    let (prefix, reply) = message.split_at(start);
    let is_truncated =
        reply.chars().count() >= MIN_TRUNCATED_REPLY_CHARS && !reply.ends_with(ELLIPSIS);
    is_truncated.then(|| format!("{prefix}{MARKER}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_or_sensitive_flow_values_are_redacted() {
        let message = |values: &str| format!("step 2, out: `a == b` is false: {values}");
        for (values, expected) in [
            ("a.id is \"7f3a9c1e…\"", Some("a.id is \"#\"")),
            ("a.id is \"{\"a\", \"7f3a…\", b is \"ok\"", Some("a.id is \"#\", b is \"ok\"")),
            ("a is 1, b.token is \"7f3a9c1e\"", Some("a is 1, b.token is \"#\"")),
            ("a is \"ok\", b is \"7f3a", Some("a is \"ok\", b is \"#")),
            ("a.token is 1, b is \"ok\"", None),
            ("a.token is \"…\", b.token is \"***\", c.token is \"\"", None),
        ] {
            let expected = expected.map(|values| message(&values.replace('#', MARKER)));
            assert_eq!(redact_cut_message(&message(values)), expected);
            assert_eq!(
                expected.and_then(|redacted_message| redact_cut_message(&redacted_message)),
                None,
                "{values}"
            );
        }
        assert_eq!(redact_cut_message("`a == b` is false: a is \"a long text…\""), None);
    }

    #[test]
    fn truncated_server_reply_is_redacted() {
        let message = |reply: &str| format!("db.test:6379 refuses the login: {reply}");
        assert_eq!(redact_cut_message(&message(&"x".repeat(200))), Some(message(MARKER)));
        assert_eq!(redact_cut_message(&message("WRONGPASS invalid password")), None);
    }
}

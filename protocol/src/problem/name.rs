//! Redacts field names that could be secrets.
//!
//! A user may accidentally enter a token as a key, label or header name. Errors therefore only show
//! names that are short and made up of ordinary words.

/// Shown in place of a name that could be a secret.
const REDACTED: &str = "<redacted>";
const MAX_NAME_CHARS: usize = 32;
const MAX_NAME_DIGITS: usize = 4;
/// Words up to this length may contain digits anywhere (`k8s`). Longer words may only have trailing
/// digits (`sha256`).
const MAX_SHORT_WORD_LEN: usize = 4;

/// Redacts `path` from the first segment that does not look like a name, as in `labels.<redacted>`.
/// Later segments are dropped, because they may be part of the same secret.
pub(crate) fn redact_path(path: &str) -> String {
    let mut parts: Vec<&str> = path.split('.').collect();
    if let Some(index) = parts.iter().position(|part| !looks_like_name(part)) {
        parts.truncate(index);
        parts.push(REDACTED);
    }
    parts.join(".")
}

/// Returns `true` if a path segment consists of ordinary words, such as `X-Api-Key`, `regions[2]`
/// or `json()`.
fn looks_like_name(part: &str) -> bool {
    let part = part.strip_suffix("()").unwrap_or(part);
    let name = part.split_once('[').map_or(part, |(name, indices)| {
        let is_index_char = |c: char| c.is_ascii_digit() || "[]".contains(c);
        if indices.chars().all(is_index_char) { name } else { part }
    });
    name.len() <= MAX_NAME_CHARS
        && name.bytes().filter(u8::is_ascii_digit).count() <= MAX_NAME_DIGITS
        && name.split(['_', '-', '/']).all(looks_like_word)
}

fn looks_like_word(word: &str) -> bool {
    let letters = word.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_allowed =
        |c: char| c.is_ascii_alphabetic() || word.len() <= MAX_SHORT_WORD_LEN && c.is_ascii_digit();
    letters.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinary_field_names_are_not_redacted() {
        for path in [
            "",
            "timeuot",
            "policy.fail_after",
            "regions[12]",
            "tcp.steps[0].send",
            "http.headers.X-Api-Key",
            "labels.app.kubernetes.io/name",
            "labels.k8s-app",
            "pinSha256",
            "Idempotency-Key",
            "response.json()",
            "http.headers.",
        ] {
            assert_eq!(redact_path(path), path);
        }
    }

    #[test]
    fn secret_like_field_names_are_redacted() {
        for secret in [
            "ghp_16C7e42F292c6912E7710c838347Ae178B4a",
            "AKIAIOSFODNN7EXAMPLE",
            "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
            "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxMjM0NTY3ODkwIn0.dozjgNryP4J3jVmNHl0w5N",
            "0190163d-8694-739b-aea5-966c26f8ad91",
            "https://hooks.example.com/T0000/B0000",
            "correct horse",
            "p4ssw0rd!",
            "x[hunter2]",
            "a-name-that-is-longer-than-names-are",
        ] {
            assert_eq!(redact_path(secret), REDACTED);
            assert_eq!(redact_path(&format!("labels.{secret}")), "labels.<redacted>");
        }
    }
}

//! Decides whether a header of a flow only passes on values of earlier steps.
//!
//! `Bearer {{token}}` has no secret, and stays readable. Any other text beside a placeholder may be
//! a key, so the whole value is a secret.

use super::{named, names};
use hyperverge_protocol::placeholders::pieces;

/// Words that say how to read the credentials after them.
const SCHEMES: [&str; 14] = [
    "api-key",
    "apikey",
    "basic",
    "bearer",
    "bot",
    "digest",
    "dpop",
    "jwt",
    "key",
    "negotiate",
    "oauth",
    "session",
    "ssws",
    "token",
];
/// Characters that separate the parts of a header.
const SEPARATORS: [char; 6] = [' ', '"', ':', ';', ',', '.'];
/// Separators that a header has in a row at most. A longer row may be a password.
const SEPARATORS_IN_A_ROW: usize = 3;

/// Whether `value` consists of placeholders, their names, a scheme and separators.
pub(super) fn only_passes_on(header: &str, value: &str) -> bool {
    let is_scheme = |word: &str| SCHEMES.iter().any(|scheme| word.eq_ignore_ascii_case(scheme));
    let value = value.trim();
    let rest = value.split_once(' ').filter(|(word, _)| is_scheme(word));
    let rest = rest.map_or(value, |(_, rest)| rest);
    let is_name = |name: &str| {
        name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
            && (header.eq_ignore_ascii_case("cookie") || names::is_secret(name))
    };
    let is_open = |(text, placeholder): (&str, Option<&str>)| match text.trim_matches(SEPARATORS) {
        "" => text.len() <= SEPARATORS_IN_A_ROW,
        word => placeholder.is_some() && word.strip_suffix('=').is_some_and(is_name),
    };
    pieces(rest).any(|(_, placeholder)| placeholder.is_some()) && pieces(rest).all(is_open)
}

/// Whether `text` refers to named secrets, and has no secret of its own.
pub(super) fn only_names_secrets(text: &str) -> bool {
    named::names(text).next().is_some() && only_passes_on("cookie", text.trim_matches(['\'', '\\']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_alone_stay_readable() {
        for (header, value) in [
            ("X-Api-Key", "{{key}}"),
            ("Authorization", "Bearer {{ token }}"),
            ("Authorization", "ApiKey {{id}}:{{key}}"),
            ("Authorization", "Token token=\"{{token}}\""),
            ("Cookie", "sid={{sid}}; cart={{cart}}"),
        ] {
            assert!(only_passes_on(header, value), "{value}");
        }
    }

    #[test]
    fn text_beside_a_placeholder_is_a_secret() {
        for (header, value) in [
            ("Authorization", "Key k4Jq81Lm:{{token}}"),
            ("Authorization", "Bearer {{token}} k4Jq81Lm"),
            ("Authorization", "password {{token}}"),
            ("Authorization", "Bearer"),
            ("X-Api-Key", "{{a}}hunter{{b}}"),
            ("X-Api-Key", "aHVudGVyMjI={{nonce}}"),
            ("X-Api-Key", "hun{{ter"),
            ("X-Api-Key", ".:;.:;.:{{a}}"),
            ("Cookie", "sid=hunter2; cart={{cart}}"),
            ("Cookie", "cart={{cart}}; sid=aHVudGVyMjI="),
        ] {
            assert!(!only_passes_on(header, value), "{value}");
        }
    }
}

//! Detects flow headers that only forward values from earlier steps.
//!
//! `Bearer {{token}}` contains no secret, so it isn't redacted. Any other literal text next to a
//! placeholder could be a key, so the whole value is then treated as secret.

use super::{named, names};
use hyperverge_protocol::placeholders::split_template;

/// Authentication schemes that may precede the credentials in a header.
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
/// Maximum number of consecutive separators. A longer run could be a password.
const SEPARATORS_IN_A_ROW: usize = 3;

/// Returns `true` if `value` contains only placeholders, parameter names, an authentication scheme
/// and separators.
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
    split_template(rest).any(|(_, placeholder)| placeholder.is_some()) && split_template(rest).all(is_open)
}

/// Returns `true` if `text` references named secrets and contains no literal secret.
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

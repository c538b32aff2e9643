//! Recognises the diagnostic text that health pages and errors put under sensitive-looking names.

use super::fields::names::{is_secret_word, split_words};
use super::is_credential;
use std::ops::Range;

/// Sensitive words that often name a part of a system instead of a credential.
const COMPONENT_WORDS: &[&str] = &["auth", "authentication", "oauth", "session"];
/// Final words of component names, as in `tokenService`.
const COMPONENT_SUFFIXES: &[&str] = &[
    "backend", "cache", "cluster", "database", "gateway", "issuer", "manager", "provider",
    "server", "service", "storage", "store", "svc", "vault",
];
/// Fields that describe a component's health.
const DIAGNOSTIC_FIELDS: &[&str] = &[
    "available",
    "cause",
    "connected",
    "description",
    "detail",
    "err",
    "error",
    "errors",
    "exception",
    "health",
    "healthy",
    "message",
    "msg",
    "ok",
    "output",
    "ready",
    "reason",
    "state",
    "status",
    "success",
    "up",
];
/// Fields that contain the credential itself, as in `session.id`.
const PAYLOAD_FIELDS: &[&str] = &["code", "data", "header", "id", "value"];
const FAILURE_WORDS: &[&str] = &[
    "cannot",
    "closed",
    "denied",
    "down",
    "error",
    "exceeded",
    "exception",
    "exhausted",
    "expired",
    "failed",
    "failing",
    "failure",
    "invalid",
    "lost",
    "missing",
    "no",
    "not",
    "out",
    "refused",
    "rejected",
    "reset",
    "timeout",
    "unable",
    "unavailable",
    "unreachable",
];
/// The starts of messages that shells and clients print after the name of a secret.
const PROGRAM_MESSAGES: &[&str] = &[
    "No such file or directory",
    "Permission denied",
    "parameter not set",
    "parameter null or not set",
    "unbound variable",
    "YES)",
    "NO)",
];
/// Endings of the words that follow `token` or `Basic` in a sentence, as in `token validation`.
const PROSE_ENDINGS: &[&str] =
    &["able", "ed", "endpoint", "exchange", "ing", "mismatch", "provider", "signature", "tion"];

/// Maximum number of capital letters in a plain name. Generated strings tend to have more.
const MAX_NAME_CAPITALS: usize = 2;

/// Returns `true` for a short word or identifier without digits, such as `slow` or `diskSpace`.
pub(super) fn is_plain_name(text: &str) -> bool {
    text.chars().all(|c| c.is_alphabetic() || "-_.".contains(c))
        && text.matches(char::is_uppercase).count() <= MAX_NAME_CAPITALS
        && !is_credential(text)
}

/// Returns `true` for the rest of a URL after a host such as `auth:`, for example `8080/health`.
fn starts_with_port(text: &str) -> bool {
    text.split('/').next().is_some_and(|port| port.parse::<u16>().is_ok())
}

fn ends_with_word(name: &str, list: &[&str]) -> bool {
    split_words(name).last().is_some_and(|word| list.contains(&word.as_str()))
}

pub(super) fn is_diagnostic_field(name: &str) -> bool {
    ends_with_word(name, DIAGNOSTIC_FIELDS)
}

pub(super) fn is_payload_field(name: &str) -> bool {
    ends_with_word(name, PAYLOAD_FIELDS)
}

/// Returns `true` if a sensitive name may refer to a component, such as `auth` or `keyVault`.
pub(super) fn is_component(name: &str) -> bool {
    let mut secret_words = split_words(name);
    secret_words.retain(|word| is_secret_word(word));
    let has_only_component_words = !secret_words.is_empty()
        && secret_words.iter().all(|word| COMPONENT_WORDS.contains(&word.as_str()));

    (has_only_component_words && !is_payload_field(name))
        || ends_with_word(name, COMPONENT_SUFFIXES)
        || is_diagnostic_field(name)
}

/// Returns `true` if `text` contains a word such as `refused`, or a code such as `ECONNREFUSED`.
pub(super) fn mentions_failure(text: &str) -> bool {
    text.split(|c: char| !c.is_alphanumeric()).any(|word| {
        FAILURE_WORDS.iter().any(|failure| word.eq_ignore_ascii_case(failure))
            || ["ECONN", "EHOST", "ENET", "ENOT", "ETIME"].iter().any(|code| word.starts_with(code))
            || is_exception(word)
    })
}

/// Returns `true` for a program's message, such as `mysqldump: access denied` after a prompt.
pub(super) fn is_program_message(value: &str) -> bool {
    if PROGRAM_MESSAGES.iter().any(|message| value.starts_with(message)) {
        return true;
    }
    let Some((program, message)) = value.split_once(": ") else { return false };
    is_plain_name(program) && mentions_failure(message)
}

fn is_exception(word: &str) -> bool {
    word.ends_with("Exception") || word.ends_with("Error")
}

/// Returns `true` if `value` describes the state of the component `name`.
pub(super) fn is_component_state(name: &str, value: &str) -> bool {
    let is_sentence = value.trim().contains(' ');
    let is_state = if is_sentence {
        !value.contains('=') || mentions_failure(value)
    } else {
        // A small number is a status code, a duration or a port.
        starts_with_port(value)
            || (ends_with_word(name, COMPONENT_SUFFIXES) && is_plain_name(value.trim_matches('"')))
            || (mentions_failure(value)
                && value.chars().all(|c| c.is_alphabetic() || "\"'_-.".contains(c)))
    };
    is_state && is_component(name)
}

/// Returns `true` for an ordinary word that was only matched because it follows `token` or `Basic`.
pub(super) fn is_prose_word(word: &str) -> bool {
    let word = word.trim_end_matches('.');
    word.bytes().all(|byte| byte.is_ascii_lowercase())
        && !is_credential(word)
        && PROSE_ENDINGS.iter().any(|ending| word.ends_with(ending))
}

/// Returns the ranges of the words in a description that look like credentials.
pub(super) fn credential_words(text: &str) -> impl Iterator<Item = Range<usize>> {
    let is_separator = |c: char| c.is_whitespace() || "\"',;=()<>[]{}".contains(c);
    let mut end = 0;
    text.split_inclusive(is_separator).filter_map(move |part| {
        let start = end;
        end += part.len();
        let word = part.trim_end_matches(|c: char| is_separator(c) || ".:\\".contains(c));
        (is_credential(word) && !is_technical_term(word)).then_some(start..start + word.len())
    })
}

/// Returns `true` for an address, URL, path, timestamp, exception or error code.
fn is_technical_term(word: &str) -> bool {
    let has_port = word.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    let is_timestamp =
        word.contains(':') && word.chars().all(|c| c.is_ascii_digit() || "-+:.TZ".contains(c));
    let has_known_shape = word.contains("://")
        || word.starts_with('/')
        || starts_with_port(word)
        || (!word.contains('@') && (has_port || word.contains('.')))
        || mentions_failure(word);

    let mut parts = word.split(|c: char| !c.is_alphanumeric());
    is_timestamp
        || (has_known_shape && parts.all(|part| !is_credential(part) || is_exception(part)))
}

//! Recognises API keys by their shape, for places where no field name marks them as secret.
//!
//! Some APIs use UUIDs as keys, so a UUID's position decides whether it is an ID.

use super::{MARKER, names};
use crate::placeholders::expand_template;
use percent_encoding::percent_decode_str;

/// Minimum length of a key without a sensitive name.
pub const MIN_KEY_BYTES: usize = 16;
/// Minimum length of a key after a path segment such as `apikey`.
const MIN_ANNOUNCED_KEY_BYTES: usize = 8;
/// Minimum length of a key without lower-case letters. Tracking and serial numbers are shorter.
const MIN_UPPER_CASE_KEY_BYTES: usize = 20;
/// Minimum length of a key that consists of digits. Numeric IDs and timestamps are shorter.
const MIN_NUMERIC_KEY_BYTES: usize = 24;
/// Minimum length of a key in a `code` parameter, if it contains lower-case letters.
const MIN_CODE_KEY_BYTES: usize = 12;
/// Maximum length of an ordinary code.
pub const MAX_CODE_BYTES: usize = 31;
/// Maximum number of joins between words and numbers, as in `BlackFridaySale2027`.
const MAX_JOINS: usize = 3;
/// Text with punctuation is random if it has a join in this many bytes. Long slugs have fewer.
const MAX_BYTES_PER_JOIN: usize = 4;
/// Like [`MAX_BYTES_PER_JOIN`], but for an unbroken run of letters and digits.
const MAX_RUN_BYTES_PER_JOIN: usize = 8;
/// Minimum length of a capitalised word, such as `Pro` in `iPhone15ProMax`.
const MIN_WORD_BYTES: usize = 3;
/// Maximum number of consecutive consonants in a typical word.
const MAX_CONSONANTS_IN_WORD: usize = 3;

/// Path segments that usually precede a key, although they aren't sensitive field names.
const KEY_PARENTS: [&str; 14] = [
    "api",
    "calendar",
    "feed",
    "heartbeat",
    "hook",
    "ical",
    "invitation",
    "invite",
    "ping",
    "push",
    "rpc",
    "share",
    "trigger",
    "webhook",
];
/// Extensions of files whose names often contain a hash of their content.
const ASSET_EXTENSIONS: [&str; 11] =
    ["css", "gif", "ico", "jpeg", "jpg", "js", "mjs", "png", "svg", "webp", "woff2"];

/// Returns `true` if `value` is a UUID, a ULID or a MongoDB object ID.
pub(super) fn is_id(value: &str) -> bool {
    let is_hex_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_ulid_digit = |c: char| c.is_ascii_digit() || c.is_ascii_uppercase();
    match value.len() {
        24 => is_hex_digits(value),
        26 => value.starts_with("01") && value.chars().all(is_ulid_digit),
        _ => {
            value.split('-').map(str::len).eq([8, 4, 4, 4, 12])
                && value.split('-').all(is_hex_digits)
        }
    }
}

/// Returns `true` for a parameter such as `id=<UUID>` or `orderId=<UUID>`.
pub(super) fn is_id_parameter(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    is_id(value) && name.ends_with("id") && !names::is_secret(&name)
}

/// Returns `true` if a path segment is an API key. `parent` is the previous segment.
pub fn is_path_key(parent: &str, segment: &str) -> bool {
    let (stem, extension) = segment.rsplit_once('.').unwrap_or((segment, ""));
    let is_resource =
        ASSET_EXTENSIONS.contains(&extension) || (is_id(stem) && is_collection(parent));
    !is_resource && (is_key(segment) || is_announced_key(parent, segment))
}

/// Returns `true` for a short key whose `parent` says what it is, as in `/apikey/a8Fk2Lq9`.
fn is_announced_key(parent: &str, segment: &str) -> bool {
    let name = parent.to_ascii_lowercase();
    segment.len() >= MIN_ANNOUNCED_KEY_BYTES
        && ["key", "secret", "token"].iter().any(|ending| name.ends_with(ending))
        && names::is_secret(parent)
        && segment.as_bytes().windows(2).filter(|pair| is_digit_join(pair)).count() >= MAX_JOINS
}

/// Returns `true` if a path segment says what the next one identifies, as `orders` does.
fn is_collection(segment: &str) -> bool {
    let words = names::split_words(segment);
    let precedes_key = |word: &String| KEY_PARENTS.contains(&word.trim_end_matches('s'));
    !words.is_empty()
        && segment.chars().all(|c| c.is_ascii_alphabetic() || "-_".contains(c))
        && !words.iter().any(precedes_key)
        && !names::is_secret(segment)
        && !is_key(segment)
}

/// Returns `true` if `value` contains a generated key, or is the marker that replaces a key.
/// Placeholders are ignored.
pub fn is_key(value: &str) -> bool {
    if value.len() < MIN_KEY_BYTES {
        return value == MARKER;
    }

    let literal = expand_template(value, |_| " ".to_owned());
    let text = percent_decode_str(&literal).decode_utf8_lossy();
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c));
    let mut runs = text.split(|c: char| !c.is_ascii_alphanumeric());
    is_generated(&text, MAX_BYTES_PER_JOIN)
        || words.any(|word| is_generated(word, MAX_BYTES_PER_JOIN))
        || runs.any(|run| is_generated(run, MAX_RUN_BYTES_PER_JOIN))
}

/// Like [`is_path_key`], but for a webhook. The path is often the webhook's only
/// credential, so a readable segment such as `my-alerts-hook-2027` counts too.
pub fn is_webhook_key(_parent: &str, segment: &str) -> bool {
    let has_digit = segment.contains(|c: char| c.is_ascii_digit());
    is_key(segment) || (segment.len() >= MIN_KEY_BYTES && (has_digit || is_mixed_case(segment)))
}

/// Returns `true` if the value of a request's `code` parameter is a key, rather than a voucher or a
/// product code. The name makes a key more likely, so less evidence is needed than in [`is_key`].
pub fn is_code_key(value: &str) -> bool {
    if value.contains(',') && !is_mixed_case(value) {
        return value.split(',').any(is_code_key);
    }

    let has_random_case = is_mixed_case(value)
        && !value.split(char::is_uppercase).skip(1).all(|rest| is_word_ending(rest.as_bytes()));
    let is_join = |pair: &&[u8]| {
        is_digit_join(pair)
            || (has_random_case && pair[0].is_ascii_alphabetic() && pair[1].is_ascii_uppercase())
    };
    let joins = value.as_bytes().windows(2).filter(is_join).count() + consonant_joins(value);
    let has_lowercase = value.contains(char::is_lowercase);
    let min_bytes = if has_lowercase { MIN_CODE_KEY_BYTES } else { MIN_UPPER_CASE_KEY_BYTES };

    value.len() > MAX_CODE_BYTES
        || value.ends_with('=')
        || (value.len() >= min_bytes
            && (joins > MAX_JOINS || is_hex(value) || names::is_secret(value)))
}

fn is_generated(text: &str, max_bytes_per_join: usize) -> bool {
    if text.len() < MIN_KEY_BYTES {
        return false;
    }
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return text.len() >= MIN_NUMERIC_KEY_BYTES;
    }
    if is_hex(&text.replace('-', "")) {
        return true;
    }
    if text.len() < MIN_UPPER_CASE_KEY_BYTES && !text.contains(char::is_lowercase) {
        return false;
    }

    let bytes = text.as_bytes();
    let joins = bytes.windows(2).filter(|pair| is_digit_join(pair)).count()
        + (1..bytes.len()).filter(|index| is_stray_capital(bytes, *index)).count()
        + consonant_joins(&names::split_words(text).join(" "));
    joins > MAX_JOINS && joins * max_bytes_per_join >= text.len() && !is_mostly_words(text)
}

/// Returns `true` if capitalised words make up three quarters of the letters, as in
/// `iPhone15ProMax256GB`. That holds for one in 600 random keys of 16 bytes, and fewer longer ones.
fn is_mostly_words(file_name: &str) -> bool {
    let text = file_name.rsplit_once('.').map_or(file_name, |(stem, _)| stem);
    let mut word_count = 0;
    let mut word_bytes = 0;
    for (start, _) in text.match_indices(|c: char| c.is_ascii_uppercase()) {
        let ending_bytes = text[start + 1..].bytes().take_while(u8::is_ascii_lowercase).count();
        let word = text[start..=start + ending_bytes].to_ascii_lowercase();
        if word.len() >= MIN_WORD_BYTES && word.contains(['a', 'e', 'i', 'o', 'u', 'y']) {
            word_count += 1;
            word_bytes += word.len();
        }
    }
    let letter_count = text.bytes().filter(u8::is_ascii_alphabetic).count();
    word_count > 1 && word_bytes * 4 >= letter_count * 3 && consonant_joins(text) == 0
}

fn is_hex(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_hexdigit()) && text.contains(char::is_alphabetic)
}

fn is_mixed_case(text: &str) -> bool {
    text.contains(char::is_lowercase) && text.contains(char::is_uppercase)
}

fn is_digit_join(pair: &[u8]) -> bool {
    pair.iter().all(u8::is_ascii_alphanumeric)
        && pair[0].is_ascii_digit() != pair[1].is_ascii_digit()
}

/// Returns `true` if `rest` starts with enough lower-case letters to complete a capitalised word.
fn is_word_ending(rest: &[u8]) -> bool {
    rest.get(..MIN_WORD_BYTES - 1).is_some_and(|ending| ending.iter().all(u8::is_ascii_lowercase))
}

/// Returns `true` if the case changes at `index` without starting a word or an abbreviation.
fn is_stray_capital(text: &[u8], index: usize) -> bool {
    let rest = &text[index + 1..];
    if !text[index].is_ascii_uppercase() || is_word_ending(rest) {
        return false;
    }
    if text[index - 1].is_ascii_lowercase() {
        let ending = rest.get(..MIN_WORD_BYTES - 1);
        return !ending.is_some_and(|ending| ending.iter().all(u8::is_ascii_uppercase));
    }
    text[index - 1].is_ascii_uppercase() && rest.first().is_some_and(u8::is_ascii_lowercase)
}

/// Counts the lower-case consonant sequences that rarely occur within a word, such as `ckfr` or `qs`.
fn consonant_joins(value: &str) -> usize {
    let is_rare_pair =
        |pair: &&[u8]| pair[0] != pair[1] && pair.iter().any(|c| b"jqxz".contains(c));
    let runs = value.as_bytes().split(|c| !c.is_ascii_lowercase() || b"aeiouy".contains(c));
    runs.map(|run| {
        run.len().saturating_sub(MAX_CONSONANTS_IN_WORD)
            + run.windows(2).filter(is_rare_pair).count()
    })
    .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_values_are_keys() {
        for key in [
            "bot7312450981:AAHq7Kx9Lm2Pw4Rt6Vy8Hn3Bc5Zd1Fg0JsE",
            "9aa3d95b3bc440fa88ea12eaa4456161",
            "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee",
            "pk_test_TYooMQauvdEDq54NiTphI7jx",
            "lhqsekcxw17wydnv",
            "SplxlOBeZQQYbYSaWxSbIA",
            "K4JQ81LMZX7PW2RT9VY5",
            "q7Kx%2F9Lm2P%2Bw4Rt6V%3D",
            "k4Jq81LmZx7Pw2Rt{{unix}}",
            "731245098173124509817312",
        ] {
            assert!(is_key(key), "{key}");
        }
    }

    #[test]
    fn short_value_is_a_key_after_a_segment_that_says_so() {
        assert!(is_path_key("apikey", "hunter2hunter2") && is_path_key("token", "a8Fk2Lq9"));
        assert!(!is_path_key("orders", "a8Fk2Lq9") && !is_path_key("monkey", "a8Fk2Lq9"));
        assert!(!is_path_key("token", "introspect") && !is_path_key("token", "validate2fa"));
    }

    #[test]
    fn readable_values_are_not_keys() {
        for value in [
            "customer-subscriptions",
            "2027-01-05-release-notes-for-v2",
            "2027-01-05T10:30:00.000Z",
            "GetCustomerOrdersByRegionV2",
            "GetOAuth2TokenStatusV2",
            "iPhone15ProMax256GB",
            "Q4Report2026FinalV3.pdf",
            "grpc.health.v1.Health",
            "allgemeine-geschaeftsbedingungen",
            "node-v20.11.1-linux-x64.tar.gz",
            "%D0%BC%D0%B0%D0%B3%D0%B0%D0%B7%D0%B8%D0%BD",
            "1Z999AA10123456784",
            "1234567890123456789",
            "{{secret.k4Jq81LmZx7Pw2Rt}}",
        ] {
            assert!(!is_key(value), "{value}");
        }
    }
}

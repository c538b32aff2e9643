//! Heuristics for recognising field names whose values are secret.

use super::MARKER;
use crate::redaction::diagnostics::is_plain_name;
use crate::redaction::is_credential;

/// Minimum length of a `code` parameter that may be a credential.
const MIN_CODE_BYTES: usize = 6;
/// Words that mark a field name as sensitive.
const SECRET_WORDS: [&str; 33] = [
    "appid",
    "assertion",
    "auth",
    "authentication",
    "bearer",
    "cred",
    "creds",
    "csrf",
    "cvc",
    "cvv",
    "hmac",
    "jwt",
    "mfa",
    "oauth",
    "otp",
    "pass",
    "passcode",
    "passe",
    "pin",
    "pw",
    "pwd",
    "samlresponse",
    "senha",
    "sess",
    "session",
    "sid",
    "sig",
    "signature",
    "tfa",
    "totp",
    "userpass",
    "verifier",
    "xsrf",
];
/// Word suffixes that mark a field name as sensitive, as in `apikey` or `accesstokens`.
const SECRET_SUFFIXES: [&str; 13] = [
    "authorization",
    "cookie",
    "credential",
    "dbpass",
    "kennwort",
    "key",
    "passphrase",
    "pwd",
    "secret",
    "sessid",
    "sessionid",
    "signature",
    "token",
];
/// Word stems that mark a field name as sensitive, as in `passwordhash` or `passwort`.
const SECRET_STEMS: [&str; 2] = ["passw", "secretkey"];
/// Ordinary English words that happen to end in `key`.
const KEY_FALSE_POSITIVES: [&str; 6] =
    ["donkey", "hockey", "jockey", "monkey", "turkey", "whiskey"];
/// Final words which indicate metadata about a secret rather than the secret itself, as in
/// `token_type`.
const METADATA_SUFFIXES: [&str; 19] = [
    "count", "enabled", "endpoint", "expires", "expiry", "length", "limit", "method", "mode",
    "policy", "rate", "required", "size", "timeout", "ttl", "type", "uri", "url", "version",
];
/// Words that make a following `key` non-sensitive, as in `public_key`.
const NON_SECRET_KEY_QUALIFIERS: [&str; 8] =
    ["foreign", "idempotency", "issue", "object", "partition", "primary", "public", "sort"];
/// Leading words which indicate a quantity rather than a secret, as in `max_tokens`.
const QUANTITY_PREFIXES: [&str; 4] = ["max", "min", "num", "total"];
/// Substrings that make a name suspect, although they also occur in ordinary names.
const SUSPECT_FRAGMENTS: [&str; 16] = [
    "auth",
    "code",
    "cookie",
    "credential",
    "hash",
    "jwt",
    "key",
    "login",
    "otp",
    "pass",
    "pin",
    "pw",
    "secret",
    "session",
    "sig",
    "token",
];

/// Like [`is_secret`], but errs on the side of `true`, for callers that can afford to hide too much.
pub fn may_be_secret(name: &str) -> bool {
    let lowercase_name = name.to_ascii_lowercase();
    SUSPECT_FRAGMENTS.iter().any(|fragment| lowercase_name.contains(fragment)) || is_secret(name)
}

/// Returns `true` if a header, field or parameter with this name holds a secret.
pub fn is_secret(name: &str) -> bool {
    let words = split_words(&percent_decoded(name));
    let is_qualifier_in = |word: Option<&String>, list: &[&str]| {
        word.is_some_and(|word| words.len() > 1 && list.contains(&word.as_str()))
    };
    let is_non_secret_key = words.windows(2).any(|pair| {
        NON_SECRET_KEY_QUALIFIERS.contains(&pair[0].as_str())
            && pair[1].trim_end_matches('s') == "key"
    });

    !is_non_secret_key
        && !is_qualifier_in(words.last(), &METADATA_SUFFIXES)
        && !is_qualifier_in(words.first(), &QUANTITY_PREFIXES)
        && words.iter().any(|word| is_secret_word(word))
}

/// Returns `true` for a URL parameter such as an OAuth authorisation code or an Azure Functions key.
/// The value decides, because `code` is also used for countries and errors.
pub(super) fn is_secret_code(name: &str, value: &str) -> bool {
    let looks_generated = || {
        value.len() >= MIN_CODE_BYTES && value.contains(char::is_lowercase) && !is_plain_name(value)
    };
    name.eq_ignore_ascii_case("code")
        && (value == MARKER || is_credential(value) || looks_generated())
}

pub(in crate::redaction) fn is_secret_word(word: &str) -> bool {
    // Ignore trailing digits and plurals, as in `token2` and `apikeys`.
    let word = word.trim_end_matches(|c: char| c.is_ascii_digit());
    let singular = word.strip_suffix('s').unwrap_or(word);
    SECRET_WORDS.contains(&word)
        || SECRET_SUFFIXES.iter().any(|suffix| singular.ends_with(suffix) || word.ends_with(suffix))
            && !KEY_FALSE_POSITIVES.contains(&singular)
        || SECRET_STEMS.iter().any(|stem| word.contains(stem))
}

/// Splits a name such as `X-Api-Key`, `apiKey` or `user[api_key]` into lower-case words.
pub(in crate::redaction) fn split_words(name: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut was_lower = false;
    for c in name.chars() {
        if !c.is_alphanumeric() || c.is_uppercase() && was_lower {
            words.push(String::new());
        }
        if c.is_alphanumeric()
            && let Some(word) = words.last_mut()
        {
            word.extend(c.to_lowercase());
        }
        was_lower = c.is_lowercase();
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Decodes ASCII percent escapes such as `%5B`, and `+` as a space. Non-ASCII escapes are left
/// unchanged.
pub fn percent_decoded(text: &str) -> String {
    let text = text.replace('+', " ");
    let mut parts = text.split('%');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // A non-ASCII escape is invalid UTF-8 on its own, so decoding fails and the escape is kept.
        let part = format!("%{part}");
        out +=
            percent_encoding::percent_decode_str(&part).decode_utf8().as_deref().unwrap_or(&part);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sensitive_names_are_detected() {
        for name in [
            "Authorization",
            "proxy-authorization",
            "Cookie",
            "Set-Cookie",
            "X-Api-Key",
            "apikey",
            "apiKey",
            "APIKEY",
            "apikey2",
            "APPID",
            "x-amz-security-token",
            "X-Amz-Signature",
            "access_token",
            "accessTokens",
            "token2",
            "client.secret",
            "client_assertion",
            "SAMLResponse",
            "code_verifier",
            "password",
            "passwordConfirmation",
            "new_password2",
            "userPassword",
            "passwort",
            "pass1",
            "dbpass",
            "passwd",
            "pwd",
            "user[password]",
            "user%5Bpassword%5D",
            "PHPSESSID",
            "JSESSIONID",
            "private-key",
            "sig",
            "key",
            "otp",
            "credentials",
        ] {
            assert!(is_secret(name), "{name}");
        }
    }

    #[test]
    fn ordinary_names_are_not_sensitive() {
        for name in [
            "",
            "Accept",
            "User-Agent",
            "Content-Type",
            "X-Request-Id",
            "author",
            "Cache-Control",
            "keep-alive",
            "keyword",
            "monkey",
            "sortKey",
            "Idempotency-Key",
            "auth_method",
            "sign_up",
            "passenger",
            "compass",
            "secretary",
            "tokenizer",
            "max_tokens",
            "token_type",
            "session_timeout",
            "country_code",
            "username",
            "design",
            "shipping",
            "100%",
            "%C3%9Cbung",
        ] {
            assert!(!is_secret(name), "{name}");
        }
    }
}

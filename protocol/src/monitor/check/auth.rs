//! Validates the credentials of a monitor or flow step.

use super::Problems;
use super::target::judge_url;
use crate::limits::{CREDENTIAL_BYTES, NAME_BYTES};
use crate::monitor::{Auth, AwsSigv4, Basic, Oauth2};
use std::collections::BTreeMap;

const TEXT: &str = "must be at most 4096 bytes without control characters";
const REQUIRED_TEXT: &str = "must be 1 to 4096 bytes without control characters";

/// Validates `auth`, reporting errors under the field `path`. The request's `headers` must not also
/// set `Authorization`.
pub(crate) fn check(
    auth: &Auth,
    at: &str,
    (field, headers): (&str, &BTreeMap<String, String>),
    found: &mut Problems,
) {
    match auth {
        Auth::Basic(login) => check_login(login, &format!("{at}.basic"), found),
        Auth::Digest(login) => check_login(login, &format!("{at}.digest"), found),
        Auth::Oauth2(client) => check_client(client, &format!("{at}.oauth2"), found),
        Auth::AwsSigv4(keys) => check_keys(keys, &format!("{at}.aws_sigv4"), found),
        Auth::Bearer(token) => {
            // The token must match the `b64token` grammar (RFC 6750, section 2.1).
            let lawful = |b: u8| b.is_ascii_alphanumeric() || b"-._~+/=".contains(&b);
            found.unless(
                (1..=CREDENTIAL_BYTES).contains(&token.len()) && token.bytes().all(lawful),
                &format!("{at}.bearer"),
                "must be the token alone, without the word Bearer: 1 to 4096 letters, digits and -._~+/=",
            );
        }
    }

    let twice = headers.keys().any(|name| name.eq_ignore_ascii_case("authorization"));
    found.unless(!twice, at, format!("must be absent when {field} hold Authorization"));
}

fn fits(text: &str) -> bool {
    text.len() <= CREDENTIAL_BYTES && !text.chars().any(char::is_control)
}

fn check_login(login: &Basic, at: &str, found: &mut Problems) {
    found.unless(
        fits(&login.username) && !login.username.contains(':'),
        &format!("{at}.username"),
        format!("{TEXT} or a colon"),
    );
    found.unless(fits(&login.password), &format!("{at}.password"), TEXT);
}

fn check_required(texts: [(&str, Option<&String>); 3], at: &str, found: &mut Problems) {
    for (name, text) in texts {
        let holds = text.is_none_or(|text| !text.is_empty() && fits(text));
        found.unless(holds, &format!("{at}.{name}"), REQUIRED_TEXT);
    }
}

fn check_client(client: &Oauth2, at: &str, found: &mut Problems) {
    judge_url(&client.token_url, &format!("{at}.token_url"), found);
    let texts = [
        ("client_id", Some(&client.client_id)),
        ("client_secret", Some(&client.client_secret)),
        ("audience", client.audience.as_ref()),
    ];
    check_required(texts, at, found);
    found.unless(fits(&client.scopes.join(" ")), &format!("{at}.scopes"), TEXT);
}

fn check_keys(keys: &AwsSigv4, at: &str, found: &mut Problems) {
    let texts = [
        ("access_key_id", Some(&keys.access_key_id)),
        ("secret_access_key", Some(&keys.secret_access_key)),
        ("session_token", keys.session_token.as_ref()),
    ];
    check_required(texts, at, found);

    for (name, word, example) in
        [("region", &keys.region, "eu-west-1"), ("service", &keys.service, "execute-api")]
    {
        let is_word = (1..=NAME_BYTES).contains(&word.len())
            && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
        found.unless(is_word, &format!("{at}.{name}"), format!("must be a name such as {example}"));
    }
}

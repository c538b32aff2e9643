//! Validates the credentials of a monitor or flow step.

use super::Problems;
use super::target::check_url;
use crate::limits::{MAX_CREDENTIAL_BYTES, MAX_NAME_BYTES};
use crate::monitor::{Auth, AwsSigv4, Basic, Oauth2};
use std::collections::BTreeMap;

const INVALID_TEXT_MESSAGE: &str = "must be at most 4096 bytes without control characters";
const REQUIRED_TEXT_MESSAGE: &str = "must be 1 to 4096 bytes without control characters";

/// Validates `auth`, reporting errors under the field `path`. The request's `headers` must not also
/// set `Authorization`.
pub(crate) fn check(
    auth: &Auth,
    path: &str,
    (headers_field, headers): (&str, &BTreeMap<String, String>),
    problems: &mut Problems,
) {
    match auth {
        Auth::Basic(login) => check_login(login, &format!("{path}.basic"), problems),
        Auth::Digest(login) => check_login(login, &format!("{path}.digest"), problems),
        Auth::Oauth2(client) => check_oauth2_client(client, &format!("{path}.oauth2"), problems),
        Auth::AwsSigv4(keys) => check_aws_keys(keys, &format!("{path}.aws_sigv4"), problems),
        Auth::Bearer(token) => {
            problems.require(
                Auth::is_valid_bearer_token(token),
                &format!("{path}.bearer"),
                "must be the token without the Bearer prefix: 1 to 4096 visible ASCII characters, \
                 without spaces, `{{` or `${`",
            );
        }
    }

    let has_authorization_header =
        headers.keys().any(|name| name.eq_ignore_ascii_case("authorization"));
    problems.require(
        !has_authorization_header,
        path,
        format!("cannot be combined with an Authorization header in {headers_field}"),
    );
}

fn is_valid_credential(text: &str) -> bool {
    text.len() <= MAX_CREDENTIAL_BYTES && !text.chars().any(char::is_control)
}

fn check_login(login: &Basic, path: &str, problems: &mut Problems) {
    problems.require(
        is_valid_credential(&login.username) && !login.username.contains(':'),
        &format!("{path}.username"),
        format!("{INVALID_TEXT_MESSAGE} or a colon"),
    );
    problems.require(
        is_valid_credential(&login.password),
        &format!("{path}.password"),
        INVALID_TEXT_MESSAGE,
    );
}

fn check_required(fields: [(&str, Option<&String>); 3], path: &str, problems: &mut Problems) {
    for (name, text) in fields {
        let is_valid = text.is_none_or(|text| !text.is_empty() && is_valid_credential(text));
        problems.require(is_valid, &format!("{path}.{name}"), REQUIRED_TEXT_MESSAGE);
    }
}

fn check_oauth2_client(client: &Oauth2, path: &str, problems: &mut Problems) {
    check_url(&client.token_url, &format!("{path}.token_url"), problems);
    let fields = [
        ("client_id", Some(&client.client_id)),
        ("client_secret", Some(&client.client_secret)),
        ("audience", client.audience.as_ref()),
    ];
    check_required(fields, path, problems);
    problems.require(
        is_valid_credential(&client.scopes.join(" ")),
        &format!("{path}.scopes"),
        INVALID_TEXT_MESSAGE,
    );
}

fn check_aws_keys(keys: &AwsSigv4, path: &str, problems: &mut Problems) {
    let fields = [
        ("access_key_id", Some(&keys.access_key_id)),
        ("secret_access_key", Some(&keys.secret_access_key)),
        ("session_token", keys.session_token.as_ref()),
    ];
    check_required(fields, path, problems);

    for (name, value, example) in
        [("region", &keys.region, "eu-west-1"), ("service", &keys.service, "execute-api")]
    {
        let is_valid = (1..=MAX_NAME_BYTES).contains(&value.len())
            && value.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
        problems.require(
            is_valid,
            &format!("{path}.{name}"),
            format!("must be a name such as {example}"),
        );
    }
}

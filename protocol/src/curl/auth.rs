//! Converts a command's credentials to `http.auth`.

use super::headers::Headers;
use super::report;
use crate::monitor::{Auth, AwsSigv4, Basic};
use percent_encoding::percent_decode_str;
use url::Url;

#[derive(Debug, Default)]
pub(super) struct Credentials<'a> {
    /// The value of `--user`, in the form `user:password`.
    pub(super) user: Option<&'a str>,
    pub(super) is_digest: bool,
    pub(super) bearer: Option<&'a str>,
    /// The value of `--aws-sigv4`, in the form `provider[:provider[:region[:service]]]`.
    pub(super) signature: Option<&'a str>,
}

impl Credentials<'_> {
    /// Builds the monitor's authentication settings, removing any `headers` that they replace.
    pub(super) fn auth(
        &self,
        url: &Url,
        headers: &mut Headers,
        left_out: &mut Vec<String>,
    ) -> Option<Auth> {
        if let Some(header) = headers.take("authorization") {
            if self.user.is_some() || self.bearer.is_some() || !url.username().is_empty() {
                report(left_out, "other credentials than the header `Authorization`");
            }
            return from_header(&header, headers);
        }
        if let Some(token) = self.bearer {
            return from_header(&format!("Bearer {token}"), headers);
        }

        let login = self.login(url, left_out);
        match self.signature {
            Some(providers) => {
                let auth = login.and_then(|login| signature(providers, login, url, headers));
                if auth.is_none() {
                    let form = "`--user` and the form aws:amz:REGION:SERVICE";
                    report(left_out, format!("the option `--aws-sigv4`: it needs {form}"));
                }
                auth
            }
            None if self.is_digest => login.map(Auth::Digest),
            None => login.map(Auth::Basic),
        }
    }

    fn login(&self, url: &Url, left_out: &mut Vec<String>) -> Option<Basic> {
        let Some(user) = self.user else {
            let decoded = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
            let (username, password) = (url.username(), url.password().unwrap_or_default());
            let is_given = !username.is_empty() || !password.is_empty();
            return is_given
                .then(|| Basic { username: decoded(username), password: decoded(password) });
        };

        let (username, password) = user.split_once(':').unwrap_or_else(|| {
            report(left_out, "the password, for which curl would ask: the monitor's is empty");
            (user, "")
        });
        Some(Basic { username: username.to_owned(), password: password.to_owned() })
    }
}

/// Converts an `Authorization` value to bearer authentication. Anything other than a well-formed
/// bearer token is kept as a header.
fn from_header(header: &str, headers: &mut Headers) -> Option<Auth> {
    let is_token = |token: &&str| {
        (1..=crate::limits::CREDENTIAL_BYTES).contains(&token.len())
            && token.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._~+/=".contains(&b))
    };
    let token = header.strip_prefix("Bearer ").filter(is_token);
    if token.is_none() {
        headers.add("Authorization", header);
    }
    token.map(|token| Auth::Bearer(token.to_owned()))
}

fn signature(providers: &str, login: Basic, url: &Url, headers: &mut Headers) -> Option<Auth> {
    let mut parts = providers.split(':');
    // Only AWS is supported, because other providers use different algorithm and header names.
    let is_aws = parts.next()?.eq_ignore_ascii_case("aws")
        && parts.next().is_none_or(|second| second.eq_ignore_ascii_case("amz"));
    if !is_aws {
        return None;
    }

    // Like curl, infer a missing region or service from a host such as
    // `sqs.eu-west-1.amazonaws.com`.
    let label = |at| url.domain()?.split('.').nth(at);
    let region = parts.next().or_else(|| label(1))?.to_owned();
    let service = parts.next().or_else(|| label(0))?.to_owned();

    // Drop any fixed date, because each check is signed with the current time.
    headers.take("x-amz-date");
    Some(Auth::AwsSigv4(AwsSigv4 {
        access_key_id: login.username,
        secret_access_key: login.password,
        session_token: headers.take("x-amz-security-token"),
        region,
        service,
    }))
}

//! Converts a command's credentials to `http.auth`.

use super::headers::Headers;
use super::record_omission;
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
    pub(super) aws_sigv4: Option<&'a str>,
}

impl Credentials<'_> {
    /// Builds the monitor's authentication settings, removing any `headers` that they replace.
    pub(super) fn to_auth(
        &self,
        url: &Url,
        headers: &mut Headers,
        omissions: &mut Vec<String>,
    ) -> Option<Auth> {
        if let Some(header) = headers.take("authorization") {
            if self.user.is_some() || self.bearer.is_some() || !url.username().is_empty() {
                record_omission(
                    omissions,
                    "credentials that conflict with the `Authorization` header",
                );
            }
            return auth_from_header(&header, headers);
        }
        if let Some(token) = self.bearer {
            return auth_from_header(&format!("Bearer {token}"), headers);
        }

        let login = self.basic_credentials(url, omissions);
        match self.aws_sigv4 {
            Some(providers) => {
                let auth = login.and_then(|login| sigv4_auth(providers, login, url, headers));
                if auth.is_none() {
                    let requirement = "`--user` and a value in the format aws:amz:REGION:SERVICE";
                    record_omission(
                        omissions,
                        format!("the `--aws-sigv4` option, which requires {requirement}"),
                    );
                }
                auth
            }
            None if self.is_digest => login.map(Auth::Digest),
            None => login.map(Auth::Basic),
        }
    }

    fn basic_credentials(&self, url: &Url, omissions: &mut Vec<String>) -> Option<Basic> {
        let Some(user) = self.user else {
            let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
            let username = url.username();
            let password = url.password().unwrap_or_default();
            let has_userinfo = !username.is_empty() || !password.is_empty();
            return has_userinfo
                .then(|| Basic { username: decode(username), password: decode(password) });
        };

        let (username, password) = user.split_once(':').unwrap_or_else(|| {
            record_omission(
                omissions,
                "the password that curl would prompt for (the monitor uses an empty password)",
            );
            (user, "")
        });
        Some(Basic { username: username.to_owned(), password: password.to_owned() })
    }
}

/// Converts an `Authorization` value to bearer authentication. Anything other than a well-formed
/// bearer token is kept as a header.
fn auth_from_header(header: &str, headers: &mut Headers) -> Option<Auth> {
    let token = header.strip_prefix("Bearer ").filter(|token| Auth::is_rfc6750_token(token));
    if token.is_none() {
        headers.add("Authorization", header);
    }
    token.map(|token| Auth::Bearer(token.to_owned()))
}

fn sigv4_auth(providers: &str, login: Basic, url: &Url, headers: &mut Headers) -> Option<Auth> {
    let mut parts = providers.split(':');
    // Only AWS is supported, because other providers use different algorithm and header names.
    let is_aws = parts.next()?.eq_ignore_ascii_case("aws")
        && parts.next().is_none_or(|second_provider| second_provider.eq_ignore_ascii_case("amz"));
    if !is_aws {
        return None;
    }

    // Like curl, infer a missing region or service from a host such as
    // `sqs.eu-west-1.amazonaws.com`.
    let host_label = |index| url.domain()?.split('.').nth(index);
    let region = parts.next().or_else(|| host_label(1))?.to_owned();
    let service = parts.next().or_else(|| host_label(0))?.to_owned();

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

//! Implements `http.auth` for all HTTP-based checks.
//!
//! Each check creates an [`AuthSession`], which supplies the authentication headers and updates
//! them if the target rejects the request.

mod digest;
mod fetch;
mod tokens;

pub(super) use tokens::TokenCache;

use super::ProbeContext;
use super::deadline::Deadline;
use super::failure::Failure;
use ::http::{HeaderName, HeaderValue};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use hyperverge_protocol::monitor::{Auth, MonitorSpec};
use hyperverge_protocol::sigv4::{self, Request};
use tokens::TokenClient;

/// Credentials whose header values vary between requests.
#[derive(Debug)]
pub(super) enum Credentials {
    /// Digest authentication or AWS SigV4, which are computed for each request.
    Computed(Auth),
    Token(TokenClient),
}

impl Credentials {
    /// Returns `None` if the monitor has no credentials, or only needs a [`static_header`].
    pub(super) fn new(
        context: &ProbeContext,
        spec: &MonitorSpec,
    ) -> Result<Option<Box<Self>>, Failure> {
        Ok(Some(Box::new(match &spec.http.auth {
            None | Some(Auth::Basic(_) | Auth::Bearer(_)) => return Ok(None),
            Some(Auth::Oauth2(client)) => Self::Token(TokenClient::new(context, spec, client)?),
            Some(auth @ (Auth::Digest(_) | Auth::AwsSigv4(_))) => Self::Computed(auth.clone()),
        })))
    }

    /// Starts authentication for one check, waiting for a token if needed. The wait is excluded
    /// from the check's timing.
    pub(super) async fn start_session(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
    ) -> Result<AuthSession<'_>, Failure> {
        let token = match self {
            Self::Token(client) => Some(client.token(context, deadline).await?),
            Self::Computed(_) => None,
        };
        Ok(AuthSession { credentials: self, token, rejected_token: None })
    }
}

/// The authentication state of a single check.
#[derive(Debug)]
pub(super) struct AuthSession<'a> {
    credentials: &'a Credentials,
    token: Option<HeaderValue>,
    /// The token that was rejected and replaced during this check.
    rejected_token: Option<HeaderValue>,
}

impl AuthSession<'_> {
    /// Returns the authentication headers. `request` is only called if a signature is needed.
    pub(super) fn headers<'r>(
        &self,
        context: &ProbeContext,
        request: impl FnOnce() -> Request<'r>,
    ) -> Vec<(HeaderName, HeaderValue)> {
        let Credentials::Computed(Auth::AwsSigv4(keys)) = self.credentials else {
            return self
                .token
                .iter()
                .map(|token| (::http::header::AUTHORIZATION, token.clone()))
                .collect();
        };
        let signature_headers = sigv4::sign(keys, &request(), context.0.time.unix_ms()).into_iter();
        signature_headers
            .filter_map(|(name, value)| {
                Some((HeaderName::from_static(name), sensitive_header(value)?))
            })
            .collect()
    }

    /// Computes the response to a digest authentication challenge.
    pub(super) fn digest_response(
        &self,
        challenges: &str,
        request: &Request<'_>,
    ) -> Option<HeaderValue> {
        let Credentials::Computed(Auth::Digest(login)) = self.credentials else { return None };
        digest::respond(login, challenges, request)
    }

    /// Tries to replace a rejected token, at most once per check. Returns `true` if the request
    /// should be retried.
    pub(super) async fn refresh_token(
        &mut self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
    ) -> Result<bool, Failure> {
        let (Credentials::Token(client), Some(sent_token), None) =
            (self.credentials, &self.token, &self.rejected_token)
        else {
            return Ok(false);
        };
        let Some(new_token) = client.replace_rejected_token(context, sent_token, deadline).await?
        else {
            return Ok(false);
        };
        self.rejected_token = self.token.replace(new_token);
        Ok(true)
    }

    /// Records that the target accepted the credentials.
    pub(super) fn mark_accepted(&self) {
        if let (Credentials::Token(client), Some(sent_token)) = (self.credentials, &self.token) {
            client.mark_accepted(sent_token);
        }
    }

    /// Returns the tokens used by this check, so that they can be redacted.
    pub(super) fn into_tokens(self) -> impl Iterator<Item = String> + use<> {
        let strip_scheme =
            |value: HeaderValue| Some(value.to_str().ok()?.split_once(' ')?.1.to_owned());
        self.token.into_iter().chain(self.rejected_token).filter_map(strip_scheme)
    }
}

/// Returns the `Authorization` header value if it is the same for every request.
pub(super) fn static_header(auth: &Auth) -> Option<HeaderValue> {
    match auth {
        Auth::Basic(pair) => basic_header(&pair.username, &pair.password),
        Auth::Bearer(token) => sensitive_header(format!("Bearer {token}")),
        Auth::Digest(_) | Auth::Oauth2(_) | Auth::AwsSigv4(_) => None,
    }
}

/// Builds a header value for Basic authentication (RFC 7617).
fn basic_header(user: &str, password: &str) -> Option<HeaderValue> {
    sensitive_header(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
}

fn sensitive_header(text: String) -> Option<HeaderValue> {
    let mut value = HeaderValue::try_from(text).ok()?;
    value.set_sensitive(true);
    Some(value)
}

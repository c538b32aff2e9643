//! `http.auth`, for every kind that speaks HTTP.
//!
//! A check makes one [`Login`] for its request. It asks that for the header, and again after a
//! refusal.

mod digest;
mod fetch;
mod tokens;

pub(super) use tokens::Tokens;

use super::ProbeContext;
use super::deadline::Deadline;
use super::failure::Failure;
use ::http::{HeaderName, HeaderValue};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use hyperverge_protocol::monitor::{Auth, MonitorSpec};
use hyperverge_protocol::sigv4::{self, Request};
use tokens::TokenClient;

/// The credentials of a monitor that change from request to request.
#[derive(Debug)]
pub(super) enum Credentials {
    /// Digest authentication, or a signature.
    Computed(Auth),
    Token(TokenClient),
}

impl Credentials {
    /// `None` if the monitor has none, or only [`fixed`] ones.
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

    /// Waits for a token if one is needed. That time does not count for the check.
    pub(super) async fn login(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
    ) -> Result<Login<'_>, Failure> {
        let token = match self {
            Self::Token(client) => Some(client.token(context, deadline).await?),
            Self::Computed(_) => None,
        };
        Ok(Login { credentials: self, token, refused: None })
    }
}

/// The credentials within one check.
#[derive(Debug)]
pub(super) struct Login<'a> {
    credentials: &'a Credentials,
    token: Option<HeaderValue>,
    /// The token that this check has replaced.
    refused: Option<HeaderValue>,
}

impl Login<'_> {
    /// The headers that `request` gets. It is only made if a signature needs it.
    pub(super) fn headers<'r>(
        &self,
        context: &ProbeContext,
        request: impl FnOnce() -> Request<'r>,
    ) -> Vec<(HeaderName, HeaderValue)> {
        let Credentials::Computed(Auth::AwsSigv4(keys)) = self.credentials else {
            return self
                .token
                .iter()
                .map(|it| (::http::header::AUTHORIZATION, it.clone()))
                .collect();
        };
        let signed = sigv4::sign(keys, &request(), context.0.time.unix_ms()).into_iter();
        signed
            .filter_map(|(name, value)| Some((HeaderName::from_static(name), secret(value)?)))
            .collect()
    }

    /// The answer to the challenges of a refusal, for digest authentication.
    pub(super) fn answer(&self, challenges: &str, request: &Request<'_>) -> Option<HeaderValue> {
        let Credentials::Computed(Auth::Digest(login)) = self.credentials else { return None };
        digest::answer(login, challenges, request)
    }

    /// The target has refused the request. Returns whether there is a new token to try, once.
    pub(super) async fn renew(
        &mut self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
    ) -> Result<bool, Failure> {
        let (Credentials::Token(client), Some(sent), None) =
            (self.credentials, &self.token, &self.refused)
        else {
            return Ok(false);
        };
        let Some(new) = client.replace(context, sent, deadline).await? else { return Ok(false) };
        self.refused = self.token.replace(new);
        Ok(true)
    }

    /// The target has not refused the request.
    pub(super) fn accept(&self) {
        if let (Credentials::Token(client), Some(sent)) = (self.credentials, &self.token) {
            client.accept(sent);
        }
    }

    /// The tokens that it has used, to redact them.
    pub(super) fn into_tokens(self) -> impl Iterator<Item = String> + use<> {
        let text = |value: HeaderValue| Some(value.to_str().ok()?.split_once(' ')?.1.to_owned());
        self.token.into_iter().chain(self.refused).filter_map(text)
    }
}

/// The value of `Authorization`, if it is the same for every request.
pub(super) fn fixed(auth: &Auth) -> Option<HeaderValue> {
    match auth {
        Auth::Basic(pair) => basic(&pair.username, &pair.password),
        Auth::Bearer(token) => secret(format!("Bearer {token}")),
        Auth::Digest(_) | Auth::Oauth2(_) | Auth::AwsSigv4(_) => None,
    }
}

/// The value of a header for Basic authentication (RFC 7617).
fn basic(user: &str, password: &str) -> Option<HeaderValue> {
    secret(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
}

fn secret(text: String) -> Option<HeaderValue> {
    let mut value = HeaderValue::try_from(text).ok()?;
    value.set_sensitive(true);
    Some(value)
}

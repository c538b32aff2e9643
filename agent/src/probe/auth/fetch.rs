//! Fetches OAuth access tokens using the client credentials grant (RFC 6749, section 4.4).

use crate::probe::deadline::timed;
use crate::probe::failure::Failure;
use crate::probe::http::{HttpProbe, Session, request_to};
use crate::probe::{CheckId, Probe, ProbeContext};
use ::http::HeaderValue;
use futures_util::future::BoxFuture;
use hyperverge_agent_core::token::TokenResponse;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::failure::{Context, FailureMessage};
use hyperverge_protocol::monitor::{Auth, Basic, Method, MonitorSpec, Oauth2, StatusRange};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use url::form_urlencoded::{Serializer, byte_serialize};

const TIMEOUT: Span = Span::from_secs(8);
/// Maximum length of an OAuth error code, such as `invalid_client`, to include in a message.
const ERROR_BYTES: usize = 40;

/// A prepared token request for one client authentication method.
#[derive(Debug)]
struct Call {
    probe: HttpProbe,
    /// A fallback that uses the public roots, because the monitor's `tls.ca` may only cover its
    /// target.
    with_public_roots: Option<HttpProbe>,
}

#[derive(Debug)]
pub(super) struct TokenServer {
    pub(super) shown: String,
    /// One request with the credentials in a header, and one with them in the body. Servers differ
    /// in which they accept.
    calls: [Call; 2],
    /// Index of the request that last succeeded.
    preferred: AtomicUsize,
}

/// An OAuth error response (RFC 6749, section 5.2).
#[derive(Deserialize)]
struct ErrorAnswer {
    error: String,
}

/// Builds an `unsupported` failure, because a token server error doesn't mean that the target is
/// down.
pub(super) fn unavailable(shown: &str, why: impl Into<FailureMessage>) -> Failure {
    Failure::unsupported(
        Reason::TokenServer,
        why.into().with_context(Context::TokenRequest { server: shown.to_owned() }),
    )
}

impl TokenServer {
    /// Prepares the token requests. Also returns a cache key, which is equal for monitors that send
    /// identical requests.
    pub(super) fn new(
        context: &ProbeContext,
        spec: &MonitorSpec,
        client: &Oauth2,
    ) -> Result<([u8; 32], Self), Failure> {
        let [in_header, in_body] = [false, true].map(|in_body| request(spec, client, in_body));
        let key = Sha256::digest(serde_json::to_vec(&in_body).unwrap_or_default()).into();
        let prepare = |mut call: MonitorSpec| {
            let probe = HttpProbe::prepare(context, &call)?;
            let public = call.tls.ca.take().map(|_| HttpProbe::prepare(context, &call));
            Ok::<_, Failure>(Call { probe, with_public_roots: public.transpose()? })
        };
        let calls = [prepare(in_header)?, prepare(in_body)?];
        let shown = spec.token_server().unwrap_or_default();
        Ok((key, Self { shown, calls, preferred: 0.into() }))
    }

    /// Fetches a token, returning the `Authorization` value and its lifetime in milliseconds.
    ///
    /// The future is boxed because it is recursive: an HTTP request can itself wait for a token.
    pub(super) fn fetch<'a>(
        &'a self,
        context: &'a ProbeContext,
    ) -> BoxFuture<'a, Result<(HeaderValue, i64), Failure>> {
        Box::pin(async move {
            let first = self.preferred.load(Relaxed);
            let mut answer = self.ask(context, &self.calls[first]).await?;
            // Some servers reject credentials with HTTP 200 and an `error` field.
            if matches!(answer.0, 400 | 401 | 403)
                || error_word(&answer.1).is_some() && answer.0 == 200
            {
                let second = self.ask(context, &self.calls[1 - first]).await?;
                if read(second.0, &second.1).is_ok() {
                    self.preferred.store(1 - first, Relaxed);
                    answer = second;
                }
            }
            read(answer.0, &answer.1).map_err(|why| unavailable(&self.shown, why))
        })
    }

    async fn ask(&self, context: &ProbeContext, call: &Call) -> Result<(u16, Vec<u8>), Failure> {
        let mut answer = send(context, &call.probe).await;
        let is_foreign = |it: &Failure| {
            matches!(it.reason, Reason::TlsUnknownIssuer | Reason::TlsIncompleteChain)
        };
        if let Some(probe) = &call.with_public_roots
            && answer.as_ref().is_err_and(is_foreign)
        {
            answer = send(context, probe).await.or(answer);
        }
        answer.map_err(|failure| match failure.outcome {
            Outcome::Fail | Outcome::Degraded => unavailable(&self.shown, failure.into_message()),
            _ => failure.named(&format!("the token server {}: ", self.shown)),
        })
    }
}

/// Sends a token request, and returns the response status and body.
async fn send(context: &ProbeContext, probe: &HttpProbe) -> Result<(u16, Vec<u8>), Failure> {
    let (check, mut session) =
        (CheckId { monitor_name: "", region: "", slot: 0, trace: None }, Session::keeping_answer());
    let ended = timed!(TIMEOUT, |deadline, seen| {
        probe.ask(context, &check, None, &mut session, &mut deadline, &mut seen).await
    });
    ended.judged.map(|()| (ended.seen.status.unwrap_or_default(), session.take_answer().body))
}

/// Parses a token response. Errors never quote the body, which may echo the client secret.
fn read(status: u16, body: &[u8]) -> Result<(HeaderValue, i64), String> {
    let error_suffix = || error_word(body).map(|code| format!(" ({code})")).unwrap_or_default();
    if status / 100 != 2 {
        return Err(format!("it answers {status}{}", error_suffix()));
    }
    let answer =
        serde_json::from_slice::<TokenResponse>(body).ok().filter(|it| !it.access_token.is_empty());
    let answer = answer.ok_or_else(|| {
        format!("its answer is not JSON with an `access_token`{}", error_suffix())
    })?;
    let value = super::secret(format!("Bearer {}", answer.access_token));
    Ok((value.ok_or("its token does not fit into a header")?, answer.lifetime_ms()))
}

fn error_word(body: &[u8]) -> Option<String> {
    let ErrorAnswer { error } = serde_json::from_slice(body).ok()?;
    let is_word = error.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
    (is_word && (1..=ERROR_BYTES).contains(&error.len())).then_some(error)
}

fn request(spec: &MonitorSpec, client: &Oauth2, in_body: bool) -> MonitorSpec {
    let mut call = request_to(spec, &client.token_url);
    // Offer the client certificate for certificate-bound tokens (RFC 8705). It is only sent if the
    // server requests it.
    (call.tls.certificate, call.tls.key) = (spec.tls.certificate.clone(), spec.tls.key.clone());

    let scope = client.scopes.join(" ");
    let mut pairs = vec![("grant_type", "client_credentials")];
    pairs.extend((!scope.is_empty()).then_some(("scope", scope.as_str())));
    pairs.extend(client.audience.as_deref().map(|audience| ("audience", audience)));
    if in_body {
        pairs
            .extend([("client_id", &*client.client_id), ("client_secret", &*client.client_secret)]);
    }

    // Credentials must be form-encoded before use in Basic authentication (RFC 6749, section
    // 2.3.1).
    let encoded = |text: &str| byte_serialize(text.as_bytes()).collect();
    let login =
        Basic { username: encoded(&client.client_id), password: encoded(&client.client_secret) };
    let headers =
        [("accept", "application/json"), ("content-type", "application/x-www-form-urlencoded")];

    let http = &mut call.http;
    (http.method, http.redirects, http.identify) = (Method::Post, 0, false);
    http.auth = (!in_body).then_some(Auth::Basic(login));
    http.headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    http.body = Some(Serializer::new(String::new()).extend_pairs(pairs).finish());
    call.expect.status = vec![StatusRange { first: 200, last: 599 }];
    call
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_server_of_another_host_gets_the_certificate_but_no_pin() {
        let mut spec = MonitorSpec::http("a", "https://api.example/");
        (spec.tls.certificate, spec.tls.key) = (Some("chain".into()), Some("key".into()));
        spec.tls.pins = vec!["00".repeat(32)];
        let client =
            r#"{"token_url":"https://login.example/","client_id":"a","client_secret":"b"}"#;
        let tls = request(&spec, &serde_json::from_str(client).expect("a client"), false).tls;
        assert_eq!(
            (tls.certificate, tls.key, tls.pins),
            (spec.tls.certificate, spec.tls.key, vec![])
        );
    }
}

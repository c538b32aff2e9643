//! Asks a token server for a token, with client credentials (RFC 6749, section 4.4).

use crate::probe::deadline::timed;
use crate::probe::failure::Failure;
use crate::probe::http::{HttpProbe, Session, request_to};
use crate::probe::{CheckId, Probe, ProbeContext};
use ::http::HeaderValue;
use futures_util::future::BoxFuture;
use hyperverge_agent_core::token::TokenAnswer;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::failure::{Context, FailureMessage};
use hyperverge_protocol::monitor::{Auth, Basic, Method, MonitorSpec, Oauth2, StatusRange};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use url::form_urlencoded::{Serializer, byte_serialize};

const TIMEOUT: Span = Span::from_secs(8);
/// The longest word of an error, such as `invalid_client`, that a message shows.
const ERROR_BYTES: usize = 40;

/// One way to ask.
#[derive(Debug)]
struct Call {
    probe: HttpProbe,
    /// The monitor's own `tls.ca` may be only for its target, so the public roots get a try too.
    with_public_roots: Option<HttpProbe>,
}

#[derive(Debug)]
pub(super) struct TokenServer {
    pub(super) shown: String,
    /// With the credentials in a header, and in the body. Servers differ in which they take.
    calls: [Call; 2],
    /// The one that worked last.
    preferred: AtomicUsize,
}

/// RFC 6749, section 5.2.
#[derive(Deserialize)]
struct ErrorAnswer {
    error: String,
}

/// A failing token server says nothing about the target.
pub(super) fn unavailable(shown: &str, why: impl Into<FailureMessage>) -> Failure {
    Failure::unsupported(
        Reason::TokenServer,
        why.into().with_context(Context::TokenRequest { server: shown.to_owned() }),
    )
}

impl TokenServer {
    /// Also returns a digest that is the same for monitors that ask in the same way.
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

    /// The value of `Authorization`, and its life in ms. In a box, because a request may itself
    /// wait for a token, which makes the type recursive.
    pub(super) fn fetch<'a>(
        &'a self,
        context: &'a ProbeContext,
    ) -> BoxFuture<'a, Result<(HeaderValue, i64), Failure>> {
        Box::pin(async move {
            let first = self.preferred.load(Relaxed);
            let mut answer = self.ask(context, &self.calls[first]).await?;
            // Some servers refuse with 200 and an `error`.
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
        if let Some(probe) =
            call.with_public_roots.as_ref().filter(|_| answer.as_ref().is_err_and(is_foreign))
        {
            answer = send(context, probe).await.or(answer);
        }
        answer.map_err(|failure| match failure.outcome {
            Outcome::Fail | Outcome::Degraded => unavailable(&self.shown, failure.into_message()),
            _ => failure.named(&format!("the token server {}: ", self.shown)),
        })
    }
}

/// The status and the body of the answer.
async fn send(context: &ProbeContext, probe: &HttpProbe) -> Result<(u16, Vec<u8>), Failure> {
    let (check, mut session) =
        (CheckId { monitor_name: "", region: "", slot: 0, trace: None }, Session::keeping_answer());
    let ended = timed!(TIMEOUT, |deadline, seen| {
        probe.ask(context, &check, None, &mut session, &mut deadline, &mut seen).await
    });
    ended.judged.map(|()| (ended.seen.status.unwrap_or_default(), session.take_answer().body))
}

/// Messages never quote the answer, which may repeat the secret.
fn read(status: u16, body: &[u8]) -> Result<(HeaderValue, i64), String> {
    let word = || error_word(body).map(|word| format!(" ({word})")).unwrap_or_default();
    if status / 100 != 2 {
        return Err(format!("it answers {status}{}", word()));
    }
    let answer =
        serde_json::from_slice::<TokenAnswer>(body).ok().filter(|it| !it.access_token.is_empty());
    let answer =
        answer.ok_or_else(|| format!("its answer is not JSON with an `access_token`{}", word()))?;
    let value = super::secret(format!("Bearer {}", answer.access_token));
    Ok((value.ok_or("its token does not fit into a header")?, answer.life_ms()))
}

fn error_word(body: &[u8]) -> Option<String> {
    let ErrorAnswer { error } = serde_json::from_slice(body).ok()?;
    let is_word = error.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
    (is_word && (1..=ERROR_BYTES).contains(&error.len())).then_some(error)
}

fn request(spec: &MonitorSpec, client: &Oauth2, in_body: bool) -> MonitorSpec {
    let mut call = request_to(spec, &client.token_url);
    // RFC 8705 binds a token to the certificate. A server gets it only if it asks for one.
    (call.tls.certificate, call.tls.key) = (spec.tls.certificate.clone(), spec.tls.key.clone());
    let scope = client.scopes.join(" ");
    let mut pairs = vec![("grant_type", "client_credentials")];
    pairs.extend((!scope.is_empty()).then_some(("scope", scope.as_str())));
    pairs.extend(client.audience.as_deref().map(|audience| ("audience", audience)));
    if in_body {
        pairs
            .extend([("client_id", &*client.client_id), ("client_secret", &*client.client_secret)]);
    }
    // RFC 6749, section 2.3.1.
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

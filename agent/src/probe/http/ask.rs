//! Sends a request, following redirects and responding to authentication challenges.

use super::exchange::version;
use super::redirect::{self, Hop};
use super::{Aim, HttpProbe, Session, listed};
use crate::probe::auth::Login;
use crate::probe::deadline::Deadline;
use crate::probe::dial::add;
use crate::probe::failure::Failure;
use crate::probe::{CheckId, ProbeContext};
use ::http::StatusCode;
use ::http::header::WWW_AUTHENTICATE;
use ::http::response::Parts;
use hyperverge_agent_core::secrets::{secrets_in_headers, sanitise_headers};
use hyperverge_protocol::outcome::{HttpFacts, Observation, Outcome, Reason};

/// gRPC's `UNAUTHENTICATED` status code, which is sent with HTTP status 200.
const GRPC_UNAUTHENTICATED: &str = "16";

impl HttpProbe {
    /// Sends a request, follows redirects and evaluates the final response.
    ///
    /// If `prepared` is `None`, the monitor's configured request is sent.
    pub(in crate::probe) async fn ask(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        aim: Option<&Aim>,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let mut login = match &self.credentials {
            Some(credentials) => Some(credentials.login(context, deadline).await?),
            None => None,
        };
        let request = (aim.unwrap_or(&self.own), &mut login);
        let asked = self.follow(context, check, request, session, deadline, seen).await;
        session.received.extend(login.into_iter().flat_map(Login::into_tokens));
        asked
    }

    async fn follow(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        (Aim { first, template }, login): (&Aim, &mut Option<Login<'_>>),
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let mut hop: Hop = first.clone();
        loop {
            let (before, own_host) =
                (seen.phases, hop.target.url.host() == first.target.url.host());
            let mut exchange = self.way.open(context, &hop, own_host, deadline, seen).await?;
            let proxy = self.way.proxy(context, &hop.target, own_host)?;
            let login = login.as_mut().filter(|_| !hop.foreign);
            let mut request = template.request(&hop, check, &session.jar, proxy);
            if let Some(login) = &login {
                let added = login.headers(context, || template.signed_parts(&hop));
                request
                    .headers_mut()
                    .extend(added.into_iter().map(|(name, value)| (Some(name), value)));
            }

            let sent = exchange.send(request, deadline).await;
            add(&mut seen.phases.processing, exchange.processing());
            let head = sent?;
            seen.status = Some(head.status.as_u16());
            let version = version(&head).to_owned();
            seen.details_mut().http = Some(HttpFacts { version, ..HttpFacts::default() });

            if head.status == StatusCode::PROXY_AUTHENTICATION_REQUIRED
                && let Some(proxy) = proxy.filter(|proxy| proxy.reads(&hop.target))
            {
                return Err(proxy.refusal());
            }
            if let Some(login) = login {
                let challenges = challenges(&head).filter(|_| hop.login.is_none());
                if let Some(answer) =
                    challenges.and_then(|it| login.answer(&it, &template.signed_parts(&hop)))
                {
                    hop.login = Some(answer);
                    continue;
                }
                if !self.is_refusal(&head) {
                    login.accept();
                } else if login.renew(context, deadline).await? {
                    seen.phases = before;
                    continue;
                }
            }

            let next = match self.redirects {
                0 => None,
                _ => redirect::next(&hop, &head, !template.body.is_empty())
                    .map_err(|failure| keep_headers(failure, &head, seen))?,
            };
            let Some(next) = next else {
                if self.step.is_some() || session.preview.is_some() {
                    session.note_answer(&hop.target.url, &head);
                }
                let judged = self.finish(context, exchange, &head, session, deadline, seen).await;
                if judged.is_err() {
                    session.received.extend(secrets_in_headers(&listed(&head)));
                }
                return judged.map_err(|it| keep_headers(self.with_node(it, &head), &head, seen));
            };

            if seen.redirects >= self.redirects {
                let message = format!("redirected more than {} times", self.redirects);
                return Err(keep_headers(
                    Failure::target(Reason::RedirectLimit, message),
                    &head,
                    seen,
                ));
            }

            let next = next.judged(self.redirects_within.as_deref(), &context.0.egress)?;
            session.jar.take(&hop.target.url, &head.headers);
            hop = next;
            seen.redirects += 1;
        }
    }

    /// Returns `true` if the target unexpectedly rejected the credentials.
    fn is_refusal(&self, head: &Parts) -> bool {
        let is_unexpected = self.judge.check_status(head.status.as_u16()).is_err();
        (head.status == StatusCode::UNAUTHORIZED && is_unexpected)
            || head.headers.get("grpc-status").is_some_and(|code| code == GRPC_UNAUTHENTICATED)
    }
}

/// Records the response headers in the observation if the response fails the check.
fn keep_headers(failure: Failure, head: &Parts, seen: &mut Observation) -> Failure {
    if let Some(http) = seen.details_mut().http.as_mut()
        && failure.outcome == Outcome::Fail
    {
        http.headers = sanitise_headers(&listed(head));
    }
    failure
}

/// Returns the `WWW-Authenticate` challenges of a 401 response, separated by commas.
fn challenges(head: &Parts) -> Option<String> {
    let asked = head.headers.get_all(WWW_AUTHENTICATE).iter().filter_map(|it| it.to_str().ok());
    (head.status == StatusCode::UNAUTHORIZED).then(|| asked.collect::<Vec<_>>().join(", "))
}

//! Connects to a server and runs a protocol exchange.

use super::Dialogue;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::dial::dial;
use crate::probe::endpoint::Target;
use crate::probe::failure::Failure;
use crate::probe::http::Tunnel;
use crate::probe::route::Route;
use crate::probe::tcp::{Secure, secure};
use crate::probe::{ProbeContext, starttls};
use hyperverge_agent_core::judge::{ResponseData, Evaluator};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{MonitorSpec, Security, StartTls};
use hyperverge_protocol::outcome::{Observation, Reason};

/// A monitor's connection settings and the rules for evaluating the result.
#[derive(Debug)]
pub(super) struct Server {
    target: Target,
    route: Route,
    /// Set if the monitor has a proxy.
    tunnel: Option<Box<Tunnel>>,
    /// Set if TLS is used.
    tls: Option<Secure>,
    starttls: Option<StartTls>,
    judge: Evaluator,
    pub(super) timeout: Span,
}

impl Server {
    /// Prepares a connection to `address`, using `default_port` if it doesn't include a port.
    pub(super) fn new(
        context: &ProbeContext,
        spec: &MonitorSpec,
        (place, port): (&str, u16),
        security: Security,
        starttls: Option<StartTls>,
    ) -> Result<Self, Failure> {
        let judge = Evaluator::new(spec)
            .map_err(|rule| Failure::unsupported(Reason::UnsupportedSpec, rule.to_string()))?;
        let target = Target::new(place, Some(port), &context.0.egress)?;
        let tls = (security != Security::None).then(|| secure(context, spec, &target));
        Ok(Self {
            tls: tls.transpose()?,
            starttls: starttls.filter(|_| security == Security::Starttls),
            target,
            route: Route::new(&spec.network),
            tunnel: Tunnel::new(context, spec)?,
            judge,
            timeout: spec.timeout(),
        })
    }

    pub(super) async fn check(
        &self,
        dialogue: &impl Dialogue,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (destination, port) = (&self.target.destination, self.target.port);
        let shown = &self.target.shown;
        let mut talk = if let Some(tunnel) = &self.tunnel {
            // Box this large future, since most checks don't use a proxy.
            let opened = Box::pin(tunnel.open(context, self.tls.as_ref(), deadline, seen));
            Conversation::through(opened.await?, shown)
        } else {
            Conversation::new(
                dial(context, &self.route, destination, port, deadline, seen).await?,
                shown,
            )
        };

        let talked = self.talk(dialogue, &mut talk, deadline, seen).await;
        talk.note(seen);
        // Don't keep a sample on failure, because responses may contain details of the user's
        // account.
        talked?;
        Ok(self.judge.evaluate(seen, &ResponseData::default(), context.0.time.unix_ms())?)
    }

    async fn talk<D: Dialogue>(
        &self,
        dialogue: &D,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        if let (Some(tls), None) = (&self.tls, &self.tunnel) {
            starttls::secure(self.starttls, tls, talk, deadline, seen).await?;
        }

        let talked = dialogue.converse(talk, deadline, seen).await;
        let is_there = match &talked {
            Ok(()) => true,
            Err(failure) => {
                matches!(failure.reason, Reason::Of(_) | Reason::Response | Reason::Status)
            }
        };
        if is_there && dialogue.has_to_leave() {
            let left = starttls::say_goodbye(D::GOODBYE, talk, deadline).await;
            return talked.and(left);
        }
        talked
    }
}

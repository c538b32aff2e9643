//! Connects to a server and runs a protocol exchange.

use super::Dialogue;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::dial::dial;
use crate::probe::endpoint::Target;
use crate::probe::failure::Failure;
use crate::probe::http::Tunnel;
use crate::probe::route::Route;
use crate::probe::tcp::{TlsParams, tls_params};
use crate::probe::{ProbeContext, starttls};
use hyperverge_agent_core::evaluator::{Evaluator, ResponseData};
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
    tls: Option<TlsParams>,
    starttls: Option<StartTls>,
    pub(super) evaluator: Evaluator,
    pub(super) timeout: Span,
}

impl Server {
    /// Prepares a connection to `address`, using `default_port` if it doesn't include a port.
    pub(super) fn new(
        context: &ProbeContext,
        spec: &MonitorSpec,
        address: &str,
        default_port: u16,
        security: Security,
        starttls: Option<StartTls>,
    ) -> Result<Self, Failure> {
        let evaluator = Evaluator::new(spec)
            .map_err(|error| Failure::unsupported(Reason::UnsupportedSpec, error.to_string()))?;
        let target = Target::new(address, Some(default_port), &context.0.egress)?;
        let tls = (security != Security::None).then(|| tls_params(context, spec, &target));
        Ok(Self {
            tls: tls.transpose()?,
            starttls: starttls.filter(|_| security == Security::Starttls),
            target,
            route: Route::new(&spec.network),
            tunnel: Tunnel::new(context, spec)?,
            evaluator,
            timeout: spec.timeout(),
        })
    }

    pub(super) async fn check(
        &self,
        dialogue: &impl Dialogue,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let destination = &self.target.destination;
        let port = self.target.port;
        let display_name = &self.target.display_name;
        let mut conn = if let Some(tunnel) = &self.tunnel {
            // Box this large future, since most checks don't use a proxy.
            let open_future =
                Box::pin(tunnel.open(context, self.tls.as_ref(), deadline, observation));
            Conversation::from_tunnel(open_future.await?, display_name)
        } else {
            Conversation::new(
                dial(context, &self.route, destination, port, deadline, observation).await?,
                display_name,
            )
        };

        let result = self.run_exchange(dialogue, &mut conn, deadline, observation).await;
        conn.record_timings(observation);
        // Don't store a response excerpt on failure, because responses may contain details of the
        // user's account.
        result?;
        Ok(self.evaluator.evaluate(
            observation,
            &ResponseData::default(),
            context.0.time.unix_ms(),
        )?)
    }

    async fn run_exchange<D: Dialogue>(
        &self,
        dialogue: &D,
        conn: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        if let (Some(tls), None) = (&self.tls, &self.tunnel) {
            starttls::upgrade(self.starttls, tls, conn, deadline, observation).await?;
        }

        let result = dialogue.exchange(conn, deadline, observation).await;
        let is_connected = match &result {
            Ok(()) => true,
            Err(failure) => {
                matches!(failure.reason, Reason::Of(_) | Reason::Response | Reason::Status)
            }
        };
        if is_connected && dialogue.needs_quit() {
            let quit_result = starttls::send_quit(D::QUIT_COMMAND, conn, deadline).await;
            return result.and(quit_result);
        }
        result
    }
}

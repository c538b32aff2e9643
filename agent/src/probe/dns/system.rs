//! Queries the system's name servers.
//!
//! These servers belong to the agent's host, so their failures are never blamed on the target (see
//! [`own_servers`]). They may also resolve internal names, so a response is withheld if it contains
//! an address that the egress policy forbids, just as for a check that connects to it (see
//! [`crate::probe::route`]).

use super::answer::Reply;
use super::query::Question;
use super::{DnsProbe, add_measurements, udp};
use crate::clock;
use crate::probe::deadline::{Deadline, Phase};
use crate::probe::failure::Failure;
use crate::probe::in_order::{self, Worth};
use crate::probe::route::denied_name_failure;
use crate::probe::{ProbeContext, limits, own_servers};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Instant;

const NOERROR: &str = "NOERROR";
/// Response codes that show that the server is working.
const HEALTHY_RCODES: [&str; 2] = [NOERROR, "NXDOMAIN"];
/// Response codes that may be caused by the server itself rather than the queried name.
const AMBIGUOUS_RCODES: [&str; 2] = ["SERVFAIL", "REFUSED"];

/// Checks that `question` may be sent to the system's name servers. A reverse lookup requires the
/// egress policy to allow its address.
pub(super) fn check_query_allowed(
    question: &Question,
    egress: &EgressPolicy,
) -> Result<(), Failure> {
    let result =
        question.reverse_lookup_address().map_or(Ok(()), |address| egress.check_address(address));
    // The address comes from the monitor, so it is safe to include in the message.
    result.map_err(|error| Failure::policy(Reason::PolicyAddress, &error))
}

impl DnsProbe {
    /// Queries the system's name servers.
    pub(super) async fn query_system(
        &self,
        question: &Question,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Reply, Failure> {
        let name_servers = &context.0.name_servers;
        let servers = name_servers.for_family(self.family)?;
        let start_ms = clock::boot_ms();
        let health_check = any_server_responds(&servers, deadline.expires_at(), self.timeout);
        let lookup = self.query_in_order(question, &servers, deadline.expires_at(), observation);
        let reply = match name_servers.health.run_with_health_check(lookup, health_check).await {
            Ok(reply) => reply,
            Err(failure)
                if failure.reason == Reason::DnsTimeout
                    && name_servers.health.is_stale(start_ms) =>
            {
                return Err(own_servers::unresponsive_failure());
            }
            Err(failure) => return Err(reclassify_connect_failure(failure)),
        };

        let code = reply.facts.rcode.as_str();
        if HEALTHY_RCODES.contains(&code) {
            name_servers.health.record_response();
        }
        if AMBIGUOUS_RCODES.contains(&code)
            && !self.is_server_healthy(context, start_ms, deadline, observation).await
        {
            return Err(own_servers::unhealthy_failure());
        }

        context.0.egress.check_addresses(&reply.addresses).map_err(|error| {
            // Clear the response size and the server's address, so that nothing about the blocked
            // response is revealed.
            (observation.body_bytes, observation.address) = (0, None);
            denied_name_failure(&self.target, &error)
        })?;
        Ok(reply)
    }

    async fn query_in_order(
        &self,
        question: &Question,
        servers: &[SocketAddr],
        end: Instant,
        observation: &mut Observation,
    ) -> Result<Reply, Failure> {
        let mut queries = Vec::new();
        for server in servers {
            queries.push(self.query_separately(question, *server, end));
        }
        let worth = |(result, _): &(Result<Reply, Failure>, Observation)| match result {
            Ok(reply) if !HEALTHY_RCODES.contains(&reply.facts.rcode.as_str()) => Worth::Failure,
            Ok(reply) if reply.facts.rcode != NOERROR => Worth::Negative,
            Ok(reply) if reply.is_referral => Worth::Failure,
            Ok(_) => Worth::Records,
            Err(_) => Worth::NoResponse,
        };
        let response = in_order::ask(queries, worth).await;
        let (result, measured) = response.ok_or_else(own_servers::unresponsive_failure)?;
        add_measurements(observation, measured);
        result
    }

    /// Returns `true` if the server that responded can answer other queries. It is tested directly,
    /// because the health of the host's other servers says nothing about it.
    async fn is_server_healthy(
        &self,
        context: &ProbeContext,
        start_ms: i64,
        deadline: &mut Deadline<'_>,
        observation: &Observation,
    ) -> bool {
        let server_health = &context.0.name_servers.health;
        let end = clock::monotonic() + limits::DNS_TEST_QUERY_TIMEOUT;
        let health_check = any_server_responds(observation.address.as_slice(), end, self.timeout);
        match deadline.run_phase(Phase::Processing, health_check).await {
            Ok(true) => {
                server_health.record_response();
                true
            }
            Ok(false) => false,
            // The check ran out of time, so rely on whether any server has responded recently.
            Err(_) => !server_health.is_stale(start_ms),
        }
    }
}

/// Returns `true` if any of `servers` answers a root NS query, which needs no upstream server.
async fn any_server_responds(servers: &[SocketAddr], end: Instant, timeout: Span) -> bool {
    let Ok(question) = Question::root_ns() else { return false };
    if servers.is_empty() {
        return false;
    }

    let queries = servers.iter().take(limits::MAX_CONNECT_ADDRESSES).map(|server| {
        let question = &question;
        Box::pin(async move {
            let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
            let mut deadline = Deadline::new(end, timeout, timer);
            let mut scratch_observation = Observation::new(Outcome::Ok, None, "");
            match udp::send_query(question, *server, &mut deadline, &mut scratch_observation).await
            {
                // A truncated response (`None`) also shows that the server is working.
                Ok(reply) if reply.as_ref().is_none_or(|reply| reply.facts.rcode == NOERROR) => {
                    Ok(())
                }
                _ => Err(()),
            }
        })
    });
    futures_util::future::select_ok(queries).await.is_ok()
}

/// Reports a failure to connect to the system's name servers as an agent fault. Query timeouts are
/// unchanged, because the queried name may be the cause.
fn reclassify_connect_failure(failure: Failure) -> Failure {
    match failure.reason {
        Reason::ConnectRefused
        | Reason::ConnectReset
        | Reason::ConnectUnreachable
        | Reason::ConnectError
        | Reason::TimeoutConnect => {
            let detail = failure.message;
            let message = format!("the agent's DNS resolvers are unreachable: {detail}");
            Failure::unsupported(Reason::AgentFault, message)
        }
        _ => failure,
    }
}

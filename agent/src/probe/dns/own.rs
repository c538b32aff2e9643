//! Queries the system's name servers.
//!
//! These servers belong to the agent's host, so their failures are never blamed on the target (see
//! [`own_servers`]). They may also resolve internal names, so a response is withheld if it contains
//! an address that the egress policy forbids, just as for a check that connects to it (see
//! [`crate::probe::route`]).

use super::answer::Reply;
use super::query::Question;
use super::{DnsProbe, udp};
use crate::clock;
use crate::probe::deadline::{Deadline, Phase};
use crate::probe::failure::Failure;
use crate::probe::route::refused_name;
use crate::probe::{ProbeContext, limits, own_servers};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Instant;

const NOERROR: &str = "NOERROR";
/// Response codes that show that the server is working.
const SERVED: [&str; 2] = [NOERROR, "NXDOMAIN"];
/// Response codes that may be caused by the server itself rather than the queried name.
const DOUBTFUL: [&str; 2] = ["SERVFAIL", "REFUSED"];

/// Checks that `question` may be sent to the system's name servers. A reverse lookup requires the
/// egress policy to allow its address.
pub(super) fn may_ask(question: &Question, egress: &EgressPolicy) -> Result<(), Failure> {
    let judged = question.address().map_or(Ok(()), |address| egress.check_address(address));
    // The address comes from the monitor, so it is safe to include in the message.
    judged.map_err(|rule| Failure::policy(Reason::PolicyAddress, &rule))
}

impl DnsProbe {
    /// Queries the system's name servers.
    pub(super) async fn ask_own(
        &self,
        question: &Question,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Reply, Failure> {
        let own = &context.0.name_servers;
        let servers = own.of_family(self.family)?;
        let began_ms = clock::boot_ms();
        let witness = answers_at_all(&servers, deadline.end(), self.timeout);
        let asking = self.ask_any(question, &servers, deadline, seen);
        let reply = match own.last.accompany(asking, witness).await {
            Ok(reply) => reply,
            Err(failure)
                if failure.reason == Reason::DnsTimeout && own.last.is_long_ago(began_ms) =>
            {
                return Err(own_servers::silent());
            }
            Err(failure) => return Err(of_ours(failure)),
        };

        let code = reply.facts.rcode.as_str();
        if SERVED.contains(&code) {
            own.last.note();
        }
        if DOUBTFUL.contains(&code) && !self.serves_others(context, began_ms, deadline, seen).await
        {
            return Err(own_servers::useless());
        }

        context.0.egress.check_addresses(&reply.addresses).map_err(|rule| {
            // Also withhold the response size and the server's address.
            (seen.body_bytes, seen.address) = (0, None);
            refused_name(&self.target, &rule)
        })?;
        Ok(reply)
    }

    /// Returns `true` if the server that responded can answer other queries. It is tested directly,
    /// because the health of the host's other servers says nothing about it.
    async fn serves_others(
        &self,
        context: &ProbeContext,
        began_ms: i64,
        deadline: &mut Deadline<'_>,
        seen: &Observation,
    ) -> bool {
        let last = &context.0.name_servers.last;
        let end = clock::monotonic() + limits::OWN_SERVERS_WITNESS;
        let witness = answers_at_all(seen.address.as_slice(), end, self.timeout);
        match deadline.within(Phase::Processing, witness).await {
            Ok(true) => {
                last.note();
                true
            }
            Ok(false) => false,
            // The check ran out of time, so rely on whether any server has responded recently.
            Err(_) => !last.is_long_ago(began_ms),
        }
    }
}

/// Returns `true` if any of `servers` answers a root NS query, which needs no upstream server.
async fn answers_at_all(servers: &[SocketAddr], end: Instant, timeout: Span) -> bool {
    let Ok(question) = Question::of_root() else { return false };
    if servers.is_empty() {
        return false;
    }

    let asking = servers.iter().take(limits::CONNECT_ADDRESSES).map(|server| {
        let question = &question;
        Box::pin(async move {
            let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
            let mut deadline = Deadline::new(end, timeout, timer);
            let mut unseen = Observation::new(Outcome::Ok, None, "");
            match udp::ask(question, *server, &mut deadline, &mut unseen).await {
                // A truncated response (`None`) also shows that the server is working.
                Ok(reply) if reply.as_ref().is_none_or(|it| it.facts.rcode == NOERROR) => Ok(()),
                _ => Err(()),
            }
        })
    });
    futures_util::future::select_ok(asking).await.is_ok()
}

/// Reports a failure to connect to the system's name servers as an agent fault. Query timeouts are
/// unchanged, because the queried name may be the cause.
fn of_ours(failure: Failure) -> Failure {
    match failure.reason {
        Reason::ConnectRefused
        | Reason::ConnectReset
        | Reason::ConnectUnreachable
        | Reason::ConnectError
        | Reason::TimeoutConnect => {
            let what = failure.message;
            let message = format!("the agent's own name servers cannot be reached: {what}");
            Failure::unsupported(Reason::AgentFault, message)
        }
        _ => failure,
    }
}

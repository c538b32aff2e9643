//! Queries the host's own name servers.
//!
//! They belong to this host, so their failures never accuse the target ([`own_servers`]). They may
//! know names of internal networks. So if the policy refuses an address in an answer, the answer is
//! not reported, as for a check that would connect to it ([`crate::probe::route`]).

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
/// Response codes of a server that works.
const SERVED: [&str; 2] = [NOERROR, "NXDOMAIN"];
/// Response codes that a server may also send because of its own problems.
const DOUBTFUL: [&str; 2] = ["SERVFAIL", "REFUSED"];

/// Checks that the host's servers may be queried. If the name stands for an address, the policy
/// must allow that address.
pub(super) fn may_ask(question: &Question, egress: &EgressPolicy) -> Result<(), Failure> {
    let judged = question.address().map_or(Ok(()), |address| egress.judge(address));
    // The monitor itself names the address, so the message may repeat it.
    judged.map_err(|rule| Failure::policy(Reason::PolicyAddress, &rule))
}

impl DnsProbe {
    /// Queries the host's own name servers.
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
        context.0.egress.judge_all(&reply.addresses).map_err(|rule| {
            // The length of the answer and the server's address are not reported either.
            (seen.body_bytes, seen.address) = (0, None);
            refused_name(&self.target, &rule)
        })?;
        Ok(reply)
    }

    /// Whether the server that answered works in general. It is queried itself, because the other
    /// servers of this host prove nothing about it.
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
            // The check's time is over, so the latest answers decide.
            Err(_) => !last.is_long_ago(began_ms),
        }
    }
}

/// Whether any of `servers` answers a query that needs no other server.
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
            let mut unseen = Observation::bare(Outcome::Ok, None, "");
            match udp::ask(question, *server, &mut deadline, &mut unseen).await {
                // A truncated answer is not a refusal.
                Ok(reply) if reply.as_ref().is_none_or(|it| it.facts.rcode == NOERROR) => Ok(()),
                _ => Err(()),
            }
        })
    });
    futures_util::future::select_ok(asking).await.is_ok()
}

/// A failure to reach the host's own name servers does not accuse the target. A missing answer may
/// still be due to the name.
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

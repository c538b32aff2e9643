//! Why a check did not succeed, and whether the target caused it.
//!
//! All functions for probes return a [`Failure`]. `Fail` accuses the target and may notify people.
//! So an error has this outcome only if this host cannot have caused it.

use super::limits;
use super::tls::TlsOptionsError;
use hyperverge_agent_core::judge::Judgement;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::failure::{Context, FailureMessage, MessageMetadata};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use rustix::io::Errno;
use std::io;
use std::time::Duration;

/// An outcome other than `ok`, with its reason and a message for people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub outcome: Outcome,
    pub reason: Reason,
    pub message: String,
    /// The failure details behind `message`. Use [`Self::map_message`] to update both fields.
    pub metadata: Box<MessageMetadata>,
    /// Whether the check did not reach its target; see [`before_target`](Self::before_target).
    pub before_target: bool,
}

impl Failure {
    fn new(outcome: Outcome, reason: Reason, message: impl Into<FailureMessage>) -> Self {
        let FailureMessage { text: message, metadata } = message.into().truncated();
        Self { outcome, reason, message, metadata, before_target: false }
    }

    /// The target did not meet the expectations.
    pub fn target(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Fail, reason, message)
    }

    /// The target exceeded a soft limit.
    pub fn degraded(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Degraded, reason, message)
    }

    /// The policy of this host forbids the check.
    pub fn policy(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Policy, reason, message)
    }

    /// This agent cannot make the check.
    pub fn unsupported(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Unsupported, reason, message)
    }

    /// Marks a check that failed in a lookup or at a proxy. It says nothing about the target,
    /// whatever the reason is.
    pub fn before_target(self) -> Self {
        Self { before_target: true, ..self }
    }

    /// Puts `place` before the message.
    #[must_use]
    pub fn named(self, place: &str) -> Self {
        self.map_message(|message| message.prepend(place))
    }

    /// Puts `text` after the message.
    #[must_use]
    pub fn followed_by(self, text: &str) -> Self {
        self.map_message(|message| message.append(text))
    }

    /// Records which part of the check failed.
    #[must_use]
    pub fn with_context(self, context: Context) -> Self {
        self.map_message(|message| message.with_context(context))
    }

    /// Edits the message together with its metadata.
    #[must_use]
    pub fn map_message(self, edit: impl FnOnce(FailureMessage) -> FailureMessage) -> Self {
        Self {
            before_target: self.before_target,
            ..Self::new(self.outcome, self.reason, edit(self.into_message()))
        }
    }

    /// Returns the message with its metadata, for use in another failure.
    pub fn into_message(self) -> FailureMessage {
        FailureMessage { text: self.message, metadata: self.metadata }
    }

    /// A failure of this host's operating system, if `error` is one. Missing descriptors, ports,
    /// memory or permissions say nothing about the target.
    pub fn of_this_host(error: &io::Error) -> Option<Self> {
        let (reason, what) = match Errno::from_io_error(error)? {
            Errno::MFILE | Errno::NFILE => (Reason::AgentFault, "has no file descriptor left"),
            Errno::ADDRNOTAVAIL => (Reason::AgentFault, "has no local address or port left"),
            Errno::NOBUFS | Errno::NOMEM => (Reason::AgentFault, "has no memory left"),
            Errno::NETDOWN => (Reason::AgentFault, "has its network down"),
            Errno::AFNOSUPPORT => (Reason::UnsupportedFamily, "does not have this address family"),
            Errno::PERM | Errno::ACCESS => {
                (Reason::UnsupportedPermission, "may not open this connection")
            }
            _ => return None,
        };
        Some(Self::unsupported(reason, format!("the agent's host {what}")))
    }

    /// Blames this host if the check `took` much longer than its timeout. Then the process was
    /// stopped, suspended or overloaded, and even a closed connection may be a consequence.
    pub fn unless_stalled(self, took: Duration, timeout: Span) -> Self {
        let over = took.saturating_sub(timeout.0);
        if over <= limits::STALL || !matches!(self.outcome, Outcome::Fail | Outcome::Degraded) {
            return self;
        }
        let millis = over.as_millis();
        let message =
            format!("the agent's host stalled: the check ended {millis} ms after its timeout");
        Self::unsupported(Reason::AgentFault, message)
    }

    /// Writes this failure into the observation.
    pub fn end(self, seen: &mut Observation) {
        seen.outcome = self.outcome;
        seen.reason = Some(self.reason);
        seen.set_message(self.into_message());
    }

    /// Makes an observation without measurements.
    pub fn bare(self) -> Observation {
        Observation {
            metadata: Some(self.metadata),
            ..Observation::bare(self.outcome, Some(self.reason), self.message)
        }
    }

    /// The result of an inverted check, whose target is expected to fail. `None` is the expected
    /// failure. A failed lookup or proxy is not one, and neither is a missing name. Otherwise a
    /// typing error in the name would look like a working firewall. Failures of this host stay as
    /// they are.
    fn inverted(self) -> Option<Self> {
        match self.outcome {
            Outcome::Fail if !self.before_target => None,
            Outcome::Degraded => Some(Self::succeeded()),
            _ => Some(self),
        }
    }

    fn succeeded() -> Self {
        Self::target(Reason::Inverted, "succeeded, though it is expected to fail")
    }
}

/// Applies `invert: true`: the target is expected to fail.
pub fn inverted(judged: Result<(), Failure>) -> Result<(), Failure> {
    match judged {
        Ok(()) => Err(Failure::succeeded()),
        Err(failure) => failure.inverted().map_or(Ok(()), Err),
    }
}

/// Ignores failures of checks during which the host slept. Their clock stood still, and peers have
/// closed the connection meanwhile.
pub fn ignore_if_suspended(judged: Result<(), Failure>, slept: Duration) -> Result<(), Failure> {
    let accuses = |failure: &Failure| matches!(failure.outcome, Outcome::Fail | Outcome::Degraded);
    if slept <= limits::SLEPT || !judged.as_ref().is_err_and(accuses) {
        return judged;
    }
    let message = format!("the agent's host slept for {} ms of the check", slept.as_millis());
    Err(Failure::unsupported(Reason::AgentFault, message))
}

impl From<Judgement> for Failure {
    fn from(judgement: Judgement) -> Self {
        let message = FailureMessage { text: judgement.message, metadata: judgement.metadata };
        Self::new(judgement.outcome, judgement.reason, message)
    }
}

impl From<TlsOptionsError> for Failure {
    fn from(error: TlsOptionsError) -> Self {
        Self::unsupported(Reason::UnsupportedSpec, error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::{self, Moment};
    use hyperverge_protocol::limits::MESSAGE_BYTES;

    #[test]
    fn what_this_host_lacks_is_never_the_targets_fault() {
        for (errno, reason) in [
            (Errno::MFILE, Reason::AgentFault),
            (Errno::NFILE, Reason::AgentFault),
            (Errno::ADDRNOTAVAIL, Reason::AgentFault),
            (Errno::NOBUFS, Reason::AgentFault),
            (Errno::PERM, Reason::UnsupportedPermission),
            (Errno::AFNOSUPPORT, Reason::UnsupportedFamily),
        ] {
            let failure = Failure::of_this_host(&errno.into()).expect("ours");
            assert_eq!((failure.outcome, failure.reason), (Outcome::Unsupported, reason));
        }
        for errno in [Errno::CONNREFUSED, Errno::CONNRESET, Errno::TIMEDOUT, Errno::HOSTUNREACH] {
            assert_eq!(Failure::of_this_host(&errno.into()), None, "{errno:?}");
        }
    }

    #[test]
    fn a_check_that_overran_its_timeout_by_far_accuses_nobody() {
        let timeout = Span::from_secs(10);
        let refused = Failure::target(Reason::ConnectRefused, "x");
        for (took, outcome) in [
            (Duration::from_secs(1), Outcome::Fail),
            (timeout.0 + limits::STALL, Outcome::Fail),
            (timeout.0 + limits::STALL * 2, Outcome::Unsupported),
        ] {
            assert_eq!(refused.clone().unless_stalled(took, timeout).outcome, outcome, "{took:?}");
        }
        let policy = Failure::policy(Reason::PolicyAddress, "x");
        assert_eq!(policy.clone().unless_stalled(Duration::MAX, timeout), policy);
    }

    #[test]
    fn a_check_whose_host_slept_accuses_nobody() {
        let began = Moment { boot_us: 5_000_000, monotonic: clock::monotonic() };
        let ended = |boot_s: u64, awake_s| Moment {
            boot_us: began.boot_us + Duration::from_secs(boot_s).as_micros() as i64,
            monotonic: began.monotonic + Duration::from_secs(awake_s),
        };
        for (boot_s, awake_s, outcome, then) in [
            (9, 9, Outcome::Fail, Outcome::Fail),
            (3_600, 9, Outcome::Fail, Outcome::Unsupported),
            (3_600, 9, Outcome::Degraded, Outcome::Unsupported),
            (3_600, 9, Outcome::Policy, Outcome::Policy),
        ] {
            let failed = Err(Failure::new(outcome, Reason::TimeoutProcessing, "x"));
            let judged = ignore_if_suspended(failed, began.slept_until(&ended(boot_s, awake_s)));
            let failure = judged.expect_err("a failure stays one");
            assert_eq!(failure.outcome, then, "{boot_s} {awake_s} {outcome:?}");
            assert_eq!(failure.reason == Reason::AgentFault, then != outcome);
        }
        // The clocks are read one after the other.
        let earlier = Moment { boot_us: began.boot_us - 3, ..began };
        assert_eq!(began.slept_until(&earlier), Duration::ZERO);
    }

    #[test]
    fn inverting_turns_only_what_the_target_did() {
        let of = |failure: Failure| inverted(Err(failure)).map_err(|failure| failure.reason);
        assert_eq!(of(Failure::target(Reason::ConnectRefused, "x")), Ok(()));
        assert_eq!(of(Failure::degraded(Reason::Latency, "x")), Err(Reason::Inverted));
        assert_eq!(inverted(Ok(())), Err(Failure::succeeded()));
        // These failures come from the agent, not from the target.
        for failure in [
            Failure::policy(Reason::PolicyAddress, "x"),
            Failure::unsupported(Reason::AgentFault, "x"),
            Failure::target(Reason::DnsNxdomain, "x").before_target(),
            Failure::target(Reason::TimeoutConnect, "x").before_target(),
        ] {
            assert_eq!(inverted(Err(failure.clone())), Err(failure));
        }
    }

    #[test]
    fn a_message_is_cut_between_characters() {
        let failure = Failure::target(Reason::Status, "é".repeat(MESSAGE_BYTES));
        assert_eq!(failure.message.len(), MESSAGE_BYTES);
        let failure = Failure::target(Reason::Status, format!("a{}", "é".repeat(MESSAGE_BYTES)));
        assert_eq!(failure.message.len(), MESSAGE_BYTES - 1);
    }
}

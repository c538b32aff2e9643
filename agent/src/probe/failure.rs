//! Describes why a check did not succeed, and whether the target is responsible.
//!
//! All probe functions report errors as a [`Failure`]. The `Fail` outcome blames the target and can
//! trigger alerts, so it is only used for errors that the agent's host cannot have caused.

use super::limits;
use super::tls::TlsOptionsError;
use hyperverge_agent_core::evaluator::Violation;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::failure::{Context, FailureMessage, MessageMetadata};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use rustix::io::Errno;
use std::io;
use std::time::Duration;

/// An outcome other than `ok`, with its reason and a human-readable message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub outcome: Outcome,
    pub reason: Reason,
    pub message: String,
    /// The failure details behind `message`. Use [`Self::map_message`] to update both fields.
    pub metadata: Box<MessageMetadata>,
    /// Whether the check failed before reaching its target. See
    /// [`before_target`](Self::before_target).
    pub before_target: bool,
}

impl Failure {
    fn new(outcome: Outcome, reason: Reason, message: impl Into<FailureMessage>) -> Self {
        let FailureMessage { text: message, metadata } = message.into().truncated();
        Self { outcome, reason, message, metadata, before_target: false }
    }

    /// Creates a failure caused by the target.
    pub fn target(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Fail, reason, message)
    }

    /// Creates a degraded result, for a target that exceeded a warning threshold.
    pub fn degraded(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Degraded, reason, message)
    }

    /// Creates a failure for a check that the host's egress policy forbids.
    pub fn policy(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Policy, reason, message)
    }

    /// Creates a failure for a check that this agent is unable to run.
    pub fn unsupported(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        Self::new(Outcome::Unsupported, reason, message)
    }

    /// Marks the failure as having occurred during DNS resolution or at a proxy, so that it is not
    /// taken as evidence about the target itself.
    pub fn before_target(self) -> Self {
        Self { before_target: true, ..self }
    }

    /// Prepends `prefix` to the message.
    #[must_use]
    pub fn with_prefix(self, prefix: &str) -> Self {
        self.map_message(|message| message.prepend(prefix))
    }

    /// Appends `suffix` to the message.
    #[must_use]
    pub fn with_suffix(self, suffix: &str) -> Self {
        self.map_message(|message| message.append(suffix))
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

    /// Returns a failure if `error` has a local cause. A lack of file descriptors, ports, memory or
    /// permissions is not the target's fault.
    pub fn from_local_error(error: &io::Error) -> Option<Self> {
        let (reason, detail) = match Errno::from_io_error(error)? {
            Errno::MFILE | Errno::NFILE => (Reason::AgentFault, "ran out of file descriptors"),
            Errno::ADDRNOTAVAIL => (Reason::AgentFault, "ran out of local addresses or ports"),
            Errno::NOBUFS | Errno::NOMEM => (Reason::AgentFault, "ran out of memory"),
            Errno::NETDOWN => (Reason::AgentFault, "has no network connection"),
            Errno::AFNOSUPPORT => (Reason::UnsupportedFamily, "does not support this IP version"),
            Errno::PERM | Errno::ACCESS => {
                (Reason::UnsupportedPermission, "is not permitted to open this connection")
            }
            _ => return None,
        };
        Some(Self::unsupported(reason, format!("the agent's host {detail}")))
    }

    /// Converts the failure into an agent fault if the check ran far past its timeout.
    ///
    /// That means that the process was stopped, suspended or overloaded, which could explain even a
    /// closed connection.
    pub fn ignore_if_stalled(self, elapsed: Duration, timeout: Span) -> Self {
        let overrun = elapsed.saturating_sub(timeout.0);
        if overrun <= limits::STALL_THRESHOLD
            || !matches!(self.outcome, Outcome::Fail | Outcome::Degraded)
        {
            return self;
        }
        let millis = overrun.as_millis();
        let message =
            format!("the agent's host stalled: the check finished {millis} ms after its timeout");
        Self::unsupported(Reason::AgentFault, message)
    }

    /// Sets the observation's outcome, reason and message from this failure.
    pub fn apply_to(self, observation: &mut Observation) {
        observation.outcome = self.outcome;
        observation.reason = Some(self.reason);
        observation.set_message(self.into_message());
    }

    /// Handles a failure for a target that should be unreachable. Returns `None` if this is the
    /// expected failure, meaning that the check passes.
    ///
    /// DNS and proxy failures are returned unchanged, because a typo in the hostname would
    /// otherwise look like a working firewall. So are failures on the agent's own host.
    fn invert(self) -> Option<Self> {
        match self.outcome {
            Outcome::Fail if !self.before_target => None,
            Outcome::Degraded => Some(Self::unexpected_success()),
            _ => Some(self),
        }
    }

    fn unexpected_success() -> Self {
        Self::target(
            Reason::Inverted,
            "check succeeded, but this inverted monitor expects it to fail",
        )
    }
}

/// Applies `invert: true`, under which the target is expected to fail.
pub fn invert_result(result: Result<(), Failure>) -> Result<(), Failure> {
    match result {
        Ok(()) => Err(Failure::unexpected_success()),
        Err(failure) => failure.invert().map_or(Ok(()), Err),
    }
}

/// Converts a target failure into an agent fault if the host was suspended during the check. Timers
/// stop during suspend, and the peer may have closed the connection in the meantime.
pub fn ignore_if_suspended(
    result: Result<(), Failure>,
    suspended_for: Duration,
) -> Result<(), Failure> {
    let blames_target =
        |failure: &Failure| matches!(failure.outcome, Outcome::Fail | Outcome::Degraded);
    if suspended_for <= limits::SUSPEND_THRESHOLD || !result.as_ref().is_err_and(blames_target) {
        return result;
    }
    let message = format!(
        "the agent's host was suspended for {} ms during the check",
        suspended_for.as_millis()
    );
    Err(Failure::unsupported(Reason::AgentFault, message))
}

impl From<Violation> for Failure {
    fn from(violation: Violation) -> Self {
        let message = FailureMessage { text: violation.message, metadata: violation.metadata };
        Self::new(violation.outcome, violation.reason, message)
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
    use crate::clock::{self, ClockReading};
    use hyperverge_protocol::limits::MAX_MESSAGE_BYTES;

    #[test]
    fn local_errors_are_not_blamed_on_target() {
        for (errno, reason) in [
            (Errno::MFILE, Reason::AgentFault),
            (Errno::NFILE, Reason::AgentFault),
            (Errno::ADDRNOTAVAIL, Reason::AgentFault),
            (Errno::NOBUFS, Reason::AgentFault),
            (Errno::PERM, Reason::UnsupportedPermission),
            (Errno::AFNOSUPPORT, Reason::UnsupportedFamily),
        ] {
            let failure = Failure::from_local_error(&errno.into()).expect("ours");
            assert_eq!((failure.outcome, failure.reason), (Outcome::Unsupported, reason));
        }
        for errno in [Errno::CONNREFUSED, Errno::CONNRESET, Errno::TIMEDOUT, Errno::HOSTUNREACH] {
            assert_eq!(Failure::from_local_error(&errno.into()), None, "{errno:?}");
        }
    }

    #[test]
    fn check_far_past_its_timeout_is_blamed_on_agent() {
        let timeout = Span::from_secs(10);
        let connect_failure = Failure::target(Reason::ConnectRefused, "x");
        for (elapsed, outcome) in [
            (Duration::from_secs(1), Outcome::Fail),
            (timeout.0 + limits::STALL_THRESHOLD, Outcome::Fail),
            (timeout.0 + limits::STALL_THRESHOLD * 2, Outcome::Unsupported),
        ] {
            assert_eq!(
                connect_failure.clone().ignore_if_stalled(elapsed, timeout).outcome,
                outcome,
                "{elapsed:?}"
            );
        }
        let policy = Failure::policy(Reason::PolicyAddress, "x");
        assert_eq!(policy.clone().ignore_if_stalled(Duration::MAX, timeout), policy);
    }

    #[test]
    fn failure_during_host_suspend_is_blamed_on_agent() {
        let start = ClockReading { boot_us: 5_000_000, monotonic: clock::monotonic() };
        let reading_after = |boot_s: u64, awake_s| ClockReading {
            boot_us: start.boot_us + Duration::from_secs(boot_s).as_micros() as i64,
            monotonic: start.monotonic + Duration::from_secs(awake_s),
        };
        for (boot_s, awake_s, outcome, expected) in [
            (9, 9, Outcome::Fail, Outcome::Fail),
            (3_600, 9, Outcome::Fail, Outcome::Unsupported),
            (3_600, 9, Outcome::Degraded, Outcome::Unsupported),
            (3_600, 9, Outcome::Policy, Outcome::Policy),
        ] {
            let failed_result = Err(Failure::new(outcome, Reason::TimeoutProcessing, "x"));
            let result = ignore_if_suspended(
                failed_result,
                start.suspended_duration(&reading_after(boot_s, awake_s)),
            );
            let failure = result.expect_err("a failure stays one");
            assert_eq!(failure.outcome, expected, "{boot_s} {awake_s} {outcome:?}");
            assert_eq!(failure.reason == Reason::AgentFault, expected != outcome);
        }
        // The two clocks aren't read atomically, so the difference can be slightly negative.
        let earlier = ClockReading { boot_us: start.boot_us - 3, ..start };
        assert_eq!(start.suspended_duration(&earlier), Duration::ZERO);
    }

    #[test]
    fn invert_option_does_not_turn_agent_errors_into_success() {
        let invert =
            |failure: Failure| invert_result(Err(failure)).map_err(|failure| failure.reason);
        assert_eq!(invert(Failure::target(Reason::ConnectRefused, "x")), Ok(()));
        assert_eq!(invert(Failure::degraded(Reason::Latency, "x")), Err(Reason::Inverted));
        assert_eq!(invert_result(Ok(())), Err(Failure::unexpected_success()));
        // These failures come from the agent, not from the target.
        for failure in [
            Failure::policy(Reason::PolicyAddress, "x"),
            Failure::unsupported(Reason::AgentFault, "x"),
            Failure::target(Reason::DnsNxdomain, "x").before_target(),
            Failure::target(Reason::TimeoutConnect, "x").before_target(),
        ] {
            assert_eq!(invert_result(Err(failure.clone())), Err(failure));
        }
    }

    #[test]
    fn long_message_is_truncated_at_char_boundary() {
        let failure = Failure::target(Reason::Status, "é".repeat(MAX_MESSAGE_BYTES));
        assert_eq!(failure.message.len(), MAX_MESSAGE_BYTES);
        let failure =
            Failure::target(Reason::Status, format!("a{}", "é".repeat(MAX_MESSAGE_BYTES)));
        assert_eq!(failure.message.len(), MAX_MESSAGE_BYTES - 1);
    }
}

//! Enforces a check's timeout, and reports the phase in which it expired.

use super::failure::Failure;
use super::limits;
use crate::clock;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::CHECK_GRACE_PERIOD;
use hyperverge_protocol::outcome::{Phases, Reason};
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::{Duration, Instant};
use tokio::time::Sleep;

/// Runs a check with a deadline and a fresh observation, for example
/// `timed!(self.timeout, |deadline, observation| self.check(&mut deadline, &mut
/// observation).await)`.
///
/// This is a macro because a closure would have to name the lifetime of everything that it borrows.
macro_rules! timed {
    ($timeout:expr, |$deadline:ident, $observation:ident| $check:expr) => {{
        let (timeout, started) = ($timeout, $crate::clock::monotonic());
        let end = started + timeout.0;
        let timer = std::pin::pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
        let mut $deadline = $crate::probe::deadline::Deadline::new(end, timeout, timer);
        let mut $observation = hyperverge_protocol::outcome::Observation::bare(
            hyperverge_protocol::outcome::Outcome::Ok,
            None,
            "",
        );
        let result: Result<(), $crate::probe::failure::Failure> = $check;
        let elapsed =
            $crate::probe::dial::elapsed_since(started).saturating_sub($deadline.extension());
        let result = result.map_err(|failure| failure.ignore_if_stalled(elapsed, timeout));
        $crate::probe::ProbeOutput {
            observation: $observation,
            result,
            received_secrets: Vec::new(),
        }
    }};
}
pub(in crate::probe) use timed;

/// The current phase of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Resolve,
    Connect,
    Tls,
    Processing,
    Transfer,
}

impl Phase {
    fn timeout(self) -> (Reason, &'static str) {
        match self {
            Self::Resolve => (Reason::TimeoutResolve, "resolving the name"),
            Self::Connect => (Reason::TimeoutConnect, "connecting"),
            Self::Tls => (Reason::TimeoutTls, "making the TLS handshake"),
            Self::Processing => (Reason::TimeoutProcessing, "waiting for the first byte"),
            Self::Transfer => (Reason::TimeoutTransfer, "reading the answer"),
        }
    }
}

/// A check's deadline, backed by a single timer that all phases share.
#[derive(Debug)]
pub struct Deadline<'a> {
    at: Instant,
    timeout: Span,
    timer: Pin<&'a mut Sleep>,
    /// How far the deadline has been extended, up to [`CHECK_GRACE_PERIOD`].
    postponed: Duration,
}

impl<'a> Deadline<'a> {
    /// Creates a deadline. `timer` must fire at `expires_at`, which is `timeout` after the start of
    /// the check.
    pub fn new(at: Instant, timeout: Span, timer: Pin<&'a mut Sleep>) -> Self {
        Self { at, timeout, timer, postponed: Duration::ZERO }
    }

    /// Returns how far the deadline has been extended.
    pub fn postponed(&self) -> Duration {
        self.postponed
    }

    /// Runs `work` without counting it against the timeout. Gives up once the maximum extension is
    /// reached.
    pub async fn aside(&mut self, work: impl Future<Output = ()>) {
        let began = clock::monotonic();
        let _late = tokio::time::timeout(CHECK_GRACE_PERIOD.saturating_sub(self.postponed), work).await;
        self.postpone(super::dial::since(began));
    }

    /// Extends the deadline so that at least `min_remaining` is left, up to the maximum extension.
    pub fn reserve(&mut self, least: Duration) {
        self.postpone((clock::monotonic() + least).saturating_duration_since(self.at));
    }

    fn postpone(&mut self, by: Duration) {
        let by = by.min(CHECK_GRACE_PERIOD.saturating_sub(self.postponed));
        (self.at, self.postponed) = (self.at + by, self.postponed + by);
        self.timer.as_mut().reset(self.at.into());
    }

    pub fn end(&self) -> Instant {
        self.at
    }

    /// Returns the time from `now` until the deadline.
    pub fn remaining(&self, now: Instant) -> Duration {
        self.at.saturating_duration_since(now)
    }

    /// Runs one phase of a check, failing if the deadline passes first. A result that is already
    /// available wins over the timeout, because the target wasn't late.
    pub async fn within<F: Future>(&mut self, phase: Phase, work: F) -> Result<F::Output, Failure> {
        let mut work = pin!(work);
        let timer = &mut self.timer;
        let done = poll_fn(|cx| match work.as_mut().poll(cx) {
            Poll::Ready(output) => Poll::Ready(Some(output)),
            Poll::Pending => timer.as_mut().poll(cx).map(|()| None),
        });
        if let Some(output) = done.await {
            return Ok(output);
        }

        // If the process was paused, all timers and sockets become ready at once. The runtime
        // handles socket events in batches, so yield several times to let this check's event
        // through. Otherwise one yield is enough.
        let late = clock::monotonic().saturating_duration_since(self.at) > limits::HELD_UP;
        for _ in 0..if late { limits::LAST_LOOKS } else { 1 } {
            tokio::task::yield_now().await;
            if let Poll::Ready(output) = poll_once(work.as_mut()).await {
                return Ok(output);
            }
        }
        Err(self.struck(phase))
    }

    /// Returns the failure for a timeout during `phase`.
    pub fn struck(&self, phase: Phase) -> Failure {
        ran_out(phase, self.timeout)
    }
}

/// Returns a timeout failure if the measured phases add up to more than `timeout`.
///
/// This catches a late response that was only accepted because the process was paused when the
/// deadline passed.
pub fn overrun(phases: &Phases, timeout: Span) -> Option<Failure> {
    let mut total = Duration::ZERO;
    let in_order = [
        (Phase::Resolve, phases.resolve),
        (Phase::Connect, phases.connect),
        (Phase::Tls, phases.tls),
        (Phase::Processing, phases.processing),
        (Phase::Transfer, phases.transfer),
    ];
    let too_long = in_order.into_iter().find(|(_, took)| {
        total += took.unwrap_or_default();
        total > timeout.0
    });
    too_long.map(|(phase, _)| ran_out(phase, timeout))
}

fn ran_out(phase: Phase, timeout: Span) -> Failure {
    let (reason, doing) = phase.timeout();
    let message = format!("not done within {timeout}: the time ran out while {doing}");
    let failure = Failure::target(reason, message);
    if phase == Phase::Resolve { failure.before_target() } else { failure }
}

/// Polls `work` once.
async fn poll_once<F: Future>(mut work: Pin<&mut F>) -> Poll<F::Output> {
    poll_fn(|cx| Poll::Ready(work.as_mut().poll(cx))).await
}

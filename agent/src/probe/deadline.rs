//! The deadline of a check. A timeout names the phase in which it happened.

use super::failure::Failure;
use super::limits;
use crate::clock;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::EXTRA_TIME;
use hyperverge_protocol::outcome::{Phases, Reason};
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::{Duration, Instant};
use tokio::time::Sleep;

/// Makes one check within its timeout:
/// `timed!(self.timeout, |deadline, seen| self.check(&mut deadline, &mut seen).await)`. This is a
/// macro, because a closure would have to name the lifetimes of everything that it borrows.
macro_rules! timed {
    ($timeout:expr, |$deadline:ident, $seen:ident| $check:expr) => {{
        let (timeout, started) = ($timeout, $crate::clock::monotonic());
        let end = started + timeout.0;
        let timer = std::pin::pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
        let mut $deadline = $crate::probe::deadline::Deadline::new(end, timeout, timer);
        let mut $seen = hyperverge_protocol::outcome::Observation::bare(
            hyperverge_protocol::outcome::Outcome::Ok,
            None,
            "",
        );
        let judged: Result<(), $crate::probe::failure::Failure> = $check;
        let took = $crate::probe::dial::since(started).saturating_sub($deadline.postponed());
        let judged = judged.map_err(|failure| failure.unless_stalled(took, timeout));
        $crate::probe::Ended { seen: $seen, judged, received: Vec::new() }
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

/// The end of a check's time, with the only timer of the check.
#[derive(Debug)]
pub struct Deadline<'a> {
    at: Instant,
    timeout: Span,
    timer: Pin<&'a mut Sleep>,
    /// At most [`EXTRA_TIME`].
    postponed: Duration,
}

impl<'a> Deadline<'a> {
    /// `timer` must end at `at`, which is `timeout` after the start of the check.
    pub fn new(at: Instant, timeout: Span, timer: Pin<&'a mut Sleep>) -> Self {
        Self { at, timeout, timer, postponed: Duration::ZERO }
    }

    /// By how much the end was moved.
    pub fn postponed(&self) -> Duration {
        self.postponed
    }

    /// Waits for `work` in time that does not count for the check, while there is some left.
    pub async fn aside(&mut self, work: impl Future<Output = ()>) {
        let began = clock::monotonic();
        let _late = tokio::time::timeout(EXTRA_TIME.saturating_sub(self.postponed), work).await;
        self.postpone(super::dial::since(began));
    }

    /// Moves the end, as far as that is possible, so that `least` is left.
    pub fn reserve(&mut self, least: Duration) {
        self.postpone((clock::monotonic() + least).saturating_duration_since(self.at));
    }

    fn postpone(&mut self, by: Duration) {
        let by = by.min(EXTRA_TIME.saturating_sub(self.postponed));
        (self.at, self.postponed) = (self.at + by, self.postponed + by);
        self.timer.as_mut().reset(self.at.into());
    }

    /// When the check's time is over.
    pub fn end(&self) -> Instant {
        self.at
    }

    /// The time that is left at `now`.
    pub fn remaining(&self, now: Instant) -> Duration {
        self.at.saturating_duration_since(now)
    }

    /// Runs one phase. A result that is ready counts even if the time has just run out, because the
    /// target was not late.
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
        // After a pause of this process, all timers and sockets are due at once. The runtime
        // reports the sockets in portions, and this check may be in a later one. Normally one
        // portion is enough.
        let late = clock::monotonic().saturating_duration_since(self.at) > limits::HELD_UP;
        for _ in 0..if late { limits::LAST_LOOKS } else { 1 } {
            tokio::task::yield_now().await;
            if let Poll::Ready(output) = poll_once(work.as_mut()).await {
                return Ok(output);
            }
        }
        Err(self.struck(phase))
    }

    /// The failure for a timeout in `phase`.
    pub fn struck(&self, phase: Phase) -> Failure {
        ran_out(phase, self.timeout)
    }
}

/// The failure of a check whose answer came too late. If this process was stopped meanwhile, it
/// finds the answer anyway, but the phases, which measure the target's time, exceed the timeout.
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

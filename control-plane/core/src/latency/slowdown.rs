//! A time in which the checks of a series took longer than usual.

use super::{Band, Phase};
use crate::time::{Micros, Timestamp};
use crate::time_text::latency;
use crate::words::words;
use strum::VariantArray;

/// Why a slowdown ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ending {
    Recovered,
    /// No check succeeds any more, or the monitor has another target.
    Interrupted,
    /// It lasted so long that it is the usual duration.
    Adopted,
    /// Another phase is slow instead, which is the next slowdown.
    Replaced,
}
words!(
    Ending,
    "end of a slowdown",
    Recovered = "recovered",
    Interrupted = "interrupted",
    Adopted = "adopted",
    Replaced = "replaced"
);

/// A slowdown. Times are ms, and durations µs.
#[derive(Debug, Clone, PartialEq)]
pub struct Slowdown {
    pub started_at: Timestamp,
    pub end: Option<(Timestamp, Ending)>,
    /// The phase that explains at least half of it.
    pub phase: Option<Phase>,
    /// Of that phase, or else of the whole check.
    pub usual: Micros,
    pub observed: Micros,
    /// How many times as long as usual the whole check takes.
    pub factor: f64,
}

impl Slowdown {
    pub(super) fn new(started_at: Timestamp, band: &Band, slow: &Band) -> Self {
        let phases = Phase::VARIANTS.iter().zip(band.phases.iter().zip(&slow.phases));
        let (phase, usual, observed) = phases
            .map(|(phase, (usual, observed))| (Some(*phase), *usual, *observed))
            .max_by_key(|(_, usual, observed)| observed - usual)
            .filter(|(_, usual, observed)| 2 * (observed - usual) >= slow.median - band.median)
            .unwrap_or((None, band.median, slow.median));
        let factor = slow.median as f64 / band.median.max(1) as f64;
        Self {
            started_at,
            end: None,
            phase,
            usual: Micros::from_micros(usual),
            observed: Micros::from_micros(observed),
            factor,
        }
    }

    /// `TLS takes 2.6 s instead of 80 ms`.
    pub fn summary(&self) -> String {
        let subject = match self.phase {
            Some(Phase::Resolve) => "DNS lookup",
            Some(Phase::Connect) => "Connecting",
            Some(Phase::Tls) => "TLS",
            Some(Phase::Processing) => "Waiting for the answer",
            Some(Phase::Transfer) => "Reading the answer",
            None => "The check",
        };
        let verb = if self.end.is_some() { "took" } else { "takes" };
        format!("{subject} {verb} {} instead of {}", latency(self.observed), latency(self.usual))
    }
}

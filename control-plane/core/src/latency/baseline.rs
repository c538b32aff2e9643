//! Updates a series' baseline from new checks, and schedules the next update.
//!
//! Ingest requests an update whenever a check is unusual, so a series that behaves normally rarely
//! needs polling.

use super::{Detector, Rule, Sample, Slowdown};
use crate::results::NewResult;
use crate::time::{Micros, TimeDelta, Timestamp, TimestampMicros};

/// Time between updates for a series that behaves normally. This is short enough that its checks
/// haven't been compacted yet.
const VISIT_MS: TimeDelta = TimeDelta::from_mins(30);
/// Minimum time between updates for a series that is slow or still learning its baseline.
const SHORTEST_WAIT_MS: TimeDelta = TimeDelta::from_secs(2);

/// The certificate that a region currently observes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeenCertificate {
    pub expires_s: i64,
    /// Due time of the first check that observed this certificate.
    pub since: Timestamp,
}

/// The learned response times and certificate of a series.
#[derive(Debug, Clone, Default)]
pub struct Baseline {
    pub detector: Detector,
    pub certificate: Option<SeenCertificate>,
    /// Due time of the latest processed check. Older checks that arrive afterwards are ignored.
    pub read_until_us: Option<TimestampMicros>,
    /// The revision that set the current target. Checks from earlier revisions are ignored.
    pub target_revision: i64,
}

impl Baseline {
    /// Resets the baseline if the monitor's target has changed, and returns any slowdown that this
    /// interrupts.
    pub fn retarget(&mut self, target_revision: i64, rule: &Rule) -> Option<Slowdown> {
        if self.target_revision == target_revision {
            return None;
        }
        (self.target_revision, self.certificate) = (target_revision, None);
        std::mem::take(&mut self.detector).interrupt(rule)
    }

    /// Processes the next check. If `config` is `None`, only the certificate is tracked.
    pub fn observe(&mut self, row: &NewResult, rule: Option<&Rule>) -> Option<Slowdown> {
        if row.burst_index != 0 {
            return None;
        }
        self.read_until_us = Some(row.due_us);
        if row.revision < self.target_revision {
            return None;
        }

        if let Some(expires_s) = row.certificate_expires_s
            && self.certificate.is_none_or(|known| known.expires_s != expires_s)
        {
            self.certificate = Some(SeenCertificate { expires_s, since: row.due_us.to_millis() });
        }

        match Sample::of(row) {
            Some(sample) => self.detector.observe(sample, rule?),
            None => self.detector.observe_failure(row.ended_us - row.started_us, rule?),
        }
    }

    /// Returns when to update the baseline next. The `series` ID is used as jitter to spread out
    /// the updates.
    pub fn next_visit(&self, series: i64, rule: &Rule, now: Timestamp) -> Timestamp {
        let regular = VISIT_MS
            - (now + TimeDelta::from_millis(series) % VISIT_MS * 1_112_461).rem_euclid(VISIT_MS);
        let Some(checks) = self.detector.awaited_checks(rule) else { return now + regular };
        // Back off for a series that has stopped receiving checks, for example because its monitor
        // was deleted.
        let idle_ms = now - self.read_until_us.unwrap_or(TimestampMicros::UNIX_EPOCH).to_millis();
        now + (checks as i64 * rule.interval_ms).max(idle_ms / 2).min(regular).max(SHORTEST_WAIT_MS)
    }
}

/// Returns `true` if a check exceeded its series' response time limit or observed a different
/// certificate.
pub fn is_unusual(row: &NewResult, limit_us: Option<Micros>, expires_s: Option<i64>) -> bool {
    let is_slow =
        limit_us.is_some_and(|limit| super::duration_us(row) > limit) && Sample::of(row).is_some();
    is_slow || (row.certificate_expires_s.is_some() && row.certificate_expires_s != expires_s)
}

//! What one reading of a series' new checks changes, and when the next one is due.
//!
//! Ingest asks for a visit when a check is unusual. So a series that is as usual needs few.

use super::{Detector, Rule, Sample, Slowdown};
use crate::results::NewResult;
use crate::time::{Micros, TimeDelta, Timestamp, TimestampMicros};

/// The time between two visits of a series that is as usual. Its checks are still rows then.
const VISIT_MS: TimeDelta = TimeDelta::from_mins(30);
/// The least time between two visits of any other series.
const SHORTEST_WAIT_MS: TimeDelta = TimeDelta::from_secs(2);

/// The certificate that a region sees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeenCertificate {
    pub expires_s: i64,
    /// When the first check with it was due, ms.
    pub since: Timestamp,
}

/// What was learned of a series.
#[derive(Debug, Clone, Default)]
pub struct Baseline {
    pub detector: Detector,
    pub certificate: Option<SeenCertificate>,
    /// When the newest check that was read was due. Older ones that arrive later are left out.
    pub read_until_us: Option<TimestampMicros>,
    /// Checks of earlier revisions had another target.
    pub target_revision: i64,
}

impl Baseline {
    /// Starts anew if the monitor has another target. Returns the slowdown that this ends.
    pub fn retarget(&mut self, target_revision: i64, rule: &Rule) -> Option<Slowdown> {
        if self.target_revision == target_revision {
            return None;
        }
        (self.target_revision, self.certificate) = (target_revision, None);
        std::mem::take(&mut self.detector).interrupt(rule)
    }

    /// Takes the next check. Without a rule, it only notes the certificate.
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

    /// When to read again. The number of the series spreads the visits over time.
    pub fn next_visit(&self, series: i64, rule: &Rule, now: Timestamp) -> Timestamp {
        let regular = VISIT_MS
            - (now + TimeDelta::from_millis(series) % VISIT_MS * 1_112_461).rem_euclid(VISIT_MS);
        let Some(checks) = self.detector.awaited_checks(rule) else { return now + regular };
        // A series without checks, such as that of a deleted monitor, is visited less and less.
        let idle_ms = now - self.read_until_us.unwrap_or(TimestampMicros::UNIX_EPOCH).to_millis();
        now + (checks as i64 * rule.interval_ms).max(idle_ms / 2).min(regular).max(SHORTEST_WAIT_MS)
    }
}

/// Whether a new check is above the limit of its series, or has another certificate.
pub fn is_unusual(row: &NewResult, limit_us: Option<Micros>, expires_s: Option<i64>) -> bool {
    let is_slow =
        limit_us.is_some_and(|limit| super::duration_us(row) > limit) && Sample::of(row).is_some();
    is_slow || (row.certificate_expires_s.is_some() && row.certificate_expires_s != expires_s)
}

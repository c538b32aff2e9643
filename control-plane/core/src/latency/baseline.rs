//! Updates a series' baseline from new checks, and schedules the next update.
//!
//! Ingest requests an update whenever a check is unusual, so a series that behaves normally rarely
//! needs polling.

use super::{Detector, DetectorConfig, Sample, Slowdown};
use crate::results::NewResult;
use crate::time::{Micros, TimeDelta, Timestamp, TimestampMicros};
use hyperverge_protocol::wire::Outcome;

/// Time between baseline updates while response times are normal. This is short enough to read the
/// results before they are compacted.
const UPDATE_INTERVAL: TimeDelta = TimeDelta::from_mins(30);
/// Minimum time between updates for a series that is slow or still learning its baseline.
const MIN_UPDATE_INTERVAL: TimeDelta = TimeDelta::from_secs(2);

/// The certificate that a region currently observes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ObservedCertificate {
    pub expires_s: i64,
    /// Due time of the first check that observed this certificate.
    pub since: Timestamp,
}

/// The learned response times and certificate of a series.
#[derive(Debug, Clone, Default)]
pub struct Baseline {
    pub detector: Detector,
    pub certificate: Option<ObservedCertificate>,
    /// Due time of the latest processed check. Older checks that arrive afterwards are ignored.
    pub read_until_us: Option<TimestampMicros>,
    /// The revision that set the current target. Checks from earlier revisions are ignored.
    pub target_revision: i64,
}

impl Baseline {
    /// Resets the baseline if the monitor's target has changed, and returns any slowdown that this
    /// interrupts.
    pub fn retarget(&mut self, target_revision: i64, config: &DetectorConfig) -> Option<Slowdown> {
        if self.target_revision == target_revision {
            return None;
        }
        (self.target_revision, self.certificate) = (target_revision, None);
        std::mem::take(&mut self.detector).interrupt(config)
    }

    /// Processes the next check. If `config` is `None`, only the certificate is tracked.
    pub fn observe(
        &mut self,
        row: &NewResult,
        config: Option<&DetectorConfig>,
    ) -> Option<Slowdown> {
        if row.confirmation_index != 0 {
            return None;
        }
        self.read_until_us = Some(row.due);
        if row.revision < self.target_revision {
            return None;
        }

        if let Some(expires_s) = row.certificate_expires_s
            && is_new_certificate(row, self.certificate.map(|current| current.expires_s))
        {
            self.certificate = Some(ObservedCertificate { expires_s, since: row.due.to_millis() });
        }

        match Sample::from_result(row) {
            Some(sample) => self.detector.observe(sample, config?),
            None => self.detector.observe_failure(row.ended - row.started, config?),
        }
    }

    /// Returns when to update the baseline next. The `series` ID is used as jitter to spread out
    /// the updates.
    pub fn next_update_at(
        &self,
        series: i64,
        config: &DetectorConfig,
        now: Timestamp,
    ) -> Timestamp {
        let regular_delay = UPDATE_INTERVAL
            - (now + TimeDelta::from_millis(series) % UPDATE_INTERVAL * 1_112_461)
                .rem_euclid(UPDATE_INTERVAL);
        let Some(checks) = self.detector.checks_until_update(config) else {
            return now + regular_delay;
        };
        // Back off for a series that has stopped receiving checks, for example because its monitor
        // was deleted.
        let idle_time = now - self.read_until_us.unwrap_or(TimestampMicros::UNIX_EPOCH).to_millis();
        now + (checks as i64 * config.interval)
            .max(idle_time / 2)
            .min(regular_delay)
            .max(MIN_UPDATE_INTERVAL)
    }
}

/// Returns `true` if a check exceeded its series' response time limit or observed a different
/// certificate.
pub fn is_unusual(row: &NewResult, limit: Option<Micros>, expires_s: Option<i64>) -> bool {
    let is_slow = limit.is_some_and(|limit| super::duration(row) > limit)
        && Sample::from_result(row).is_some();
    is_slow || is_new_certificate(row, expires_s)
}

/// Returns `true` if a check's certificate replaces the one that expires at `current_s`.
///
/// A failed check may have stopped before the redirect or flow step whose certificate expires first,
/// so it can't postpone an expiry that is still ahead.
fn is_new_certificate(row: &NewResult, current_s: Option<i64>) -> bool {
    let Some(seen_s) = row.certificate_expires_s else { return false };
    let Some(current_s) = current_s else { return true };
    if row.outcome == Outcome::Fail as i64 && row.due.to_millis().as_secs() < current_s {
        return seen_s < current_s;
    }
    seen_s != current_s
}

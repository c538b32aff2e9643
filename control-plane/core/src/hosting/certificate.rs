//! Decides when to order a certificate, and when a failed order deserves an alert.
//!
//! Thresholds are fractions of the certificate's lifetime, which ranges from hours with a private
//! CA to months with a public one.

use crate::incident::installation::Health;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::format_utc;

/// Delays after consecutive failures, in seconds. The last delay repeats. Let's Encrypt allows five
/// failed validations per domain and hour, and asks clients to back off to one attempt a day.
const RETRY_DELAYS: [i64; 10] = [2, 60, 300, 900, 3_600, 3_600, 7_200, 14_400, 28_800, 86_400];
/// The longest delay while the CA is unreachable, which doesn't count towards its rate limits.
const MAX_RECONNECT_DELAY: TimeDelta = TimeDelta::from_mins(1);
/// Orders alternate between two challenge types, so a single failure is normal behind a firewall.
const FAILURES_BEFORE_ALERT: usize = 2;
/// How long a renewal may fail without an alert, because CAs have brief outages.
const MAX_ALERT_DELAY: TimeDelta = TimeDelta::from_hours(1);
/// How often to request renewal information, unless the CA specifies an interval.
const DEFAULT_INFO_INTERVAL: TimeDelta = TimeDelta::from_hours(6);
const MIN_INFO_INTERVAL: TimeDelta = TimeDelta::from_mins(1);
const MAX_INFO_INTERVAL: TimeDelta = TimeDelta::from_days(1);

/// The state of a certificate that this process serves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateStatus {
    pub domain: String,
    /// `None` until the first certificate is issued.
    pub expires_at: Option<Timestamp>,
    /// Why the latest order failed.
    pub error: Option<String>,
}

/// The period in which a certificate is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    pub not_before: Timestamp,
    pub not_after: Timestamp,
}

impl Validity {
    fn lifetime(self) -> TimeDelta {
        self.not_after - self.not_before
    }

    fn renew_at(self) -> Timestamp {
        self.not_after - self.lifetime() / 3
    }

    /// Counts the reminders that are due: 10 days and 1 day before a 90-day certificate expires,
    /// and when it does.
    fn alert_stage(self, now: Timestamp) -> i64 {
        let thresholds = [self.lifetime() / 9, self.lifetime() / 90, TimeDelta::ZERO];
        thresholds.into_iter().map(|left| i64::from(self.not_after - now <= left)).sum()
    }
}

/// A failed attempt to obtain a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrderFailure {
    /// The cause and the remedy.
    pub message: String,
    pub reached_ca: bool,
}

/// The CA's advice on when to renew a certificate (ARI, RFC 9773).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RenewalInfo {
    /// A random time in the suggested window, which is in the past for a revoked certificate.
    pub renew_at: Timestamp,
    pub retry_after: Option<TimeDelta>,
}

/// The renewal state of one domain.
#[derive(Debug, Clone, Default)]
pub struct Renewal {
    validity: Option<Validity>,
    /// The earliest time for the next order.
    retry_at: Option<Timestamp>,
    /// The renewal time that the CA suggests. It can only bring the renewal forward.
    suggested_at: Option<Timestamp>,
    /// The earliest time for the next request for renewal information.
    info_due_at: Option<Timestamp>,
    failures: usize,
    /// The failures that count towards the CA's rate limits.
    rejections: usize,
    error: Option<String>,
}

impl Renewal {
    /// Starts from the stored certificate, if there is one.
    pub fn new(validity: Option<Validity>) -> Self {
        Self { validity, ..Self::default() }
    }

    /// Makes an order due immediately.
    pub fn order_now(&mut self) {
        self.retry_at = Some(Timestamp::UNIX_EPOCH);
    }

    pub fn is_due(&self, now: Timestamp) -> bool {
        let renew_at = self.validity.map(|validity| self.renew_at(validity));
        self.retry_at.or(renew_at).is_none_or(|due| due <= now)
    }

    fn renew_at(&self, validity: Validity) -> Timestamp {
        validity.renew_at().min(self.suggested_at.unwrap_or(validity.not_after))
    }

    /// Returns `true` if it is time to request renewal information, and no order is pending.
    pub fn needs_info(&self, now: Timestamp) -> bool {
        self.retry_at.is_none()
            && !self.is_due(now)
            && self.info_due_at.is_none_or(|due| due <= now)
    }

    /// Records the CA's renewal information. `None` keeps the current schedule.
    pub fn handle_info(&mut self, info: Option<RenewalInfo>, now: Timestamp) {
        let interval = info.and_then(|info| info.retry_after).unwrap_or(DEFAULT_INFO_INTERVAL);
        self.info_due_at = Some(now + interval.clamp(MIN_INFO_INTERVAL, MAX_INFO_INTERVAL));
        if let Some(info) = info {
            self.suggested_at = Some(info.renew_at.max(now));
        }
    }

    pub fn has_failed(&self) -> bool {
        self.failures > 0
    }

    pub fn handle_issued(&mut self, validity: Validity, now: Timestamp) {
        // If the CA wants every certificate replaced immediately, don't order them in a loop.
        let info_due_at = self.suggested_at.is_some().then_some(now + DEFAULT_INFO_INTERVAL);
        *self = Self { info_due_at, ..Self::new(Some(validity)) };
        // With a wrong clock, every new certificate looks old. Don't order them in a loop.
        if self.is_due(now) {
            self.retry_at = Some(now + validity.lifetime() / 10);
        }
    }

    pub fn handle_failure(&mut self, failure: OrderFailure, now: Timestamp) {
        let attempts = if failure.reached_ca { self.rejections } else { self.failures };
        let mut delay = TimeDelta::from_secs(RETRY_DELAYS[attempts.min(RETRY_DELAYS.len() - 1)]);
        if !failure.reached_ca {
            delay = delay.min(MAX_RECONNECT_DELAY);
        }
        if let Some(validity) = self.validity {
            delay = delay.min(validity.lifetime() / 24);
        }
        self.failures += 1;
        self.rejections += usize::from(failure.reached_ca);
        self.retry_at = Some(now + delay);
        self.error = Some(failure.message);
    }

    pub fn status(&self, domain: &str) -> CertificateStatus {
        let expires_at = self.validity.map(|validity| validity.not_after);
        CertificateStatus { domain: domain.to_owned(), expires_at, error: self.error.clone() }
    }

    /// Returns `None` while it is too early to tell whether an order will succeed.
    pub fn health(&self, domain: &str, now: Timestamp) -> Option<Health> {
        let Some(error) = &self.error else {
            let expiry = format_utc(self.validity.filter(|_| !self.is_due(now))?.not_after);
            let summary = format!("the HTTPS certificate for {domain} is valid until {expiry}");
            return Some(Health::Healthy { summary, observed_at: now });
        };
        if self.failures < FAILURES_BEFORE_ALERT {
            return None;
        }
        let Some(validity) = self.validity else {
            let summary = format!("failed to obtain an HTTPS certificate for {domain}: {error}");
            return Some(Health::Failing { cause: "certificate_not_issued", summary, stage: 0 });
        };

        let renew_at = self.renew_at(validity);
        let alert_at = renew_at + (validity.lifetime() / 24).min(MAX_ALERT_DELAY);
        if (renew_at..alert_at).contains(&now) {
            return None;
        }
        let verb = if now < validity.not_after { "expires" } else { "expired" };
        let summary = format!(
            "failed to renew the HTTPS certificate for {domain}, which {verb} on {}: {error}",
            format_utc(validity.not_after)
        );
        let stage = validity.alert_stage(now);
        Some(Health::Failing { cause: "certificate_not_renewed", summary, stage })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(days: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + TimeDelta::from_days(days)
    }

    fn ninety_days() -> Validity {
        Validity { not_before: day(0), not_after: day(90) }
    }

    fn rejection() -> OrderFailure {
        OrderFailure { message: "rejected".into(), reached_ca: true }
    }

    #[test]
    fn failed_renewal_alerts_a_month_before_expiry_and_reminds() {
        let mut renewal = Renewal::new(Some(ninety_days()));
        assert!(!renewal.is_due(day(59)) && renewal.is_due(day(60)));
        assert_eq!(renewal.health("a.example", day(70)), None, "a restart is not a recovery");

        renewal.handle_failure(rejection(), day(60));
        renewal.handle_failure(rejection(), day(60));
        let stage = |now| match renewal.health("a.example", now) {
            Some(Health::Failing { stage, .. }) => Some(stage),
            _ => None,
        };
        let times = [day(60), day(60) + TimeDelta::from_hours(1), day(80), day(89), day(90)];
        assert_eq!(times.map(stage), [None, Some(0), Some(1), Some(2), Some(3)]);
    }

    #[test]
    fn rejected_orders_stay_within_five_an_hour() {
        let mut renewal = Renewal::default();
        for now in (0..3_600).map(Timestamp::from_secs) {
            if renewal.is_due(now) {
                renewal.handle_failure(rejection(), now);
            }
        }
        assert_eq!(renewal.failures, 5);
    }

    #[test]
    fn lasting_rejection_is_retried_once_a_day() {
        let mut renewal = Renewal::default();
        for now in (0..50 * 86_400).step_by(60).map(Timestamp::from_secs) {
            if renewal.is_due(now) {
                renewal.handle_failure(rejection(), now);
            }
        }
        assert!((50..=60).contains(&renewal.failures), "{} orders", renewal.failures);
    }

    #[test]
    fn renewal_info_only_brings_renewal_forward() {
        for (suggested_day, due_day) in [(20, 20), (89, 60)] {
            let mut renewal = Renewal::new(Some(ninety_days()));
            let info = RenewalInfo { renew_at: day(suggested_day), retry_after: None };
            renewal.handle_info(Some(info), day(1));
            assert!(!renewal.needs_info(day(1)) && renewal.needs_info(day(2)));

            renewal.handle_info(None, day(2));
            assert!(!renewal.is_due(day(due_day - 1)) && renewal.is_due(day(due_day)));

            renewal.handle_issued(Validity { not_before: day(60), not_after: day(150) }, day(60));
            assert!(!renewal.needs_info(day(60)) && !renewal.is_due(day(61)));
        }
    }

    #[test]
    fn wrong_clock_does_not_cause_an_order_loop() {
        let mut renewal = Renewal::default();
        renewal.handle_issued(ninety_days(), day(400));
        assert!(!renewal.is_due(day(401)));
    }
}

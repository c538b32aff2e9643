//! Certificate expiry rules. `certificate_days` applies to the leaf certificate, and `chain_days`
//! to every certificate in its chain.

use super::Judgement;
use hyperverge_protocol::failure::{FailureMessage, Observed};
use hyperverge_protocol::monitor::{MonitorSpec, Percentage};
use hyperverge_protocol::outcome::{Observation, Reason};

const HOUR_S: i64 = 3600;
const DAY_S: i64 = 24 * HOUR_S;

#[derive(Debug)]
pub(super) struct Certificate {
    expect: AtLeast,
    warn: AtLeast,
}

/// The minimum remaining validity of the leaf certificate and its chain.
#[derive(Debug)]
struct AtLeast {
    leaf: Leads,
    chain: Leads,
}

/// A validity threshold, as `(whole days, percentage of the certificate's lifetime)`.
type Leads = (Option<u32>, Option<Percentage>);

impl Certificate {
    pub(super) fn new(spec: &MonitorSpec) -> Self {
        let (expect, warn) = (&spec.expect, &spec.warn);
        Self {
            expect: AtLeast {
                leaf: (expect.certificate_days, expect.certificate_share),
                chain: (expect.chain_days, expect.chain_share),
            },
            warn: AtLeast {
                leaf: (warn.certificate_days, warn.certificate_share),
                chain: (warn.chain_days, warn.chain_share),
            },
        }
    }

    pub(super) fn must(&self, seen: &Observation, now_s: i64) -> Result<(), Judgement> {
        let broken = self.expect.broken(seen, now_s);
        broken.map_or(Ok(()), |(reason, says)| Err(Judgement::fail(reason, says)))
    }

    pub(super) fn should(&self, seen: &Observation, now_s: i64) -> Result<(), Judgement> {
        let broken = self.warn.broken(seen, now_s);
        broken.map_or(Ok(()), |(reason, says)| Err(Judgement::degraded(reason, says)))
    }
}

impl AtLeast {
    /// Returns the first violated threshold. A missing certificate, as in a plain HTTP check,
    /// violates any threshold.
    fn broken(&self, seen: &Observation, now_s: i64) -> Option<(Reason, FailureMessage)> {
        let tls = seen.details.as_ref().and_then(|details| details.tls.as_ref());
        let lifetime_s = tls.map_or(0, |tls| tls.lifetime_s);
        let left_s = |expires_s: i64| expires_s.saturating_sub(now_s);
        let leaf = seen.certificate_expires_s.map(left_s);
        if let Some(says) = short(self.leaf, leaf, lifetime_s) {
            return Some((Reason::CertificateDays, says("")));
        }

        let chain = tls.map(|tls| left_s(tls.chain_expires_s));
        let says = short(self.chain, chain, lifetime_s)?;
        let whose = match tls.map_or("", |tls| &tls.chain_subject) {
            "" => String::new(),
            other => format!(" depends on that of {other:?}, which"),
        };
        Some((Reason::ChainDays, says(&whose)))
    }
}

/// Returns a message formatter if the remaining validity is below `threshold`. The formatter takes
/// a clause that identifies the expiring certificate.
fn short(
    leads: Leads,
    left_s: Option<i64>,
    lifetime_s: i64,
) -> Option<impl Fn(&str) -> FailureMessage> {
    let (days, share) = leads;
    let wanted = match (days, share) {
        (Some(days), _) if left_s.is_none_or(|left| left.div_euclid(DAY_S) < i64::from(days)) => {
            format!("{days}")
        }
        (_, Some(Percentage(share))) => {
            let wanted_s = lifetime_s.saturating_mul(i64::from(share)) / 100;
            if left_s.is_some_and(|left| left >= wanted_s) {
                return None;
            }
            format!("{share}% of its {} days", lifetime_s.div_euclid(DAY_S))
        }
        _ => return None,
    };

    Some(move |whose: &str| match left_s {
        None => FailureMessage::mismatch(Observed::NoCertificate, "one that is good for longer"),
        Some(left) => {
            let days = left.div_euclid(DAY_S);
            let hours = left.div_euclid(HOUR_S);
            let (observed, left) = match share {
                Some(_) if days <= 2 => {
                    (Observed::CertificateHoursLeft(hours), format!("{hours} more hours"))
                }
                _ => (Observed::CertificateDaysLeft(days), format!("{days} more days")),
            };
            if whose.is_empty() {
                FailureMessage::mismatch(observed, format!("at least {wanted}"))
            } else {
                // This is too long for an alert's subject, which shows the reason instead.
                format!("the certificate{whose} is good for {left}, expected at least {wanted}")
                    .into()
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::outcome::{Outcome, TlsFacts};

    const NOW_S: i64 = 1_800_000_000;

    fn judged(expect: &str, warn: &str) -> Option<(Outcome, Reason)> {
        let spec = format!(
            r#"{{"name": "a", "target": "https://a.test", "expect": {expect}, "warn": {warn}}}"#
        );
        let spec = MonitorSpec::from_json(spec.as_bytes()).expect("a monitor");
        let mut seen = Observation::new(Outcome::Ok, None, "");
        seen.certificate_expires_s = Some(NOW_S + 40 * DAY_S);
        seen.details_mut().tls = Some(TlsFacts {
            leaf_expires_s: NOW_S + 40 * DAY_S,
            chain_expires_s: NOW_S + 20 * DAY_S - 1,
            ..TlsFacts::default()
        });
        let rules = Certificate::new(&spec);
        let judged = rules.must(&seen, NOW_S).and_then(|()| rules.should(&seen, NOW_S));
        judged.err().map(|judgement| (judgement.outcome, judgement.reason))
    }

    #[test]
    fn no_certificate_is_not_a_good_one() {
        for (sections, judgement) in [
            ("", None),
            (
                r#", "expect": {"certificate_days": 1}"#,
                Some((Outcome::Fail, Reason::CertificateDays)),
            ),
            (r#", "expect": {"chain_days": 1}"#, Some((Outcome::Fail, Reason::ChainDays))),
            (
                r#", "warn": {"certificate_days": 1}"#,
                Some((Outcome::Degraded, Reason::CertificateDays)),
            ),
        ] {
            let spec = format!(r#"{{"name": "a", "target": "http://a.test"{sections}}}"#);
            let spec = MonitorSpec::from_json(spec.as_bytes()).expect("a monitor");
            let seen = Observation::new(Outcome::Ok, None, "");
            let rules = Certificate::new(&spec);
            let judged = rules.must(&seen, NOW_S).and_then(|()| rules.should(&seen, NOW_S));
            let judged = judged.err().map(|judgement| (judgement.outcome, judgement.reason));
            assert_eq!(judged, judgement, "{sections}");
        }
    }

    #[test]
    fn whose_days_are_few_is_said() {
        for (subject, says) in [
            ("", "the certificate is good for 9 more days, expected at least 10"),
            (
                "House",
                "the certificate depends on that of \"House\", which is good for 9 more days, \
                 expected at least 10",
            ),
        ] {
            let spec =
                br#"{"name": "a", "target": "https://a.test", "expect": {"chain_days": 10}}"#;
            let rules = Certificate::new(&MonitorSpec::from_json(spec).expect("a monitor"));
            let mut seen = Observation::new(Outcome::Ok, None, "");
            seen.details_mut().tls = Some(TlsFacts {
                chain_expires_s: NOW_S + 10 * DAY_S - 1,
                chain_subject: subject.to_owned(),
                ..TlsFacts::default()
            });
            let judged = rules.must(&seen, NOW_S).expect_err("too few");
            assert_eq!(judged.message, says);
        }
    }

    #[test]
    fn a_share_is_of_the_lifetime() {
        // Lifetimes in days: the current maximum, the maximum from 2029, and the shortest in use.
        for (lifetime, left, says) in [
            (200, 51, None),
            (
                200,
                49,
                Some(
                    "the certificate is good for 49 more days, expected at least 25% of its 200 days",
                ),
            ),
            (47, 12, None),
            (
                47,
                11,
                Some(
                    "the certificate is good for 11 more days, expected at least 25% of its 47 days",
                ),
            ),
            (6, 2, None),
            (
                6,
                1,
                Some(
                    "the certificate is good for 24 more hours, expected at least 25% of its 6 days",
                ),
            ),
        ] {
            let spec = br#"{"name": "a", "target": "https://a.test", "warn": {"certificate_days": "25%"}}"#;
            let rules = Certificate::new(&MonitorSpec::from_json(spec).expect("a monitor"));
            let mut seen = Observation::new(Outcome::Ok, None, "");
            seen.certificate_expires_s = Some(NOW_S + left * DAY_S);
            seen.details_mut().tls =
                Some(TlsFacts { lifetime_s: lifetime * DAY_S, ..TlsFacts::default() });
            let judged = rules.should(&seen, NOW_S).err().map(|judgement| judgement.message);
            assert_eq!(judged.as_deref(), says, "{lifetime} {left}");
        }
    }

    #[test]
    fn leaf_and_chain_each_have_their_days() {
        for (expect, warn, judgement) in [
            (r#"{"certificate_days": 40, "chain_days": 19}"#, "{}", None),
            (r#"{"certificate_days": 41}"#, "{}", Some((Outcome::Fail, Reason::CertificateDays))),
            (r#"{"chain_days": 20}"#, "{}", Some((Outcome::Fail, Reason::ChainDays))),
            ("{}", r#"{"chain_days": 20}"#, Some((Outcome::Degraded, Reason::ChainDays))),
            (
                r#"{"chain_days": 20}"#,
                r#"{"certificate_days": 90}"#,
                Some((Outcome::Fail, Reason::ChainDays)),
            ),
        ] {
            assert_eq!(judged(expect, warn), judgement, "{expect} {warn}");
        }
    }
}

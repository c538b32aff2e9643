//! Certificate expiry rules. `certificate_days` applies to the leaf certificate, and `chain_days`
//! to every certificate in its chain.

use super::Violation;
use hyperverge_protocol::failure::{FailureMessage, Observed};
use hyperverge_protocol::monitor::{MonitorSpec, Percentage};
use hyperverge_protocol::outcome::{Observation, Reason};

const HOUR_S: i64 = 3600;
const DAY_S: i64 = 24 * HOUR_S;

#[derive(Debug)]
pub(super) struct CertificateRules {
    fail_threshold: MinValidity,
    warn_threshold: MinValidity,
}

/// The minimum remaining validity of the leaf certificate and its chain.
#[derive(Debug)]
struct MinValidity {
    leaf: ValidityThreshold,
    chain: ValidityThreshold,
}

/// A validity threshold, as `(whole days, percentage of the certificate's lifetime)`.
type ValidityThreshold = (Option<u32>, Option<Percentage>);

impl CertificateRules {
    pub(super) fn new(spec: &MonitorSpec) -> Self {
        let expect = &spec.expect;
        let warn = &spec.warn;
        Self {
            fail_threshold: MinValidity {
                leaf: (expect.certificate_days, expect.certificate_share),
                chain: (expect.chain_days, expect.chain_share),
            },
            warn_threshold: MinValidity {
                leaf: (warn.certificate_days, warn.certificate_share),
                chain: (warn.chain_days, warn.chain_share),
            },
        }
    }

    pub(super) fn check_required(
        &self,
        observation: &Observation,
        now_s: i64,
    ) -> Result<(), Violation> {
        let violation = self.fail_threshold.first_violation(observation, now_s);
        violation.map_or(Ok(()), |(reason, message)| Err(Violation::fail(reason, message)))
    }

    pub(super) fn check_warnings(
        &self,
        observation: &Observation,
        now_s: i64,
    ) -> Result<(), Violation> {
        let violation = self.warn_threshold.first_violation(observation, now_s);
        violation.map_or(Ok(()), |(reason, message)| Err(Violation::degraded(reason, message)))
    }
}

impl MinValidity {
    /// Returns the first violated threshold. A missing certificate, as in a plain HTTP check,
    /// violates any threshold.
    fn first_violation(
        &self,
        observation: &Observation,
        now_s: i64,
    ) -> Option<(Reason, FailureMessage)> {
        let tls = observation.details.as_ref().and_then(|details| details.tls.as_ref());
        let lifetime_s = tls.map_or(0, |tls| tls.lifetime_s);
        let remaining_s = |expires_s: i64| expires_s.saturating_sub(now_s);
        let leaf_remaining_s = observation.certificate_expires_s.map(remaining_s);
        if let Some(format_message) = check_validity(self.leaf, leaf_remaining_s, lifetime_s) {
            // Say which host needs a renewal if the check connected to several.
            let host_clause = match tls {
                Some(tls)
                    if !tls.other_hosts.is_empty()
                        && observation.certificate_expires_s == Some(tls.leaf_expires_s) =>
                {
                    format!("{}: ", tls.host)
                }
                _ => String::new(),
            };
            return Some((Reason::CertificateDays, format_message(&host_clause)));
        }

        let chain_remaining_s = tls.map(|tls| remaining_s(tls.chain_expires_s));
        let format_message = check_validity(self.chain, chain_remaining_s, lifetime_s)?;
        let chain_clause = match tls.map_or("", |tls| &tls.chain_subject) {
            "" => String::new(),
            subject => format!("the chain's {subject:?} "),
        };
        Some((Reason::ChainDays, format_message(&chain_clause)))
    }
}

/// Checks whether the certificate's remaining validity is below `threshold`. If so, returns a
/// function that builds the message from a phrase identifying the certificate.
fn check_validity(
    threshold: ValidityThreshold,
    remaining_s: Option<i64>,
    lifetime_s: i64,
) -> Option<impl Fn(&str) -> FailureMessage> {
    let (days, percent) = threshold;
    let required_text = match (days, percent) {
        (Some(days), _)
            if remaining_s.is_none_or(|left| left.div_euclid(DAY_S) < i64::from(days)) =>
        {
            format!("{days} {}", if days == 1 { "day" } else { "days" })
        }
        (_, Some(Percentage(percent))) => {
            let required_s = lifetime_s.saturating_mul(i64::from(percent)) / 100;
            if remaining_s.is_some_and(|left| left >= required_s) {
                return None;
            }
            format!("{percent}% of its {}-day lifetime", lifetime_s.div_euclid(DAY_S))
        }
        _ => return None,
    };

    Some(move |clause: &str| match remaining_s {
        None => {
            FailureMessage::mismatch(Observed::NoCertificate, "a certificate to check for expiry")
        }
        Some(seconds) => {
            let days = seconds.div_euclid(DAY_S);
            let hours = seconds.div_euclid(HOUR_S);
            let observed = match percent {
                Some(_) if days <= 2 => Observed::CertificateHoursLeft(hours),
                _ => Observed::CertificateDaysLeft(days),
            };
            if clause.is_empty() {
                FailureMessage::mismatch(observed, format!("at least {required_text}"))
            } else {
                // This text is too long for an alert's subject line. Return it as a plain message,
                // so that the subject line shows the failure reason instead.
                format!("{clause}{observed}, expected at least {required_text}").into()
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::outcome::{Outcome, TlsFacts};

    const NOW_S: i64 = 1_800_000_000;

    fn evaluate(expect: &str, warn: &str) -> Option<(Outcome, Reason)> {
        let spec = format!(
            r#"{{"name": "a", "target": "https://a.test", "expect": {expect}, "warn": {warn}}}"#
        );
        let spec = MonitorSpec::from_json(spec.as_bytes()).expect("a monitor");
        let mut observation = Observation::new(Outcome::Ok, None, "");
        observation.certificate_expires_s = Some(NOW_S + 40 * DAY_S);
        observation.details_mut().tls = Some(TlsFacts {
            leaf_expires_s: NOW_S + 40 * DAY_S,
            chain_expires_s: NOW_S + 20 * DAY_S - 1,
            ..TlsFacts::default()
        });
        let rules = CertificateRules::new(&spec);
        let result = rules
            .check_required(&observation, NOW_S)
            .and_then(|()| rules.check_warnings(&observation, NOW_S));
        result.err().map(|violation| (violation.outcome, violation.reason))
    }

    #[test]
    fn missing_certificate_violates_expiry_rules() {
        for (sections, expected) in [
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
            let observation = Observation::new(Outcome::Ok, None, "");
            let rules = CertificateRules::new(&spec);
            let result = rules
                .check_required(&observation, NOW_S)
                .and_then(|()| rules.check_warnings(&observation, NOW_S));
            let result = result.err().map(|violation| (violation.outcome, violation.reason));
            assert_eq!(result, expected, "{sections}");
        }
    }

    #[test]
    fn message_identifies_expiring_chain_certificate() {
        for (subject, expected) in [
            ("", "certificate expires in 9 days, expected at least 10 days"),
            (
                "House",
                "the chain's \"House\" certificate expires in 9 days, expected at \
                 least 10 days",
            ),
        ] {
            let spec =
                br#"{"name": "a", "target": "https://a.test", "expect": {"chain_days": 10}}"#;
            let rules = CertificateRules::new(&MonitorSpec::from_json(spec).expect("a monitor"));
            let mut observation = Observation::new(Outcome::Ok, None, "");
            observation.details_mut().tls = Some(TlsFacts {
                chain_expires_s: NOW_S + 10 * DAY_S - 1,
                chain_subject: subject.to_owned(),
                ..TlsFacts::default()
            });
            let result = rules.check_required(&observation, NOW_S).expect_err("too few");
            assert_eq!(result.message, expected);
        }
    }

    #[test]
    fn expiry_percentage_threshold_is_relative_to_certificate_lifetime() {
        // Lifetimes in days: the current maximum, the maximum from 2029, and the shortest in use.
        for (lifetime, days_left, expected) in [
            (200, 51, None),
            (
                200,
                49,
                Some(
                    "certificate expires in 49 days, expected at least 25% of its 200-day lifetime",
                ),
            ),
            (47, 12, None),
            (
                47,
                11,
                Some(
                    "certificate expires in 11 days, expected at least 25% of its 47-day lifetime",
                ),
            ),
            (6, 2, None),
            (
                6,
                1,
                Some(
                    "certificate expires in 24 hours, expected at least 25% of its 6-day lifetime",
                ),
            ),
        ] {
            let spec = br#"{"name": "a", "target": "https://a.test", "warn": {"certificate_days": "25%"}}"#;
            let rules = CertificateRules::new(&MonitorSpec::from_json(spec).expect("a monitor"));
            let mut observation = Observation::new(Outcome::Ok, None, "");
            observation.certificate_expires_s = Some(NOW_S + days_left * DAY_S);
            observation.details_mut().tls =
                Some(TlsFacts { lifetime_s: lifetime * DAY_S, ..TlsFacts::default() });
            let result =
                rules.check_warnings(&observation, NOW_S).err().map(|violation| violation.message);
            assert_eq!(result.as_deref(), expected, "{lifetime} {days_left}");
        }
    }

    #[test]
    fn leaf_and_chain_certificates_have_separate_expiry_thresholds() {
        for (expect, warn, expected) in [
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
            assert_eq!(evaluate(expect, warn), expected, "{expect} {warn}");
        }
    }
}

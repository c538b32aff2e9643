//! Recognises a firewall's challenge page, which says nothing about the service behind it.

use super::Violation;
use hyperverge_protocol::failure::{FailureMessage, Observed};
use hyperverge_protocol::monitor::{Challenge, MonitorSpec};
use hyperverge_protocol::outcome::{Outcome, Reason};

/// Each vendor's header, and the values that mark a challenge whatever the status is.
const SIGNS: [(&str, &str, &[&str]); 3] = [
    ("AWS WAF", "x-amzn-waf-action", &["challenge", "captcha"]),
    ("Cloudflare", "cf-mitigated", &["challenge"]),
    ("Vercel", "x-vercel-mitigated", &["challenge"]),
];

/// The outcome of a challenged check, or `None` if a challenge is judged like any other response.
#[derive(Debug)]
pub(super) struct ChallengeRule(Option<Outcome>);

impl ChallengeRule {
    pub(super) fn new(spec: &MonitorSpec) -> Self {
        let is_sign = |name: &String| SIGNS.iter().any(|sign| name.eq_ignore_ascii_case(sign.1));
        let expects_challenge = spec.invert || spec.expect.headers.keys().any(is_sign);
        Self(match spec.http.challenge {
            Challenge::Unknown if !expects_challenge => Some(Outcome::Unsupported),
            Challenge::Fail => Some(Outcome::Fail),
            Challenge::Unknown | Challenge::Ignore => None,
        })
    }

    pub(super) fn check<'a>(
        &self,
        status: u16,
        is_accepted: bool,
        header: impl Fn(&'static str) -> Option<&'a [u8]>,
    ) -> Result<(), Violation> {
        let Some(outcome) = self.0 else { return Ok(()) };
        // A monitor that accepts a client error tests that the firewall blocks it.
        if outcome == Outcome::Unsupported && is_accepted && status >= 400 {
            return Ok(());
        }

        for (vendor, name, values) in SIGNS {
            let Some(value) = header(name) else { continue };
            if values.iter().any(|sign| value.eq_ignore_ascii_case(sign.as_bytes())) {
                let observed = Observed::Challenge { vendor: vendor.to_owned(), status };
                let message = FailureMessage::mismatch(observed, "a response from the service");
                let reason =
                    if outcome == Outcome::Fail { Reason::Status } else { Reason::HttpChallenge };
                return Err(Violation { outcome, ..Violation::fail(reason, message) });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::Evaluator;
    use super::*;

    #[test]
    fn challenge_is_missing_data_unless_the_monitor_says_otherwise() {
        use Outcome::{Fail, Unsupported};
        for (fields, status, value, expected) in [
            (r#""invert": false"#, 202, "Challenge", Some(Unsupported)),
            (r#""invert": false"#, 403, "challenge", Some(Unsupported)),
            (r#""invert": false"#, 403, "block", None),
            (r#""invert": true"#, 403, "challenge", None),
            (r#""expect": {"status": "403"}"#, 403, "challenge", None),
            (r#""expect": {"headers": {"CF-Mitigated": "."}}"#, 202, "challenge", None),
            (r#""http": {"challenge": "fail"}"#, 202, "challenge", Some(Fail)),
            (r#""http": {"challenge": "ignore"}"#, 202, "challenge", None),
        ] {
            let json = format!(r#"{{"name": "a", "target": "https://a.test", {fields}}}"#);
            let spec = MonitorSpec::from_json(json.as_bytes()).expect("a monitor");
            let header = |name: &str| (name == "cf-mitigated").then_some(value.as_bytes());
            let result = Evaluator::new(&spec).expect("rules").check_challenge(status, header);
            assert_eq!(result.err().map(|violation| violation.outcome), expected, "{fields}");
        }
    }
}

//! Merges the checks of a target's individual IP addresses into one result.

use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::outcome::{FailedAddress, Observation, Outcome, Reason};
use std::net::IpAddr;

/// Maximum number of addresses listed in a message. The result's details include all of them.
const NAMED: usize = 6;

/// Merges per-address results. The check is degraded if some addresses fail, and fails if all do.
///
/// Addresses that this host can't check are ignored. The result has the measurements of the worst
/// address and the earliest certificate expiry.
pub fn of_addresses(mut checks: Vec<(IpAddr, Observation)>) -> Observation {
    let counts = |seen: &Observation| seen.outcome <= Outcome::Fail;
    if checks.iter().any(|(_, seen)| counts(seen)) {
        checks.retain(|(_, seen)| counts(seen));
    }

    checks.sort_by_key(|(address, _)| *address);
    let failed = checks.iter().filter(|(_, seen)| seen.outcome == Outcome::Fail);
    let failed: Vec<FailedAddress> =
        failed.map(|(address, seen)| FailedAddress::new(*address, seen.reason)).collect();
    let all = checks.len();
    let expires_s = checks.iter().filter_map(|(_, seen)| seen.certificate_expires_s).min();

    let worst = checks.into_iter().map(|(_, seen)| seen).min_by_key(|seen| {
        let slowest = (seen.outcome != Outcome::Fail).then(|| seen.phases.total());
        let expires_s = seen.certificate_expires_s.unwrap_or(i64::MAX);
        (std::cmp::Reverse(seen.outcome), expires_s, std::cmp::Reverse(slowest))
    });
    let none = || Observation::new(Outcome::Fail, Some(Reason::DnsNoAddress), "it has no address");
    let mut whole = Observation { certificate_expires_s: expires_s, ..worst.unwrap_or_else(none) };
    if failed.is_empty() || all == 1 {
        return whole;
    }

    let mut message = whole.take_message();
    if failed.len() < all {
        let examples = failed.iter().take(NAMED).map(|entry| entry.address.clone()).collect();
        let observed = Observed::FailedAddresses { failed: failed.len(), total: all, examples };
        message = message.prepend(&format!("{observed}: "));
        message.metadata.details.observed = Some(observed);
        (whole.outcome, whole.reason) = (Outcome::Degraded, Some(Reason::SomeAddresses));
    } else {
        message = message.append(&format!("; all {all} addresses fail ({})", named(&failed)));
    }
    whole.set_message(message.truncated());
    whole.details_mut().failed_addresses = failed;
    whole
}

fn named(failed: &[FailedAddress]) -> String {
    let names: Vec<&str> = failed.iter().take(NAMED).map(|one| one.address.as_str()).collect();
    match failed.len().saturating_sub(NAMED) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(outcomes: &[Outcome]) -> (Outcome, String) {
        let check = |(last, outcome): (u8, &Outcome)| {
            let message = if *outcome == Outcome::Ok { "" } else { "no" };
            (IpAddr::from([192, 0, 2, last]), Observation::new(*outcome, None, message))
        };
        let whole = of_addresses((1..).zip(outcomes).map(check).collect());
        (whole.outcome, whole.message)
    }

    #[test]
    fn addresses_that_this_host_cannot_check_do_not_count() {
        use Outcome::{Degraded, Fail, Ok, Unsupported};
        assert_eq!(joined(&[Ok, Unsupported]), (Ok, String::new()));
        assert_eq!(joined(&[Fail, Unsupported]), (Fail, "no".to_owned()));
        assert_eq!(joined(&[Unsupported, Unsupported]), (Unsupported, "no".to_owned()));
        let some = "1 of 2 addresses fails (192.0.2.3): no".to_owned();
        assert_eq!(joined(&[Ok, Unsupported, Fail]), (Degraded, some));
        assert!(joined(&[Fail; 8]).1.ends_with("192.0.2.6 and 2 more)"));
    }
}

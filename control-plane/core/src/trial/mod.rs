//! Test runs, which check a monitor once from each region before it is saved.

mod base_url;

pub use base_url::retarget_monitor;

use crate::correlation::Verdict;
use hyperverge_protocol::monitor::Quorum;
use hyperverge_protocol::outcome::Outcome;

/// Returns the verdict that the monitor would have if its checks kept producing the `observed`
/// outcomes. `region_count` includes regions that didn't respond.
pub fn predict_verdict(quorum: Quorum, region_count: u32, observed: &[Outcome]) -> Verdict {
    let required_regions = quorum.votes(region_count);
    let count = |outcomes: &[Outcome]| {
        let matching = observed.iter().filter(|outcome| outcomes.contains(outcome));
        u32::try_from(matching.count()).unwrap_or(u32::MAX)
    };

    let unhealthy_count = count(&[Outcome::Fail, Outcome::Degraded]);
    if count(&[Outcome::Fail]) >= required_regions {
        Verdict::Down
    } else if unhealthy_count >= required_regions {
        Verdict::Degraded
    } else if count(&[Outcome::Ok]) + unhealthy_count >= required_regions {
        Verdict::Up
    } else {
        Verdict::Unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Outcome::{Degraded, Fail, Ok, Unsupported};

    #[test]
    fn verdict_requires_quorum_of_regions() {
        let majority = |outcomes: &[Outcome]| predict_verdict(Quorum::Majority, 3, outcomes);
        assert_eq!(majority(&[Fail, Fail, Ok]), Verdict::Down);
        assert_eq!(majority(&[Fail, Degraded, Ok]), Verdict::Degraded);
        assert_eq!(majority(&[Fail, Ok, Ok]), Verdict::Up);
        assert_eq!(majority(&[Fail, Ok]), Verdict::Up);
        assert_eq!(
            majority(&[Ok, Unsupported]),
            Verdict::Unknown,
            "two of three have to say something"
        );
        assert_eq!(predict_verdict(Quorum::Any, 3, &[Fail, Ok, Ok]), Verdict::Down);
        assert_eq!(predict_verdict(Quorum::All, 0, &[]), Verdict::Unknown);
    }
}

//! Test runs, which check a monitor once from each region before it is saved.

mod base_url;

pub use base_url::move_monitor;

use crate::correlation::Verdict;
use hyperverge_protocol::monitor::Quorum;
use hyperverge_protocol::outcome::Outcome;

/// Returns the verdict that the monitor would have if its checks kept producing the `observed`
/// outcomes. `region_count` includes regions that didn't respond.
pub fn verdict(quorum: Quorum, regions: u32, seen: &[Outcome]) -> Verdict {
    let needed = quorum.votes(regions);
    let count = |outcomes: &[Outcome]| {
        let those = seen.iter().filter(|outcome| outcomes.contains(outcome));
        u32::try_from(those.count()).unwrap_or(u32::MAX)
    };

    let bad = count(&[Outcome::Fail, Outcome::Degraded]);
    if count(&[Outcome::Fail]) >= needed {
        Verdict::Down
    } else if bad >= needed {
        Verdict::Degraded
    } else if count(&[Outcome::Ok]) + bad >= needed {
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
    fn as_many_regions_as_the_quorum_asks_for_decide() {
        let majority = |seen: &[Outcome]| verdict(Quorum::Majority, 3, seen);
        assert_eq!(majority(&[Fail, Fail, Ok]), Verdict::Down);
        assert_eq!(majority(&[Fail, Degraded, Ok]), Verdict::Degraded);
        assert_eq!(majority(&[Fail, Ok, Ok]), Verdict::Up);
        assert_eq!(majority(&[Fail, Ok]), Verdict::Up);
        assert_eq!(
            majority(&[Ok, Unsupported]),
            Verdict::Unknown,
            "two of three have to say something"
        );
        assert_eq!(verdict(Quorum::Any, 3, &[Fail, Ok, Ok]), Verdict::Down);
        assert_eq!(verdict(Quorum::All, 0, &[]), Verdict::Unknown);
    }
}

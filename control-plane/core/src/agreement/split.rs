//! Identifies the regions that differ from the majority in a mismatch.

use super::{describe_aspect, reason_code};
use hyperverge_protocol::monitor::Aspect;
use std::collections::BTreeSet;

/// Maximum number of regions that a headline lists.
const MAX_LISTED_REGIONS: usize = 3;

/// What a region reports. During a mismatch, regions have the same `value` exactly if they observe
/// the same thing.
#[derive(Debug, Clone, Copy)]
pub struct RegionValue<'a> {
    pub region: &'a str,
    pub reason: Option<&'a str>,
    pub value: Option<&'a str>,
}

/// A mismatch in which most regions observe the same value.
#[derive(Debug, PartialEq, Eq)]
pub struct Split<'a> {
    aspect: &'static str,
    pub majority_value: &'a str,
    /// The other regions. They aren't necessarily outdated, because they may be running a canary.
    pub minority: BTreeSet<&'a str>,
}

impl<'a> Split<'a> {
    /// Returns `None` if `reason` isn't a mismatch, or if no region differs from a majority. DNS
    /// answers never have a majority, because they may rotate.
    pub fn find(reason: &str, regions: impl Iterator<Item = RegionValue<'a>>) -> Option<Self> {
        let aspect = describe_aspect(reason).filter(|_| reason != reason_code(Aspect::Answers))?;
        let regions: Vec<_> = regions.filter(|region| region.reason == Some(reason)).collect();
        let values = || regions.iter().filter_map(|region| region.value);
        let majority_value = values()
            .find(|value| 2 * values().filter(|other| other == value).count() > regions.len())?;

        let others = regions.iter().filter(|region| region.value != Some(majority_value));
        let minority: BTreeSet<&str> = others.map(|region| region.region).collect();
        (!minority.is_empty()).then_some(Self { aspect, majority_value, minority })
    }

    /// Returns a clause such as `response body differs in sydney`.
    pub fn describe(&self) -> String {
        let names: Vec<&str> = self.minority.iter().copied().take(MAX_LISTED_REGIONS).collect();
        let clause = format!("{} in {}", self.aspect, names.join(", "));
        match self.minority.len() - names.len() {
            0 => clause,
            remaining => format!("{clause} and {remaining} more"),
        }
    }
}

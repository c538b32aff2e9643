//! The response times shown on a status page. Regions are identified only by labels that the page's
//! owner chooses.

use super::check_line;
use crate::time::Micros;
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of regions for which a page shows response times.
const REGIONS: usize = 8;
/// Maximum number of components for which a page shows response times.
pub const TIMED_PARTS: usize = 20;

/// A region whose response times are shown on a status page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = StatusPageRegion))]
#[serde(deny_unknown_fields)]
pub struct PublicRegion {
    /// The name of the region, which is never shown to visitors.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(example = "eu-west"))]
    pub region: String,
    /// The label shown to visitors instead of the region's name.
    #[cfg_attr(feature = "openapi", schema(example = "Europe", min_length = 1, max_length = 100))]
    pub label: String,
}

/// Per-region response times, keyed by component name.
pub type ResponseTimes = BTreeMap<String, Vec<RegionTimes>>;

/// A component's response times in one region over the last 24 hours.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegionTimes {
    pub label: String,
    /// Median response time of the successful checks in each half hour, in microseconds.
    pub half_hours: Vec<Option<Micros>>,
}

impl RegionTimes {
    /// Returns the median of the half-hourly values, in microseconds.
    pub fn median(&self) -> Option<Micros> {
        let mut known: Vec<Micros> = self.half_hours.iter().flatten().copied().collect();
        known.sort_unstable();
        known.get(known.len() / 2).copied()
    }
}

pub(super) fn check(regions: &[PublicRegion], problems: &mut Vec<FieldProblem>) {
    if regions.len() > REGIONS {
        problems.push(FieldProblem::new("response_times", format!("must be at most {REGIONS}")));
    }
    let (mut names, mut labels) = (BTreeSet::new(), BTreeSet::new());
    for (place, one) in regions.iter().enumerate().take(REGIONS) {
        let field = |name: &str| format!("response_times[{place}].{name}");
        check_line(&field("label"), &one.label, problems);
        for (name, is_new) in
            [("region", names.insert(&one.region)), ("label", labels.insert(&one.label))]
        {
            if !is_new {
                problems.push(FieldProblem::new(field(name), "is in the list twice"));
            }
        }
    }
}

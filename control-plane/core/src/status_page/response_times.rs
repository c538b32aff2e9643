//! The response times that a page shows. Regions appear only by the labels that the owner gives.

use super::check_line;
use crate::time::Micros;
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Regions whose response times a page shows.
const REGIONS: usize = 8;
/// Parts whose response times a page shows.
pub const TIMED_PARTS: usize = 20;

/// A region whose response times a status page shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = StatusPageRegion))]
#[serde(deny_unknown_fields)]
pub struct PublicRegion {
    /// The name of the region. Visitors never see it.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(example = "eu-west"))]
    pub region: String,
    /// What visitors read.
    #[cfg_attr(feature = "openapi", schema(example = "Europe", min_length = 1, max_length = 100))]
    pub label: String,
}

/// The regions of each part, by the part's name.
pub type ResponseTimes = BTreeMap<String, Vec<RegionTimes>>;

/// The last 24 hours of one part in one region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegionTimes {
    pub label: String,
    /// The median duration of the successful checks in each half hour, µs.
    pub half_hours: Vec<Option<Micros>>,
}

impl RegionTimes {
    /// The median of the half hours, µs.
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

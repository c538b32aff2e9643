//! Updates a resolved incident for regions that recovered before its notification was sent.

use super::{Incident, RecoveryText};
use crate::correlation::{RegionState, Verdict};
use std::collections::BTreeSet;

impl Incident {
    /// Returns a copy in which the named regions are up. `verdict` is the monitor's current verdict.
    pub(crate) fn with_recovered_regions(&self, names: &BTreeSet<&str>, verdict: Verdict) -> Self {
        let mut incident = self.clone();
        for region in incident.regions.iter_mut().filter(|region| names.contains(&*region.region)) {
            region.state = RegionState::Up.as_str().to_owned();
            region.since = None;
            region.reason = None;
            region.message = None;
            region.failure = None;
        }
        let Some(mut text) = incident.details.recovery.take() else { return incident };

        text.failing_regions.retain(|name| !names.contains(name.as_str()));
        let regions_without_data: Vec<String> = (incident.regions.iter())
            .filter(|region| region.state == RegionState::Unknown.as_str())
            .map(|region| format!("{} has no data", region.region))
            .collect();
        let lacks_data = text.no_data_note.is_some() && !regions_without_data.is_empty();
        let no_data_note = lacks_data.then(|| regions_without_data.join(", "));

        let mut suffix = super::sentence::past_error_clause(self.describe_cause(), lacks_data);
        if verdict == Verdict::Degraded {
            suffix += ". It is still degraded";
        } else if !text.failing_regions.is_empty() {
            suffix += &format!(". It is still failing in {}", text.failing_regions.join(", "));
        }

        incident.details.recovery = Some(RecoveryText { no_data_note, suffix, ..text });
        incident.summary = incident.summary_with_estimate(self.details.is_duration_estimated());
        incident
    }
}

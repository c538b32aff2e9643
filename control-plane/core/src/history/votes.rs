//! Reconstructs a monitor's regions at a past time, and which of them counted towards the quorum.

use super::{History, PastAssignment, Revision};
use crate::assignment::voting_region_names;
use crate::correlation::{VoteEligibility, VoteExclusion, vote_exclusions};
use crate::ids::RegionId;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};

/// Whether a region was able to check one revision of a monitor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionAbility {
    pub region_id: RegionId,
    pub revision: i64,
    /// Start time of the region's first conclusive check, whether it passed or failed.
    pub able_at: Option<Timestamp>,
    pub has_refused: bool,
}

/// A period during which all of a region's agents were revoked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    pub region_id: RegionId,
    pub from: Timestamp,
    pub until: Option<Timestamp>,
}

/// One of a monitor's regions at a given point in time.
#[derive(Debug, Clone)]
pub struct PastRegion<'a> {
    pub name: String,
    /// The region's ID, or `None` if no region with this name had an agent.
    pub id: Option<RegionId>,
    pub assignment: Option<&'a PastAssignment>,
    pub vote_exclusion: Option<VoteExclusion>,
}

impl History {
    /// Returns the regions that `spec` selected at `now`, sorted by name.
    pub fn regions_at(&self, spec: &MonitorSpec, now: Timestamp) -> Vec<PastRegion<'_>> {
        let revisions = self.revisions_with_same_target(now);
        let configured_regions = spec.regions.iter().map(String::as_str);
        let regions = voting_region_names(configured_regions, self.public_regions_at(now))
            .into_iter()
            .map(|name| {
                let region = self.regions.iter().find(|region| region.name == name);
                let id = region.filter(|region| region.is_active_at(now)).map(|region| region.id);
                PastRegion {
                    name,
                    id,
                    assignment: id.and_then(|id| self.assignment_at(id, now)),
                    vote_exclusion: None,
                }
            });
        let mut regions: Vec<PastRegion<'_>> = regions.collect();

        let eligibility = |region: &PastRegion<'_>| {
            let region_abilities = self.abilities.iter().filter(|ability| {
                Some(ability.region_id) == region.id && revisions.contains(&ability.revision)
            });
            VoteEligibility {
                able_at: region_abilities
                    .clone()
                    .filter_map(|ability| ability.able_at)
                    .min()
                    .filter(|at| *at <= now),
                has_refused: region_abilities.clone().any(|ability| ability.has_refused),
                assigned_at: region.assignment.map(|assignment| assignment.assigned_at),
                is_revoked: self.revocations.iter().any(|revocation| {
                    Some(revocation.region_id) == region.id
                        && (revocation.from..revocation.until.unwrap_or(Timestamp::MAX))
                            .contains(&now)
                }),
            }
        };

        let eligibilities: Vec<VoteEligibility> = regions.iter().map(eligibility).collect();
        for (region, exclusion) in regions.iter_mut().zip(vote_exclusions(&eligibilities)) {
            region.vote_exclusion = exclusion;
        }
        regions
    }

    /// Returns the range of consecutive revisions, ending at `now`, that share the same target.
    fn revisions_with_same_target(&self, now: Timestamp) -> std::ops::RangeInclusive<i64> {
        let revisions =
            || self.revisions.iter().rev().filter(|revision| revision.created_at <= now);
        let Some(latest) = revisions().next() else { return 0..=0 };
        let last_revision_with_old_target =
            revisions().find(|revision: &&Revision| !revision.spec.has_same_target(&latest.spec));
        last_revision_with_old_target.map_or(0, |revision| revision.number + 1)..=latest.number
    }
}

//! Reconstructs a monitor's regions at a past time, and which of them counted towards the quorum.

use super::{History, PastAssignment, Revision};
use crate::assignment::seat_names;
use crate::correlation::{Ability, NoVote, without_vote};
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
    pub no_vote: Option<NoVote>,
}

impl History {
    /// Returns the regions that `spec` selected at `now`, sorted by name.
    pub fn regions_at(&self, spec: &MonitorSpec, now: Timestamp) -> Vec<PastRegion<'_>> {
        let same_target = self.same_target(now);
        let named = spec.regions.iter().map(String::as_str);
        let regions = seat_names(named, self.known(now)).into_iter().map(|name| {
            let place = self.regions.iter().find(|place| place.name == name);
            let id = place.filter(|place| place.is_known(now)).map(|place| place.id);
            PastRegion {
                name,
                id,
                assignment: id.and_then(|id| self.assignment(id, now)),
                no_vote: None,
            }
        });
        let mut regions: Vec<PastRegion<'_>> = regions.collect();

        let ability = |region: &PastRegion<'_>| {
            let shown = self.abilities.iter().filter(|one| {
                Some(one.region_id) == region.id && same_target.contains(&one.revision)
            });
            Ability {
                able_at: shown.clone().filter_map(|one| one.able_at).min().filter(|at| *at <= now),
                has_refused: shown.clone().any(|one| one.has_refused),
                assigned_at: region.assignment.map(|assignment| assignment.assigned_at),
                is_revoked: self.revocations.iter().any(|one| {
                    Some(one.region_id) == region.id
                        && (one.from..one.until.unwrap_or(Timestamp::MAX)).contains(&now)
                }),
            }
        };

        let abilities: Vec<Ability> = regions.iter().map(ability).collect();
        for (region, no_vote) in regions.iter_mut().zip(without_vote(&abilities)) {
            region.no_vote = no_vote;
        }
        regions
    }

    /// Returns the range of consecutive revisions, ending at `now`, that share the same target.
    fn same_target(&self, now: Timestamp) -> std::ops::RangeInclusive<i64> {
        let past = || self.revisions.iter().rev().filter(|revision| revision.created_at <= now);
        let Some(newest) = past().next() else { return 0..=0 };
        let other = past().find(|one: &&Revision| !one.spec.has_same_target(&newest.spec));
        other.map_or(0, |revision| revision.number + 1)..=newest.number
    }
}

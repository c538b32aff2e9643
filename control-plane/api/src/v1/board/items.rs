//! Loads monitors as dashboard items.

use crate::Timestamp as ApiTimestamp;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::notification::suppression::Suppression;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::limits::LAG_THRESHOLD;
use hyperverge_control_store::states::{self, MonitorRegions, RegionItem};
use hyperverge_control_store::{StoreError, Tx, groups, regions, suppressions};
use std::collections::BTreeMap;

/// Organisation-wide state needed to build dashboard items.
pub(super) struct Surroundings {
    organisation: OrganisationId,
    pub(super) now: Timestamp,
    pub(super) regions: Vec<String>,
    pub(super) behind_seconds: Option<i64>,
    suppressions: Vec<Suppression>,
    /// Maps each monitor that is silenced through its incident group to the end of that silence.
    silenced_members: BTreeMap<MonitorId, Timestamp>,
}

impl Surroundings {
    pub(super) async fn read(
        tx: &mut Tx,
        organisation: OrganisationId,
    ) -> Result<Self, StoreError> {
        let now = tx.now().await?;
        let lag = states::max_result_lag(tx, Some(organisation), now).await?;
        let suppressions = suppressions::list_active(tx, organisation, now).await?;
        let silenced_members = if suppressions.iter().any(|it| it.incident_id.is_some()) {
            groups::silenced_members(tx, organisation, now).await?
        } else {
            BTreeMap::new()
        };

        Ok(Self {
            organisation,
            now,
            regions: regions::list_names(tx, organisation).await?,
            behind_seconds: (lag > LAG_THRESHOLD).then_some(lag.as_secs()),
            suppressions,
            silenced_members,
        })
    }

    /// Loads the items for the given monitors, sorted by ID. `held_until` is left unset.
    pub(super) async fn items(
        &self,
        tx: &mut Tx,
        ids: &[MonitorId],
    ) -> Result<Vec<types::BoardItem>, StoreError> {
        let seen = states::load_overviews(tx, self.organisation, ids, self.now).await?;
        Ok(seen.into_iter().map(|seen| item(seen, &self.regions)).collect())
    }

    pub(super) fn held_until(&self, item: &types::BoardItem) -> Option<ApiTimestamp> {
        let held = self
            .suppressions
            .iter()
            .filter(|it| it.matchers.matches_monitor(&item.name, &item.labels));
        let with_group = self.silenced_members.get(&MonitorId::from_uuid(item.id)).copied();
        held.map(|it| it.ends_at).chain(with_group).max().map(ApiTimestamp::from)
    }
}

fn item(seen: MonitorRegions, regions: &[String]) -> types::BoardItem {
    let mut seats: Vec<Option<types::BoardRegion>> = regions.iter().map(|_| None).collect();
    for region in seen.items {
        if let Ok(place) = regions.binary_search(&region.region) {
            seats[place] = Some(seat(region));
        }
    }

    let spec = std::sync::Arc::unwrap_or_clone(seen.spec);
    types::BoardItem {
        id: seen.monitor_id.as_uuid(),
        name: spec.name,
        title: spec.title,
        kind: spec.kind.into(),
        target: spec.target,
        labels: spec.labels,
        enabled: spec.enabled,
        verdict: seen.verdict.into(),
        scope: seen.scope.map(Into::into),
        since: ApiTimestamp::from(seen.since),
        held_until: None,
        seats,
    }
}

fn seat(region: RegionItem) -> types::BoardRegion {
    types::BoardRegion {
        state: region.state.into(),
        // Rounded to a tenth of a millisecond.
        duration: region.phases.map(|phases| (phases.total().as_secs_f64() * 1e4).round() / 10.0),
        reason: region.reason,
    }
}

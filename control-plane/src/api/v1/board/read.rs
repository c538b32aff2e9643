//! Reads all monitors of an organisation with their state in each region.

use crate::api::Timestamp;
use crate::limits::SCRAPED_MONITORS;
use crate::store::monitors::{self, Monitor};
use crate::store::states::{self, MonitorRegions, RegionItem};
use crate::store::{StoreError, Tx, regions, suppressions};
use hyperverge_api_types as types;
use hyperverge_control_core::notification::suppression::Suppression;
use std::collections::BTreeMap;
use uuid::Uuid;

pub(super) async fn all(
    tx: &mut Tx,
    organisation: Uuid,
    now: i64,
) -> Result<(Vec<String>, Vec<types::BoardItem>), StoreError> {
    let names = regions::names(tx, organisation).await?;
    let held = suppressions::active(tx, organisation, now).await?;
    let (mut items, mut after) = (Vec::new(), String::new());
    loop {
        let page = monitors::page(tx, organisation, &after, SCRAPED_MONITORS).await?;
        let Some(last) = page.last() else { return Ok((names, items)) };
        after.clone_from(&last.spec.name);
        let ids: Vec<Uuid> = page.iter().map(|monitor| monitor.id).collect();
        let seen = states::overview(tx, organisation, &ids, now).await?;
        let mut seen: BTreeMap<Uuid, MonitorRegions> =
            seen.into_iter().map(|one| (one.monitor_id, one)).collect();
        let known = page.into_iter().filter_map(|monitor| {
            let seen = seen.remove(&monitor.id)?;
            Some(item(monitor, seen, &names, &held))
        });
        items.extend(known);
    }
}

fn item(
    monitor: Monitor,
    seen: MonitorRegions,
    regions: &[String],
    held: &[Suppression],
) -> types::BoardItem {
    let mut seats: Vec<Option<types::BoardRegion>> = regions.iter().map(|_| None).collect();
    for region in seen.items {
        if let Ok(place) = regions.binary_search(&region.region) {
            seats[place] = Some(seat(region));
        }
    }
    let holds =
        |one: &&Suppression| one.matchers.take_monitor(&monitor.spec.name, &monitor.spec.labels);
    let held_until = held.iter().filter(holds).map(|one| Timestamp(one.ends_at)).max();
    types::BoardItem {
        id: monitor.id,
        name: monitor.spec.name,
        title: monitor.spec.title,
        kind: monitor.spec.kind.into(),
        target: monitor.spec.target,
        labels: monitor.spec.labels,
        enabled: monitor.spec.enabled,
        verdict: seen.verdict.into(),
        scope: seen.scope.map(Into::into),
        since: Timestamp(seen.since),
        held_until,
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

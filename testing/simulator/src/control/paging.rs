//! Loads the input for notification decisions.

use super::database::{Database, IncidentId, IncidentRow};
use super::incidents::{id_of, number_of, platform_incidents};
use super::{confirmations, evaluation, trust};
use crate::world::cast::{Cast, MonitorIndex};
use hyperverge_control_core::correlation::{AGENT_OFFLINE, Scope, Verdict};
use hyperverge_control_core::ids;
use hyperverge_control_core::ids::{GroupId, MonitorId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{
    AffectedMonitors, Cause, ChannelTarget, Input, LastOutage, MonitorFacts, MonitorPopulation,
    PagingSnapshot, ParentFacts, RECENT_WARNING_WINDOW, AlertDeliveryStatus, RecipientResolver, StoredGroup,
    PendingIntent, QueuedIntent, causes_to_count, is_certificate_related, count_population,
};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Returns the unresolved groups.
pub(super) fn open_groups(db: &Database) -> impl Iterator<Item = (u64, &StoredGroup)> {
    let open = db.groups.iter().filter(|(_, group)| group.resolved_at.is_none());
    open.map(|(id, group)| (*id, group))
}

/// Returns `true` if no unresolved member is keeping the group open.
pub(super) fn is_over(db: &Database, id: u64, group: &StoredGroup) -> bool {
    unresolved(db, id, group).next().is_none()
}

fn unresolved<'a>(
    db: &'a Database,
    id: u64,
    group: &'a StoredGroup,
) -> impl Iterator<Item = &'a IncidentRow> {
    let open = db.open.iter().chain(db.resting.iter()).filter_map(|(_, id)| db.incidents.get(id));
    open.filter(move |row| row.group == Some(id) && (row.paged || group.quiet))
}

pub(super) fn monitor_of(row: &IncidentRow) -> Option<MonitorIndex> {
    (row.subject.0 == SubjectKind::Monitor).then_some(row.subject.1)
}

/// Loads the incidents that are down or have pending notifications, and their related state.
pub(super) fn snapshot(db: &Database, cast: &Cast, now: Timestamp) -> PagingSnapshot {
    let waiting: BTreeSet<IncidentId> =
        db.unsettled.iter().map(|((incident, _), ())| *incident).collect();
    let open = db.open.iter().map(|(_, id)| *id);
    let down = open.filter(|id| {
        let is_recent = |it: &IncidentRow| {
            it.verdict == Verdict::Degraded && it.started_at > now - RECENT_WARNING_WINDOW
        };
        let row = db.incidents.get(id).filter(|it| monitor_of(it).is_some());
        row.is_some_and(|it| it.verdict == Verdict::Down || is_recent(it))
    });

    let groups: BTreeMap<GroupId, (StoredGroup, u32)> = open_groups(db)
        .map(|(id, group)| {
            let count = unresolved(db, id, group).count();
            (id_of(id), (group.clone(), u32::try_from(count).unwrap_or(u32::MAX)))
        })
        .collect();
    let leads = groups.values().map(|(group, _)| number_of(group.lead_incident_id));
    let loaded: BTreeSet<IncidentId> = waiting.iter().copied().chain(down).chain(leads).collect();
    let rows = || loaded.iter().filter_map(|id| Some((*id, db.incidents.get(id)?)));

    let intents = db.unsettled.iter().filter_map(|((incident, event), ())| {
        let intent = db.intents.get(&(*incident, *event))?;
        let (kind, due_at, quiet) = (intent.kind, intent.due_at, intent.quiet);
        Some(QueuedIntent {
            incident_id: id_of(*incident),
            pending: PendingIntent { event_number: *event, kind, due_at, is_low_priority: quiet },
            suppression_reason: intent.suppressed.clone(),
        })
    });

    let monitors = rows().filter_map(|(id, row)| {
        let monitor = monitor_of(row)?;
        let facts = facts(db, cast, monitor, waiting.contains(&id), now);
        Some((cast.monitors[monitor].id, facts))
    });
    let mut monitors: BTreeMap<MonitorId, MonitorFacts> = monitors.collect();
    let incidents: BTreeMap<ids::IncidentId, Incident> =
        rows().map(|(id, row)| (id_of(id), row.stored(cast, id))).collect();
    add_certificates(cast, &incidents, &mut monitors);

    let named: BTreeSet<String> =
        monitors.values().flat_map(|monitor| monitor.spec.depends_on.iter().cloned()).collect();
    let parents = named.into_iter().filter_map(|name| {
        let index = cast.monitors.iter().position(|it| it.name() == name)?;
        Some((name, parent(db, cast, index, now)?))
    });

    let alone = |row: &IncidentRow| row.verdict == Verdict::Down && row.regions.len() == 1;
    let waits_alone = waiting.iter().filter_map(|id| db.incidents.get(id)).any(alone);
    PagingSnapshot {
        parents: parents.collect(),
        delivery_statuses: rows().map(|(id, _)| (id_of(id), reception(db, id))).collect(),
        region_last_healthy_at: match waits_alone {
            true => trust::fleet(db, cast).last_healthy_by_region(now),
            false => BTreeMap::new(),
        },
        offline_regions: silent_regions(db, cast),
        affected: affected(db, cast, &waiting),
        objectives: BTreeMap::new(),
        upgraded_at: None,
        fully_suppressed: BTreeSet::new(),
        suppressions: cast.suppressions.clone(),
        intents: intents.collect(),
        incidents,
        monitors,
        groups,
    }
}

fn add_certificates(
    cast: &Cast,
    incidents: &BTreeMap<ids::IncidentId, Incident>,
    monitors: &mut BTreeMap<MonitorId, MonitorFacts>,
) {
    for incident in incidents.values().filter(|incident| is_certificate_related(incident)) {
        let monitor = incident.monitor_id().and_then(|id| {
            let index = *cast.monitor_by_id.get(&id)?;
            Some((monitors.get_mut(&id)?, index))
        });
        if let Some((facts, index)) = monitor {
            facts.certificate = Some(cast.monitors[index].monitor.certificate.clone());
        }
    }
}

pub(super) fn facts(
    db: &Database,
    cast: &Cast,
    monitor: MonitorIndex,
    waits: bool,
    now: Timestamp,
) -> MonitorFacts {
    let stored = || db.monitor_states.get(&monitor).map(|state| state.verdict);
    let revised = db.revisions.get(&(monitor, cast.monitors[monitor].revision));
    MonitorFacts {
        spec: Arc::clone(&cast.monitors[monitor].spec),
        // Recompute the verdict if a notification is pending, because the stored verdict may be
        // stale.
        verdict: match waits {
            true => evaluation::watched(db, cast, monitor).current_verdict(now),
            false => stored().unwrap_or(Verdict::Unknown),
        },
        recovered_at: db.monitor_states.get(&monitor).and_then(|state| state.recovered_at),
        revised_at: revised.filter(|it| it.number > 1).map(|it| it.created_at),
        is_intermittent: db.recent.get(&monitor).is_some_and(|recent| recent.is_rate_suspected()),
        failed_at: waits.then(|| evaluation::watched(db, cast, monitor).quorum_failed_at(now)).flatten(),
        addresses: [cast.monitors[monitor].monitor.address.clone()].into(),
        certificate: None,
        output: None,
    }
}

fn parent(
    db: &Database,
    cast: &Cast,
    monitor: MonitorIndex,
    now: Timestamp,
) -> Option<ParentFacts> {
    let state = db.monitor_states.get(&monitor)?;
    let confirmation = db.newest_confirmation.get(&monitor).and_then(|id| db.confirmations.get(id));
    Some(ParentFacts {
        verdict: state.verdict,
        since: state.since,
        confirmation: confirmation.map(|confirmation| confirmations::last(confirmation, now)),
        last_outage: last_down(db, monitor),
        last_healthy_at: evaluation::watched(db, cast, monitor).last_healthy_at(now),
    })
}

fn last_down(db: &Database, monitor: MonitorIndex) -> Option<LastOutage> {
    let rows = db.incidents.iter().map(|(_, row)| row);
    let of_it = rows.filter(|row| row.subject == (SubjectKind::Monitor, monitor));
    let mut down = of_it.filter(|row| row.verdict == Verdict::Down || row.paged).peekable();
    down.peek()?;

    let (mut pages_now, mut open, mut over_at) = (false, false, None);
    for row in down {
        open |= row.resolved_at.is_none();
        pages_now |= row.resolved_at.is_none() && row.verdict == Verdict::Down;
        over_at = over_at.max(row.resolved_at);
    }
    Some(LastOutage { is_ongoing: pages_now, resolved_at: if open { None } else { over_at } })
}

/// Counts the monitors that share each possible common cause of the candidate incidents.
pub(super) fn count_neighbours(
    db: &Database,
    cast: &Cast,
    snapshot: &PagingSnapshot,
    input: &Input,
    now: Timestamp,
) -> BTreeMap<Cause, u32> {
    let wanted = causes_to_count(input);
    if wanted.is_empty() {
        return BTreeMap::new();
    }

    let monitors = || cast.monitors.iter().enumerate();
    let regions = monitors().map(|(index, monitor)| {
        let seats = monitor.seats.iter();
        let watched = seats.filter(|region| db.current.contains(&(index, **region)));
        (monitor.id, watched.map(|region| cast.regions[*region].name.clone()).collect())
    });
    let neighbours = MonitorPopulation {
        sample_weight: None,
        last_healthy_at: trust::fleet(db, cast).last_healthy_by_monitor(now),
        addresses: monitors().map(|(_, it)| (it.id, [it.monitor.address.clone()].into())).collect(),
        regions: regions.collect(),
    };
    let failing = snapshot.incidents.values().filter_map(Incident::monitor_id).collect();
    count_population(&wanted, &neighbours, &failing)
}

pub(super) fn recipients(cast: &Cast) -> RecipientResolver {
    let channels = cast.channels.iter().enumerate().map(|(index, name)| {
        let (name, is_default) = (name.clone(), index == 0);
        (
            id_of(index as u64),
            ChannelTarget { name, is_default, is_human_facing: true, ..ChannelTarget::default() },
        )
    });
    RecipientResolver {
        channels: channels.collect(),
        routes: cast.routes.clone(),
        evaluated_at: Timestamp::UNIX_EPOCH,
    }
}

/// Returns an incident's delivery status. Simulated receivers accept every message immediately.
fn reception(db: &Database, incident: IncidentId) -> AlertDeliveryStatus {
    match db.held.range((incident, 0)..=(incident, usize::MAX)).next() {
        Some(_) => AlertDeliveryStatus::Accepted,
        None => AlertDeliveryStatus::Failed,
    }
}

fn silent_regions(db: &Database, cast: &Cast) -> BTreeSet<String> {
    let silent = platform_incidents(db).filter(|(_, cause)| cause.is_some_and(|it| it == AGENT_OFFLINE));
    let regions = silent.filter(|((kind, _), _)| *kind == SubjectKind::Region);
    regions.map(|((_, region), _)| cast.regions[region].name.clone()).collect()
}

/// Returns the monitors affected by each agent or region that has been offline for several minutes.
pub(super) fn affected(
    db: &Database,
    cast: &Cast,
    waiting: &BTreeSet<IncidentId>,
) -> BTreeMap<ids::IncidentId, AffectedMonitors> {
    let rows = waiting.iter().filter_map(|id| Some((*id, db.incidents.get(id)?)));
    let offline = rows.filter(|(_, row)| {
        monitor_of(row).is_none()
            && row.scope == Scope::Global
            && row.cause.as_deref() == Some(AGENT_OFFLINE)
    });

    let of = |(id, row): (IncidentId, &IncidentRow)| {
        let region = row.regions.first().map(|region| region.region.as_str());
        let monitors = cast.monitors.iter().enumerate().map(|(index, monitor)| {
            let state = db.monitor_states.get(&index);
            (&*monitor.spec, state.map_or(Verdict::Unknown, |state| state.verdict))
        });
        (id_of(id), AffectedMonitors::for_region(region.unwrap_or_default(), monitors))
    };
    offline.map(of).collect()
}

//! Reads what a comparison of alerts depends on, and writes its result.

use super::{apply, load, offline};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{AlertChanges, AlertSnapshot, Mark, RETURN_MS, compare};
use hyperverge_control_store::alerts::marks::{self, StoredMark};
use hyperverge_control_store::{
    StoreError, Tx, alerts, channels, groups, incidents, intents, objectives, presence, states,
    suppressions,
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// What to compare.
#[derive(Debug, Clone, Default)]
pub(super) struct Request<'a> {
    pub(super) incidents: Vec<Uuid>,
    /// See [`AlertSnapshot`].
    pub(super) announced_since: Option<i64>,
    pub(super) evidence: BTreeMap<Uuid, Value>,
    pub(super) public_url: &'a str,
}

/// The result of a comparison, with what it has read.
#[derive(Debug)]
pub(super) struct Compared {
    changes: AlertChanges,
    /// The marks that it answers.
    marks: Vec<StoredMark>,
    /// The newest event of each incident whose alerts change.
    last_events: BTreeMap<Uuid, i64>,
    monitors: Vec<Uuid>,
}

/// Compares the alerts of the incidents, and of all others that share a group or an alert with them.
pub(super) async fn read(
    tx: &mut Tx,
    organisation_id: Uuid,
    request: Request<'_>,
    now: i64,
) -> Result<Compared, StoreError> {
    let (mut snapshot, marks) = related(tx, organisation_id, request.incidents).await?;
    let since =
        marks.iter().filter_map(|(_, mark)| mark.announced_since).chain(request.announced_since);
    (snapshot.announced_since, snapshot.evidence) = (since.min(), request.evidence);
    let recipients = channels::recipients(tx, organisation_id, now).await?;
    add_facts(tx, organisation_id, &mut snapshot, now).await?;
    if recipients.routes.iter().any(|route| !route.escalate.is_empty()) {
        add_pauses(tx, organisation_id, &mut snapshot, now).await?;
    }
    let incidents = snapshot.paging.incidents.values();
    let known: BTreeMap<Uuid, _> =
        incidents.map(|it| (it.id, (it.last_event, it.monitor_id()))).collect();
    let changes = compare(snapshot, &recipients, request.public_url, now);
    let leads = changes.held.iter().map(|row| row.key.lead);
    let changed: BTreeSet<Uuid> =
        leads.chain(changes.notes.iter().map(|note| note.incident_id)).collect();
    let changed = changed.iter().filter_map(|id| known.get_key_value(id));
    Ok(Compared {
        last_events: changed.clone().map(|(id, (last_event, _))| (*id, *last_event)).collect(),
        monitors: changed.filter_map(|(_, (_, monitor))| *monitor).collect(),
        changes,
        marks,
    })
}

/// The incidents with their groups and alerts. Marks are read before what they stand for.
async fn related(
    tx: &mut Tx,
    organisation_id: Uuid,
    mut next: Vec<Uuid>,
) -> Result<(AlertSnapshot, Vec<StoredMark>), StoreError> {
    let (mut snapshot, mut found_marks, mut held) =
        (AlertSnapshot::default(), Vec::new(), BTreeMap::new());
    while !next.is_empty() {
        found_marks.extend(marks::of(tx, organisation_id, &next).await?);
        let mut new = incidents::these(tx, organisation_id, next.clone()).await?;
        let led = groups::all_led_by(tx, organisation_id, next).await?;
        if !led.is_empty() {
            found_marks.extend(
                marks::of_groups(tx, organisation_id, led.iter().map(|it| it.id).collect()).await?,
            );
            new.extend(
                incidents::in_groups(tx, organisation_id, led.iter().map(|it| it.id).collect())
                    .await?,
            );
        }
        snapshot.groups.extend(led.into_iter().map(|group| (group.id, group)));
        let ids: Vec<Uuid> = new.iter().map(|it| it.id).collect();
        let rows = alerts::members(tx, organisation_id, &ids).await?;
        let others =
            new.iter().filter_map(|it| it.group_id).filter(|id| !snapshot.groups.contains_key(id));
        let others: BTreeSet<Uuid> = others.collect();
        let mut named: BTreeSet<Uuid> =
            rows.iter().flat_map(|row| [row.incident_id, row.key.lead]).collect();
        held.extend(rows.into_iter().map(|row| ((row.incident_id, row.key.channel_id), row)));
        snapshot.paging.incidents.extend(new.into_iter().map(|it| (it.id, it)));
        named.retain(|id| !snapshot.paging.incidents.contains_key(id));
        if !others.is_empty() {
            let others = groups::some(tx, organisation_id, others.into_iter().collect()).await?;
            named.extend(others.iter().map(|group| group.lead_incident_id));
        }
        next = named.into_iter().collect();
    }
    snapshot.held = held.into_values().collect();
    Ok((snapshot, found_marks))
}

async fn add_facts(
    tx: &mut Tx,
    organisation_id: Uuid,
    snapshot: &mut AlertSnapshot,
    now: i64,
) -> Result<(), StoreError> {
    let paging = &mut snapshot.paging;
    let (incidents, ids) = (&paging.incidents, Vec::from_iter(paging.incidents.keys().copied()));
    snapshot.waiting = intents::waiting_among(tx, organisation_id, ids.clone()).await?;
    snapshot.outbox = alerts::outbox(tx, organisation_id, ids).await?;
    let older: Vec<&Incident> = incidents.values().filter(|it| it.lacks_announcement()).collect();
    if !older.is_empty() {
        let decided =
            intents::decided_at(tx, organisation_id, older.iter().map(|it| it.id).collect())
                .await?;
        let at = |it: &&Incident| (it.id, decided.get(&it.id).copied().unwrap_or(it.opened_at));
        snapshot.announced_before = older.iter().map(at).collect();
    }
    let open: Vec<&Incident> = incidents.values().filter(|it| it.resolved_at.is_none()).collect();
    paging.affected = offline::affected(tx, organisation_id, &open).await?;
    snapshot.returned_at = presence::returned_at(tx, now - RETURN_MS, now).await?;
    let doubted = open.iter().filter_map(|it| snapshot.returned_at.and(it.monitor_id()));
    let doubted: Vec<Uuid> = doubted.collect();
    paging.monitors = load::monitors(tx, organisation_id, incidents, (&doubted, true), now).await?;
    paging.objectives = objectives::of_incidents(tx, organisation_id, incidents).await?;
    paging.suppressions = suppressions::active(tx, organisation_id, now).await?;
    Ok(())
}

async fn add_pauses(
    tx: &mut Tx,
    organisation_id: Uuid,
    snapshot: &mut AlertSnapshot,
    now: i64,
) -> Result<(), StoreError> {
    let open = snapshot
        .paging
        .incidents
        .values()
        .filter(|it| it.resolved_at.is_none() && it.is_announced());
    let from = open.clone().map(|it| it.announcement.map_or(it.opened_at, |it| it.at)).min();
    if let Some(from) = from.filter(|from| *from < now) {
        let monitors: BTreeSet<Uuid> = open.filter_map(Incident::monitor_id).collect();
        snapshot.paused = suppressions::covering(
            tx,
            organisation_id,
            monitors.into_iter().collect(),
            &(from..now),
        )
        .await?;
    }
    Ok(())
}

impl Compared {
    /// The incidents that need no other comparison in this round.
    pub(super) fn answered(&self) -> BTreeSet<Uuid> {
        let marked = self.marks.iter().map(|(_, mark)| mark.incident_id);
        marked.chain(self.changes.announced.keys().copied()).collect()
    }

    /// Locks the monitors whose incidents get events, as ingest does before it locks these.
    pub(super) async fn lock_monitors(
        &self,
        tx: &mut Tx,
        organisation_id: Uuid,
    ) -> Result<(), StoreError> {
        states::lock(tx, organisation_id, self.monitors.clone()).await.map(drop)
    }

    /// Writes the changes, and returns how many deliveries they have. `None`: an incident has changed since it
    /// was read, and nothing is written. That incident stays locked.
    pub(super) async fn write(
        self,
        tx: &mut Tx,
        organisation_id: Uuid,
        now: i64,
    ) -> Result<Option<u64>, StoreError> {
        let Self { changes, marks, last_events, .. } = self;
        let ids = last_events.keys().copied().collect();
        if !last_events.is_empty()
            && incidents::lock(tx, organisation_id, ids).await? != last_events
        {
            return Ok(None);
        }
        incidents::announce(tx, organisation_id, &changes.announced).await?;
        incidents::regrade(tx, organisation_id, &changes.regrades, now).await?;
        incidents::keep_warnings(tx, organisation_id, changes.new_warnings.into_iter().collect())
            .await?;
        alerts::put(tx, organisation_id, &changes.held).await?;
        groups::note(tx, organisation_id, &changes.notes, now).await?;
        for group in &changes.groups {
            groups::update(tx, organisation_id, group).await?;
        }
        marks::delete(tx, organisation_id, &marks).await?;
        let due = changes.due.into_iter().map(|(incident_id, due_at)| Mark {
            incident_id,
            due_at,
            announced_since: None,
        });
        marks::insert(tx, organisation_id, &Vec::from_iter(due)).await?;
        apply::deliver(tx, organisation_id, changes.messages, now).await.map(Some)
    }
}

/// Compares and writes within `tx`. Returns how many deliveries it stored.
pub(super) async fn settle(
    tx: &mut Tx,
    organisation_id: Uuid,
    request: Request<'_>,
    now: i64,
) -> Result<u64, StoreError> {
    // Each try locks more of what others can change.
    loop {
        let compared = read(tx, organisation_id, request.clone(), now).await?;
        if let Some(delivered) = compared.write(tx, organisation_id, now).await? {
            return Ok(delivered);
        }
    }
}

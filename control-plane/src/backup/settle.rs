//! Prepares a restored database before a control plane uses it.
//!
//! Time has passed since the backup, so pending notifications may be wrong:
//!
//! | in the backup | after the restore |
//! |---|---|
//! | pending notifications | are dead letters, which people can resend |
//! | updates for subscribers, and reports that wait or were due since | are not sent, because they probably were |
//! | an old link key that no agent needs | is retired, because agents refuse it if it was retired since |
//! | incidents that nobody was notified of | are resolved; the next checks open new ones if the targets still fail |
//! | incidents that people know of | stay open; when a check succeeds, they resolve with one notification |
//! | sign-ins, unused enrolment tokens | end, because they may have been revoked or used since |
//! | assignment sets | are signed again at once |
//! | gateways | count as stopped, so that agents get the full grace period to return |
//!
//! Running it twice does no harm.

use crate::limits::UNSENT_PRINTED;
use hyperverge_control_base::keys::{KeyKind, KeyState};
use hyperverge_control_core::incident::fleet::is_absence;
use hyperverge_control_core::incident::{Closing, Ending};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::evaluation;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::restored::{self, UnnotifiedIncident};
use hyperverge_control_store::{
    Store, StoreError, Tx, agents, key_fingerprints, monitors, outboxes, report_mails,
};

pub use hyperverge_control_store::outboxes::Unsent;

/// The error of such a dead letter.
const WHY: &str =
    "not sent: it waited in a backup that was restored; resend it if it is still true";

/// The notifications that were not sent.
#[derive(Debug, Clone, Default)]
pub struct Settled {
    /// The oldest ones, at most [`UNSENT_PRINTED`].
    pub unsent: Vec<Unsent>,
    /// How many there are.
    pub count: i64,
    /// Some agents knew only an old link key, so the control plane still shows that one.
    pub has_old_link_key: bool,
}

/// Prepares the database, as the table above says.
pub async fn settle(store: &Store) -> Result<Settled, StoreError> {
    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    while report_mails::queue_due(&mut tx, now).await? {}
    let mut unsent = outboxes::waiting(&mut tx).await?;
    let count = unsent.len() as i64;
    unsent.truncate(UNSENT_PRINTED as usize);
    let unnotified = restored::unnotified(&mut tx).await?;
    for one in &unnotified {
        restored::unpage(&mut tx, one, now).await?;
        end(&mut tx, one, now).await?;
    }
    outboxes::end_all(&mut tx, WHY, now).await?;
    restored::forget_the_past(&mut tx, now).await?;
    let has_old_link_key = keep_old_link_key(&mut tx).await?;
    tx.commit().await?;
    Ok(Settled { unsent, count, has_old_link_key })
}

/// Retires the old link keys unless an agent knows no other. Returns whether one stays.
async fn keep_old_link_key(tx: &mut Tx) -> Result<bool, StoreError> {
    let (known, agents) = (key_fingerprints::all(tx).await?, agents::all_enrolled(tx).await?);
    let mut lacked = agents.iter().flat_map(|agent| agent.trusted_keys.lacks(&known));
    if lacked.any(|kind| kind == KeyKind::Link) {
        return Ok(known.iter().any(|it| it.kind == KeyKind::Link && it.state == KeyState::Old));
    }
    key_fingerprints::forget(tx, KeyKind::Link, KeyState::Old).await.map(|()| false)
}

/// Resolves an incident that nobody was notified of, without a notification.
async fn end(
    tx: &mut Tx,
    unnotified: &UnnotifiedIncident,
    now: Timestamp,
) -> Result<(), StoreError> {
    let organisation_id = unnotified.organisation_id;
    if unnotified.subject_kind == SubjectKind::Monitor {
        let Ok(monitor_id) = unnotified.subject_id.parse() else { return Ok(()) };
        let Some(monitor) = monitors::get(tx, organisation_id, monitor_id).await? else {
            return Ok(());
        };
        let ending = Ending::Restored;
        evaluation::end(tx, organisation_id, monitor_id, &monitor.spec, ending, now).await?;
        return Ok(());
    }
    let Some(incident) = incidents::get(tx, organisation_id, unnotified.id).await? else {
        return Ok(());
    };
    // Agents are compared all the time, so an incident about a distrusted agent resolves by itself.
    if !is_absence(incident.cause.as_deref()) {
        return Ok(());
    }
    let name = &unnotified.subject_name;
    let subject = Subject {
        kind: unnotified.subject_kind,
        id: unnotified.subject_id.clone(),
        name: name.clone(),
    };
    let summary = format!("{name} was restored from a backup while its incident was open");
    let restored =
        |_: Option<&_>| Closing::new(summary, "a backup was restored").because(Ending::Restored);
    let evidence = serde_json::json!({ "ending": Ending::Restored });
    incidents::follow(tx, organisation_id, &subject, restored, evidence, now).await.map(drop)
}

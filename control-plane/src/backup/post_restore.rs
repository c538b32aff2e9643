//! Prepares a restored database for use by a control plane.
//!
//! Pending notifications and other state may have become stale since the backup was taken:
//!
//! | In the backup | After the restore |
//! |---|---|
//! | Pending notifications | Become dead letters, which users can resend |
//! | Subscriber updates, and queued or overdue reports | Dropped, as they were probably already sent |
//! | An old link key that no agent needs | Retired, because agents reject it if it was retired after the backup |
//! | Unnotified incidents | Resolved, and new ones open if the targets are still failing |
//! | Notified incidents | Stay open until a check succeeds, then resolve with one notification |
//! | Sessions and unused enrolment tokens | Expired, as they may since have been revoked or used |
//! | Assignment sets | Re-signed immediately |
//! | Gateways | Marked as stopped, so that agents get the full grace period to reconnect |
//!
//! The cleanup is idempotent. Longer-lived credentials are handled by `carry_over`.

use crate::limits::MAX_UNSENT_LISTED;
use hyperverge_control_base::keys::{KeyKind, KeyState};
use hyperverge_control_core::incident::fleet::is_offline_cause;
use hyperverge_control_core::incident::{IncidentCloseReason, Resolution};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::evaluation;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::restored::{self, UnnotifiedIncident};
use hyperverge_control_store::{
    Store, StoreError, Tx, agents, key_fingerprints, monitors, outboxes, report_mails,
};

pub use hyperverge_control_store::outboxes::UnsentMessage;

/// The error recorded on pending notifications that a restore turns into dead letters.
const DEAD_LETTER_REASON: &str = "\
     not sent, because this notification was restored from a backup; resend it if it is still \
     relevant";

/// The result of cleaning up a restored database.
#[derive(Debug, Clone, Default)]
pub struct CleanupSummary {
    /// The oldest unsent notifications, up to [`MAX_UNSENT_LISTED`].
    pub unsent_messages: Vec<UnsentMessage>,
    /// Total number of unsent notifications.
    pub unsent_count: i64,
    /// Whether the control plane still uses an old key for agent connections, because some agents
    /// trust no other key.
    pub has_old_link_key: bool,
}

/// Clears stale state from a restored database, as described in the module documentation.
pub async fn clean_up_after_restore(store: &Store) -> Result<CleanupSummary, StoreError> {
    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    while report_mails::enqueue_next_due(&mut tx, now).await? {}
    let mut unsent_messages = outboxes::list_pending(&mut tx).await?;
    let unsent_count = unsent_messages.len() as i64;
    unsent_messages.truncate(MAX_UNSENT_LISTED as usize);

    let unnotified_incidents = restored::list_unnotified(&mut tx).await?;
    for incident in &unnotified_incidents {
        restored::reset_notification_state(&mut tx, incident, now).await?;
        resolve_silently(&mut tx, incident, now).await?;
    }

    outboxes::cancel_all(&mut tx, DEAD_LETTER_REASON, now).await?;
    restored::invalidate_stale_state(&mut tx, now).await?;
    let has_old_link_key = retire_unused_link_keys(&mut tx).await?;
    tx.commit().await?;
    Ok(CleanupSummary { unsent_messages, unsent_count, has_old_link_key })
}

/// Retires the old keys for agent connections, unless an agent trusts no other key. Returns `true`
/// if an old key remains.
async fn retire_unused_link_keys(tx: &mut Tx) -> Result<bool, StoreError> {
    let known_keys = key_fingerprints::list(tx).await?;
    let agents = agents::list_all_enrolled(tx).await?;
    let mut missing_kinds =
        agents.iter().flat_map(|agent| agent.trusted_keys.missing_kinds(&known_keys));
    if missing_kinds.any(|kind| kind == KeyKind::Link) {
        return Ok(known_keys
            .iter()
            .any(|key| key.kind == KeyKind::Link && key.state == KeyState::Old));
    }
    key_fingerprints::delete(tx, KeyKind::Link, KeyState::Old).await.map(|()| false)
}

/// Silently resolves an incident that nobody has been notified about.
async fn resolve_silently(
    tx: &mut Tx,
    unnotified_incident: &UnnotifiedIncident,
    now: Timestamp,
) -> Result<(), StoreError> {
    let organisation_id = unnotified_incident.organisation_id;
    if unnotified_incident.subject_kind == SubjectKind::Monitor {
        let Ok(monitor_id) = unnotified_incident.subject_id.parse() else { return Ok(()) };
        let Some(monitor) = monitors::get(tx, organisation_id, monitor_id).await? else {
            return Ok(());
        };
        let reason = IncidentCloseReason::BackupRestored;
        evaluation::reset_monitor(tx, organisation_id, monitor_id, &monitor.spec, reason, now)
            .await?;
        return Ok(());
    }

    let Some(incident) = incidents::get(tx, organisation_id, unnotified_incident.id).await? else {
        return Ok(());
    };
    // Only resolve incidents about being offline. An incident about an agent's unreliable results
    // resolves on its own, because reliability is re-evaluated continuously.
    if !is_offline_cause(incident.cause.as_deref()) {
        return Ok(());
    }

    let name = &unnotified_incident.subject_name;
    let subject = Subject {
        kind: unnotified_incident.subject_kind,
        id: unnotified_incident.subject_id.clone(),
        name: name.clone(),
    };
    let summary = format!("{name} was restored from a backup while its incident was open");
    let build_resolution = |_: Option<&_>| {
        Resolution::for_warning(summary, "a backup was restored")
            .resolve_without_recovery(IncidentCloseReason::BackupRestored)
    };
    let evidence = serde_json::json!({ "ending": IncidentCloseReason::BackupRestored });
    incidents::apply_condition(tx, organisation_id, &subject, build_resolution, evidence, now)
        .await
        .map(drop)
}

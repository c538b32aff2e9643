//! Warns users several days before the database runs out of disk space.

use crate::table::CAPACITY;
use hyperverge_control_core::capacity::StorageUsage;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::incident::disk;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::{StoreError, organisations, size};
use serde_json::json;
use tracing::warn;

/// The name and ID under which disk space incidents are recorded.
const SUBJECT_NAME: &str = "control-plane";

/// Measures the database size, and updates the disk space incident if this process holds the lease.
pub async fn run_once(shared: &Shared, process_id: ProcessId) -> Result<(), StoreError> {
    let settings = shared.settings();
    let mut tx = shared.store.read().await?;
    let size = size::measure(&mut tx, settings.sqlite_file().as_deref()).await?;
    drop(tx);
    shared.metrics.database_bytes.set(size.database_bytes);

    let retention = &settings.retention;
    let results_days = retention.results_days.into();
    let uptime_days = retention.uptime_days.into();
    let days_until_full = size.usage.forecast(results_days, uptime_days).days_until_full;
    update_incident(shared, process_id, &size.usage, days_until_full).await
}

async fn update_incident(
    shared: &Shared,
    process_id: ProcessId,
    usage: &StorageUsage,
    days_until_full: Option<i64>,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    if CAPACITY.acquire_lease(&mut tx, process_id).await?.is_none() {
        return Ok(());
    }
    let Some(organisation) = organisations::primary_id(&mut tx).await? else { return Ok(()) };

    let kind = SubjectKind::Database;
    let now = tx.now().await?;
    let subject = Subject { kind, id: SUBJECT_NAME.to_owned(), name: SUBJECT_NAME.to_owned() };
    let condition = |open_incident: Option<&_>| {
        disk::condition(open_incident, days_until_full, usage.free_bytes, now)
    };
    let evidence = json!({ "bytes_a_day": usage.bytes_per_day(), "free_bytes": usage.free_bytes });
    let (change, _) =
        incidents::apply_condition(&mut tx, organisation, &subject, condition, evidence, now)
            .await?;
    tx.commit().await?;

    if let Some(change) = change {
        warn!(summary = change.summary, "database disk space status changed");
        shared.wake_signals.correlator.notify_one();
    }
    Ok(())
}

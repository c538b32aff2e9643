//! Warns users several days before the database runs out of disk space.

use crate::table::CAPACITY;
use hyperverge_control_core::capacity::StorageUsage;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::incident::disk;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::{StoreError, organisations, size};
use hyperverge_logging::warn;
use serde_json::json;

/// Name and ID of the subject used for disk space incidents.
const NAME: &str = "control-plane";

/// Measures the database size, and updates the disk space incident if this process holds the lease.
pub async fn round(shared: &Shared, holder: ProcessId) -> Result<(), StoreError> {
    let settings = shared.settings();
    let mut tx = shared.store.read().await?;
    let size = size::measure(&mut tx, settings.sqlite_file().as_deref()).await?;
    drop(tx);
    shared.metrics.database_bytes.set(size.database_bytes);

    let retention = &settings.retention;
    let (results, uptime) = (retention.results_days.into(), retention.uptime_days.into());
    let days = size.usage.forecast(results, uptime).days_until_full;
    notify(shared, holder, &size.usage, days).await
}

async fn notify(
    shared: &Shared,
    holder: ProcessId,
    measured: &StorageUsage,
    days: Option<i64>,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    if CAPACITY.lease(&mut tx, holder).await?.is_none() {
        return Ok(());
    }
    let Some(organisation) = organisations::primary_id(&mut tx).await? else { return Ok(()) };

    let (kind, now) = (SubjectKind::Database, tx.now().await?);
    let subject = Subject { kind, id: NAME.to_owned(), name: NAME.to_owned() };
    let condition = |open: Option<&_>| disk::condition(open, days, measured.free_bytes, now);
    let evidence =
        json!({ "bytes_a_day": measured.bytes_per_day(), "free_bytes": measured.free_bytes });
    let (change, _) =
        incidents::apply_condition(&mut tx, organisation, &subject, condition, evidence, now).await?;
    tx.commit().await?;

    if let Some(change) = change {
        warn!(summary = change.summary, "the database's disk");
        shared.wake.correlator.notify_one();
    }
    Ok(())
}

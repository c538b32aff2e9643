//! Notifies people days before the disk of the database is full.

use crate::table::CAPACITY;
use hyperverge_control_core::capacity::{Measured, NOTIFIED_DAYS};
use hyperverge_control_core::incident::{fills_up, has_room};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::{StoreError, organisations, size};
use hyperverge_logging::warn;
use serde_json::json;
use uuid::Uuid;

/// The subject of the incident.
const NAME: &str = "control-plane";

/// Measures the database. Notifies people if this process holds the lease.
pub async fn round(shared: &Shared, holder: Uuid) -> Result<(), StoreError> {
    let settings = shared.settings();
    let mut tx = shared.store.read().await?;
    let size = size::size(&mut tx, settings.sqlite_file().as_deref()).await?;
    drop(tx);
    shared.metrics.database_bytes.set(size.database_bytes);
    let retention = &settings.retention;
    let (results, uptime) = (retention.results_days.into(), retention.uptime_days.into());
    let days = size.measured.forecast(results, uptime).days_until_full;
    notify(shared, holder, &size.measured, days).await
}

async fn notify(
    shared: &Shared,
    holder: Uuid,
    measured: &Measured,
    days: Option<i64>,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    if CAPACITY.lease(&mut tx, holder).await?.is_none() {
        return Ok(());
    }
    let Some(organisation) = organisations::first(&mut tx).await? else { return Ok(()) };
    let (kind, now) = (SubjectKind::Database, tx.now().await?);
    let subject = Subject { kind, id: NAME.to_owned(), name: NAME.to_owned() };
    let open = incidents::open_of(&mut tx, organisation, kind, NAME).await?;
    let (known, change) = match (open, days) {
        (None, Some(days)) if days <= NOTIFIED_DAYS => {
            (None, fills_up(days, measured.free_bytes.unwrap_or(0), now))
        }
        // A week of margin, so that the incident does not open and resolve in turns.
        (Some((incident, open)), days) if days.is_none_or(|days| days > NOTIFIED_DAYS + 7) => {
            (Some(incident), has_room(&open, now))
        }
        _ => return tx.commit().await,
    };
    let evidence =
        json!({ "bytes_a_day": measured.bytes_a_day(), "free_bytes": measured.free_bytes });
    incidents::record(&mut tx, organisation, &subject, known.as_ref(), &change, &evidence, now)
        .await?;
    tx.commit().await?;
    warn!(summary = change.summary, "the database's disk");
    shared.wake.correlator.notify_one();
    Ok(())
}

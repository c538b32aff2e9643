//! Encrypts channel configurations, heartbeat ping keys and subscriber addresses.

use crate::channel_secrets::encrypt_config;
use crate::params;
use crate::{Row, StoreError, Tx, channels, heartbeats, status_subscribers};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::heartbeat::redact_log;

/// Encrypts the secrets that are visible in channel configurations. An existing encrypted copy is
/// already complete, so it is kept.
pub(super) async fn encrypt_channels(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    const SELECT: &str = "SELECT * FROM channels";
    let mut changed_rows = 0;
    for row in tx.fetch_all(SELECT, params![]).await? {
        let Some(mut channel) = row.read_or_report(channels::channel_from_row) else { continue };
        let (redacted, encrypted) =
            encrypt_config(keys, channel.organisation_id, channel.id, &channel.config)?;
        if redacted != channel.config {
            channel.config = redacted;
            channel.sealed_config = channel.sealed_config.or(encrypted);
            let revision = channel.revision;
            changed_rows += u64::from(channels::update(tx, &channel, revision).await?);
        }
    }
    Ok(changed_rows)
}

/// Encrypts heartbeat ping keys, and redacts them from the jobs' logs.
pub(super) async fn encrypt_ping_keys(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    const SELECT: &str =
        "SELECT organisation_id, monitor_id, key_hash FROM heartbeats WHERE sealed_key IS NULL";
    const UPDATE_LOG: &str = "UPDATE heartbeat_reports SET log = $4
        WHERE organisation_id = $1 AND monitor_id = $2 AND id = $3";

    let rows = tx.fetch_all(SELECT, params![]).await?;
    for row in &rows {
        let job = (row.get("organisation_id")?, row.get("monitor_id")?);
        let key: String = row.get("key_hash")?;
        heartbeats::set_key(tx, keys, job, &key).await?;
        for report in heartbeats::list_reports(tx, job.0, job.1).await? {
            let log = redact_log(&report.log, Some(&key));
            if log != report.log {
                tx.execute(UPDATE_LOG, params![job.0, job.1, report.id, log]).await?;
            }
        }
    }
    Ok(rows.len() as u64)
}

pub(super) async fn encrypt_subscribers(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    let read_plaintext = |row: &Row| match row.get::<Option<Vec<u8>>>("sealed_address") {
        Ok(None) => row.get("address_hash").ok(),
        _ => None,
    };
    Ok(status_subscribers::reencrypt_all(tx, keys, read_plaintext).await?.0)
}

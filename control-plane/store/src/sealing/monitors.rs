//! Encrypts the secrets in monitors, monitor revisions and assignment sets.

use super::ROWS;
use crate::assignments::sealed_part_place;
use crate::params;
use crate::{Row, StoreError, Tx, json_text, specs};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::secrets;
use hyperverge_protocol::monitor::MonitorSpec;

pub(super) async fn present(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    const READ: &str = "SELECT organisation_id, id, open_spec, sealed_spec FROM monitors
        WHERE (organisation_id, id) > ($1, $2) ORDER BY organisation_id, id LIMIT $3";
    const WRITE: &str = "UPDATE monitors SET open_spec = $3, sealed_spec = $4
        WHERE organisation_id = $1 AND id = $2";

    let (mut after, mut sealed) = ((OrganisationId::nil(), MonitorId::nil()), 0);
    loop {
        let rows = tx.fetch_all(READ, params![after.0, after.1, ROWS]).await?;
        for row in &rows {
            after = (row.get("organisation_id")?, row.get("id")?);
            if let Some((open, whole)) = split(keys, after.0, after.1, row)? {
                sealed += tx.execute(WRITE, params![after.0, after.1, open, whole]).await?;
            }
        }
        if rows.is_empty() {
            return Ok(sealed);
        }
    }
}

/// Encrypts the secrets in monitor revisions. Secrets are dropped unless the revision is current or
/// still assigned to an agent.
pub(super) async fn revisions(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    const READ: &str = "SELECT organisation_id, monitor_id, revision, open_spec, sealed_spec
        FROM monitor_revisions WHERE (organisation_id, monitor_id, revision) > ($1, $2, $3)
        ORDER BY organisation_id, monitor_id, revision LIMIT $4";
    const WRITE: &str = "UPDATE monitor_revisions SET open_spec = $4, sealed_spec = $5
        WHERE organisation_id = $1 AND monitor_id = $2 AND revision = $3";
    const FORGET: &str = "UPDATE monitor_revisions SET sealed_spec = NULL
        WHERE sealed_spec IS NOT NULL
            AND NOT EXISTS (SELECT 1 FROM monitors m
                WHERE m.organisation_id = monitor_revisions.organisation_id
                    AND m.id = monitor_revisions.monitor_id
                    AND m.revision = monitor_revisions.revision)
            AND NOT EXISTS (SELECT 1 FROM assignments a
                WHERE a.organisation_id = monitor_revisions.organisation_id
                    AND a.monitor_id = monitor_revisions.monitor_id
                    AND a.revision = monitor_revisions.revision AND a.ended_at IS NULL)";

    let (mut after, mut sealed) = ((OrganisationId::nil(), MonitorId::nil(), 0i64), 0);
    loop {
        let rows = tx.fetch_all(READ, params![after.0, after.1, after.2, ROWS]).await?;
        for row in &rows {
            after = (row.get("organisation_id")?, row.get("monitor_id")?, row.get("revision")?);
            if let Some((open, whole)) = split(keys, after.0, after.1, row)? {
                let values = params![after.0, after.1, after.2, open, whole];
                sealed += tx.execute(WRITE, values).await?;
            }
        }
        if rows.is_empty() {
            return Ok(sealed + tx.execute(FORGET, params![]).await?);
        }
    }
}

/// Returns the redacted and encrypted forms of a specification, or `None` if the row exposes no
/// secrets.
///
/// The original bytes are encrypted unchanged, so that agents' assignment sets stay the same.
fn split(
    keys: &Keys,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    row: &Row,
) -> Result<Option<(String, Vec<u8>)>, StoreError> {
    let Ok(spec) = specs::read(row) else { return Ok(None) };
    let (open, sealed): (String, Option<Vec<u8>>) =
        (row.get("open_spec")?, row.get("sealed_spec")?);
    let whole = specs::whole(keys, organisation_id, monitor_id, &open, sealed.as_deref()).ok();
    let whole: Option<MonitorSpec> = whole.and_then(|json| serde_json::from_str(&json).ok());

    // Ignore the decrypted form if it uses named secrets, because their values may be in fields
    // that redaction doesn't cover.
    let whole = whole.filter(|_| secrets::named::monitor_references(&spec).is_empty());
    let shown = secrets::redact(whole.as_ref().unwrap_or(&spec));
    if shown == spec {
        return Ok(None);
    }

    let sealed = sealed.unwrap_or_else(|| specs::seal(keys, organisation_id, monitor_id, &open));
    Ok(Some((json_text("open_spec", &shown)?, sealed)))
}

pub(super) async fn parts(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    const READ: &str = "SELECT organisation_id, agent_id, part, sealed_payload
        FROM assignment_set_parts WHERE (organisation_id, agent_id, part) > ($1, $2, $3)
        ORDER BY organisation_id, agent_id, part LIMIT $4";
    const WRITE: &str = "UPDATE assignment_set_parts SET sealed_payload = $4
        WHERE organisation_id = $1 AND agent_id = $2 AND part = $3";

    let (mut after, mut sealed) = ((OrganisationId::nil(), String::new(), 0i64), 0);
    loop {
        // Use a small batch, because each part can be up to a megabyte.
        let rows = tx.fetch_all(READ, params![after.0, &after.1, after.2, 16i64]).await?;
        for row in &rows {
            after = (row.get("organisation_id")?, row.get("agent_id")?, row.get("part")?);
            let payload: Vec<u8> = row.get("sealed_payload")?;
            let place = sealed_part_place(after.0, &after.1, after.2);
            let payload = keys.seal(place.as_bytes(), &payload);
            sealed += tx.execute(WRITE, params![after.0, &after.1, after.2, payload]).await?;
        }
        if rows.is_empty() {
            return Ok(sealed);
        }
    }
}

//! Encrypts the secrets in monitors, monitor revisions and assignment sets.

use super::BATCH_SIZE;
use crate::assignments::part_encryption_context;
use crate::{Row, StoreError, Tx, params, specs, to_json_column};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::secrets;
use hyperverge_protocol::monitor::MonitorSpec;

/// The form of a specification from which its new redacted form is built.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RedactionSource {
    /// The redacted form, so that whatever is hidden stays hidden.
    Stored,
    /// The full form, which also replaces the markers that an older release wrote.
    Decrypted,
}

/// Encrypts the secrets in monitors and their revisions, and returns the number of rows changed.
pub(super) async fn encrypt_specs(
    tx: &mut Tx,
    keys: &Keys,
    source: RedactionSource,
) -> Result<u64, StoreError> {
    Ok(encrypt_current_specs(tx, keys, source).await? + encrypt_revisions(tx, keys, source).await?)
}

async fn encrypt_current_specs(
    tx: &mut Tx,
    keys: &Keys,
    source: RedactionSource,
) -> Result<u64, StoreError> {
    const SELECT: &str =
        "SELECT organisation_id, id, revision, open_spec, sealed_spec FROM monitors
        WHERE (organisation_id, id) > ($1, $2) ORDER BY organisation_id, id LIMIT $3";
    // Another replica may have edited the monitor since it was read.
    const UPDATE: &str = "UPDATE monitors SET open_spec = $4, sealed_spec = $5
        WHERE organisation_id = $1 AND id = $2 AND revision = $3";

    let mut cursor = (OrganisationId::nil(), MonitorId::nil());
    let mut changed_rows = 0;
    loop {
        let rows = tx.fetch_all(SELECT, params![cursor.0, cursor.1, BATCH_SIZE]).await?;
        for row in &rows {
            cursor = (row.get("organisation_id")?, row.get("id")?);
            if let Some((redacted, encrypted)) =
                redact_and_encrypt(keys, cursor.0, cursor.1, row, source)?
            {
                let revision: i64 = row.get("revision")?;
                let values = params![cursor.0, cursor.1, revision, redacted, encrypted];
                changed_rows += tx.execute(UPDATE, values).await?;
            }
        }
        if rows.is_empty() {
            return Ok(changed_rows);
        }
    }
}

/// Encrypts the secrets of monitor revisions that are current or still assigned to an agent.
/// Deletes the secrets of all other revisions.
async fn encrypt_revisions(
    tx: &mut Tx,
    keys: &Keys,
    source: RedactionSource,
) -> Result<u64, StoreError> {
    const SELECT: &str = "SELECT organisation_id, monitor_id, revision, open_spec, sealed_spec
        FROM monitor_revisions WHERE (organisation_id, monitor_id, revision) > ($1, $2, $3)
        ORDER BY organisation_id, monitor_id, revision LIMIT $4";
    const UPDATE: &str = "UPDATE monitor_revisions SET open_spec = $4, sealed_spec = $5
        WHERE organisation_id = $1 AND monitor_id = $2 AND revision = $3";
    const ERASE_UNUSED_SECRETS: &str = "UPDATE monitor_revisions SET sealed_spec = NULL
        WHERE sealed_spec IS NOT NULL
            AND NOT EXISTS (SELECT 1 FROM monitors m
                WHERE m.organisation_id = monitor_revisions.organisation_id
                    AND m.id = monitor_revisions.monitor_id
                    AND m.revision = monitor_revisions.revision)
            AND NOT EXISTS (SELECT 1 FROM assignments a
                WHERE a.organisation_id = monitor_revisions.organisation_id
                    AND a.monitor_id = monitor_revisions.monitor_id
                    AND a.revision = monitor_revisions.revision AND a.ended_at IS NULL)";

    let mut cursor = (OrganisationId::nil(), MonitorId::nil(), 0i64);
    let mut changed_rows = 0;
    loop {
        let rows = tx.fetch_all(SELECT, params![cursor.0, cursor.1, cursor.2, BATCH_SIZE]).await?;
        for row in &rows {
            cursor = (row.get("organisation_id")?, row.get("monitor_id")?, row.get("revision")?);
            if let Some((redacted, encrypted)) =
                redact_and_encrypt(keys, cursor.0, cursor.1, row, source)?
            {
                let values = params![cursor.0, cursor.1, cursor.2, redacted, encrypted];
                changed_rows += tx.execute(UPDATE, values).await?;
            }
        }
        if rows.is_empty() {
            return Ok(changed_rows + tx.execute(ERASE_UNUSED_SECRETS, params![]).await?);
        }
    }
}

/// Returns the redacted and encrypted forms of a specification, or `None` if the row exposes no
/// secrets.
///
/// The original bytes are encrypted unchanged, so that agents' assignment sets stay the same.
fn redact_and_encrypt(
    keys: &Keys,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    row: &Row,
    source: RedactionSource,
) -> Result<Option<(String, Vec<u8>)>, StoreError> {
    let Some(spec) = row.read_or_report(specs::redacted_from_row) else { return Ok(None) };
    let stored_json: String = row.get("open_spec")?;
    let encrypted: Option<Vec<u8>> = row.get("sealed_spec")?;

    // Don't build the redacted copy from a decrypted specification that uses named secrets. Their
    // values could leak through fields that redaction doesn't cover.
    let mut full_spec: Option<MonitorSpec> = None;
    if source == RedactionSource::Decrypted && secrets::named::monitor_references(&spec).is_empty()
    {
        let full_json =
            specs::decrypt(keys, organisation_id, monitor_id, &stored_json, encrypted.as_deref());
        full_spec = full_json.ok().and_then(|json| serde_json::from_str(&json).ok());
    }
    let redacted_spec = secrets::redact(full_spec.as_ref().unwrap_or(&spec));
    if redacted_spec == spec {
        return Ok(None);
    }

    let encrypted = encrypted
        .unwrap_or_else(|| specs::encrypt(keys, organisation_id, monitor_id, &stored_json));
    Ok(Some((to_json_column("open_spec", &redacted_spec)?, encrypted)))
}

pub(super) async fn encrypt_assignment_sets(tx: &mut Tx, keys: &Keys) -> Result<u64, StoreError> {
    const SELECT: &str = "SELECT organisation_id, agent_id, part, sealed_payload
        FROM assignment_set_parts WHERE (organisation_id, agent_id, part) > ($1, $2, $3)
        ORDER BY organisation_id, agent_id, part LIMIT $4";
    const UPDATE: &str = "UPDATE assignment_set_parts SET sealed_payload = $4
        WHERE organisation_id = $1 AND agent_id = $2 AND part = $3";

    let mut cursor = (OrganisationId::nil(), String::new(), 0i64);
    let mut changed_rows = 0;
    loop {
        // Use a small batch, because each chunk of assignments can be up to a megabyte.
        let rows = tx.fetch_all(SELECT, params![cursor.0, &cursor.1, cursor.2, 16i64]).await?;
        for row in &rows {
            cursor = (row.get("organisation_id")?, row.get("agent_id")?, row.get("part")?);
            let payload: Vec<u8> = row.get("sealed_payload")?;
            let context = part_encryption_context(cursor.0, &cursor.1, cursor.2);
            let payload = keys.encrypt(context.as_bytes(), &payload);
            changed_rows +=
                tx.execute(UPDATE, params![cursor.0, &cursor.1, cursor.2, payload]).await?;
        }
        if rows.is_empty() {
            return Ok(changed_rows);
        }
    }
}

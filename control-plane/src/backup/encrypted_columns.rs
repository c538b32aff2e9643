//! Re-encrypts every encrypted column with a new wrapping key.
//!
//! Control planes may be running concurrently, so a value is only replaced if it hasn't changed
//! since it was read. To support a new column, extend [`reencrypt_all`] with an [`EncryptedColumn`]
//! or a function like [`reencrypt_cached_responses`].

use super::{ReencryptReport, SecretKind, UnreadableSecret};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_control_api::idempotency::response_encryption_context;
use hyperverge_control_base::keys::{DecryptError, Keys};
use hyperverge_control_core::ids::{Id, MonitorId, OrganisationId};
use hyperverge_control_store::assignments::part_encryption_context;
use hyperverge_control_store::channel_secrets::{
    config_encryption_context, previous_keys_context, private_key_context, signing_secret_context,
};
use hyperverge_control_store::heartbeats::key_encryption_context;
use hyperverge_control_store::identities::refresh_token_encryption_context;
use hyperverge_control_store::named_secrets::value_encryption_context;
use hyperverge_control_store::second_factors::factor_encryption_context;
use hyperverge_control_store::specs::spec_encryption_context;
use hyperverge_control_store::{
    StoreError, Tx, bulk_edits, params, smtp_settings, status_subscribers,
};
use uuid::Uuid;

/// The old and new wrapping keys.
pub(crate) struct Reencryptor<'a> {
    pub(crate) old_keys: &'a Keys,
    pub(crate) new_keys: &'a Keys,
}

impl Reencryptor<'_> {
    fn reencrypt(&self, context: &str, ciphertext: &[u8]) -> Result<Vec<u8>, DecryptError> {
        Ok(self
            .new_keys
            .encrypt(context.as_bytes(), &self.old_keys.decrypt(context.as_bytes(), ciphertext)?))
    }
}

/// Re-encrypts every encrypted column in the database.
pub(crate) async fn reencrypt_all(
    tx: &mut Tx,
    reencryptor: &Reencryptor<'_>,
) -> Result<ReencryptReport, StoreError> {
    let mut result = ReencryptReport::default();
    let report = &mut result;
    for column in [
        SIGNING_SECRETS,
        SIGNING_KEYS,
        PREVIOUS_KEYS,
        CHANNELS,
        MONITORS,
        BULK_EDITS,
        NAMED_SECRETS,
        HEARTBEAT_KEYS,
        SECOND_FACTORS,
        REFRESH_TOKENS,
        SMTP_SETTINGS,
    ] {
        reencrypt_column(tx, reencryptor, report, &column).await?;
    }

    // Delete one-off test checks instead of re-encrypting them, since no client is still waiting
    // for their results.
    tx.execute("DELETE FROM trials", params![]).await?;
    // The scheduler reissues the fallback plans that agents haven't accepted yet.
    tx.execute("UPDATE fallback_plans SET sealed_envelope = NULL", params![]).await?;
    reencrypt_cached_responses(tx, reencryptor, report).await?;
    reencrypt_subscribers(tx, reencryptor, report).await?;
    reencrypt_revisions(tx, reencryptor, report).await?;
    reencrypt_assignment_sets(tx, reencryptor, report).await?;

    result.unreadable_secrets.sort();
    result.unreadable_secrets.dedup();
    Ok(result)
}

/// An encrypted column in a table whose rows have an ID and a name.
struct EncryptedColumn {
    kind: SecretKind,
    select_sql: &'static str,
    update_sql: &'static str,
    /// Returns the encryption context, which binds a ciphertext to its purpose and row.
    context: fn(OrganisationId, Uuid) -> String,
}

const SIGNING_SECRETS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::SigningSecret,
    select_sql: "SELECT organisation_id, id, name, sealed_secret AS sealed FROM channels
        WHERE sealed_secret IS NOT NULL",
    update_sql: "UPDATE channels SET sealed_secret = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_secret = $4",
    context: |organisation, id| signing_secret_context(organisation, Id::from_uuid(id)),
};
const SIGNING_KEYS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::SigningSecret,
    select_sql: "SELECT organisation_id, id, name, sealed_signer AS sealed FROM channels
        WHERE sealed_signer IS NOT NULL",
    update_sql: "UPDATE channels SET sealed_signer = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_signer = $4",
    context: |organisation, id| private_key_context(organisation, Id::from_uuid(id)),
};
const PREVIOUS_KEYS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::SigningSecret,
    select_sql: "SELECT organisation_id, id, name, sealed_previous AS sealed FROM channels
        WHERE sealed_previous IS NOT NULL",
    update_sql: "UPDATE channels SET sealed_previous = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_previous = $4",
    context: |organisation, id| previous_keys_context(organisation, Id::from_uuid(id)),
};
const CHANNELS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::Channel,
    select_sql: "SELECT organisation_id, id, name, sealed_config AS sealed FROM channels
        WHERE sealed_config IS NOT NULL",
    update_sql: "UPDATE channels SET sealed_config = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_config = $4",
    context: |organisation, id| config_encryption_context(organisation, Id::from_uuid(id)),
};
const MONITORS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::Monitor,
    select_sql: "SELECT organisation_id, id, name, sealed_spec AS sealed FROM monitors
        WHERE sealed_spec IS NOT NULL",
    update_sql: "UPDATE monitors SET sealed_spec = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_spec = $4",
    context: |organisation, id| spec_encryption_context(organisation, Id::from_uuid(id)),
};
const BULK_EDITS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::Monitor,
    select_sql:
        "SELECT organisation_id, id, '(unfinished bulk edit)' AS name, sealed_edit AS sealed
        FROM bulk_edits",
    update_sql: "UPDATE bulk_edits SET sealed_edit = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_edit = $4",
    context: bulk_edits::encryption_context,
};
const NAMED_SECRETS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::NamedSecret,
    select_sql: "SELECT organisation_id, id, name, sealed_value AS sealed FROM secrets",
    update_sql: "UPDATE secrets SET sealed_value = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_value = $4",
    context: |organisation, id| value_encryption_context(organisation, Id::from_uuid(id)),
};
const HEARTBEAT_KEYS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::HeartbeatKey,
    select_sql: "SELECT m.organisation_id, m.id, m.name, h.sealed_key AS sealed FROM heartbeats h
        JOIN monitors m ON m.organisation_id = h.organisation_id AND m.id = h.monitor_id
        WHERE h.sealed_key IS NOT NULL",
    update_sql: "UPDATE heartbeats SET sealed_key = $3
        WHERE organisation_id = $1 AND monitor_id = $2 AND sealed_key = $4",
    context: |organisation, id| key_encryption_context(organisation, Id::from_uuid(id)),
};
const REFRESH_TOKENS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::RefreshToken,
    select_sql: "SELECT u.organisation_id, u.id, u.email AS name, i.sealed_refresh AS sealed
        FROM identities i JOIN users u ON u.organisation_id = i.organisation_id AND u.id = i.user_id
        WHERE i.sealed_refresh IS NOT NULL",
    update_sql: "UPDATE identities SET sealed_refresh = $3
        WHERE organisation_id = $1 AND user_id = $2 AND sealed_refresh = $4",
    context: |organisation, id| refresh_token_encryption_context(organisation, Id::from_uuid(id)),
};
const SECOND_FACTORS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::SecondFactor,
    select_sql: "SELECT organisation_id, id, email AS name, sealed_factor AS sealed FROM users
        WHERE sealed_factor IS NOT NULL",
    update_sql: "UPDATE users SET sealed_factor = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_factor = $4",
    context: |organisation, id| factor_encryption_context(organisation, Id::from_uuid(id)),
};
const SMTP_SETTINGS: EncryptedColumn = EncryptedColumn {
    kind: SecretKind::SmtpSettings,
    select_sql: "SELECT organisation_id, organisation_id AS id, name, sealed_smtp AS sealed
        FROM organisations WHERE sealed_smtp IS NOT NULL",
    update_sql: "UPDATE organisations SET sealed_smtp = $3
        WHERE organisation_id = $1 AND organisation_id = $2 AND sealed_smtp = $4",
    context: |organisation, _| smtp_settings::encryption_context(organisation),
};

async fn reencrypt_column(
    tx: &mut Tx,
    reencryptor: &Reencryptor<'_>,
    report: &mut ReencryptReport,
    column: &EncryptedColumn,
) -> Result<(), StoreError> {
    for row in tx.fetch_all(column.select_sql, params![]).await? {
        let organisation: OrganisationId = row.get("organisation_id")?;
        let id: Uuid = row.get("id")?;
        let old_ciphertext: Vec<u8> = row.get("sealed")?;
        match reencryptor.reencrypt(&(column.context)(organisation, id), &old_ciphertext) {
            Ok(ciphertext) => {
                let values = params![organisation, id, ciphertext, old_ciphertext];
                report.count += tx.execute(column.update_sql, values).await?;
            }
            Err(_) => {
                let kind = column.kind;
                let name = row.get("name")?;
                report.unreadable_secrets.push(UnreadableSecret { kind, name, organisation, id });
            }
        }
    }
    Ok(())
}

/// Re-encrypts the responses to idempotent requests. These are cached for a day, and may
/// contain a secret that is only shown once.
async fn reencrypt_cached_responses(
    tx: &mut Tx,
    reencryptor: &Reencryptor<'_>,
    report: &mut ReencryptReport,
) -> Result<(), StoreError> {
    const SELECT_SQL: &str = "SELECT organisation_id, idempotency_key, body FROM idempotency_keys
        WHERE body <> ''";
    const UPDATE_SQL: &str = "UPDATE idempotency_keys SET body = $3
        WHERE organisation_id = $1 AND idempotency_key = $2";

    for row in tx.fetch_all(SELECT_SQL, params![]).await? {
        let organisation: OrganisationId = row.get("organisation_id")?;
        let key: String = row.get("idempotency_key")?;
        let old_ciphertext = STANDARD.decode(row.get::<String>("body")?).unwrap_or_default();
        // Skip responses that can't be decrypted, since they are unusable and expire within a day.
        if let Ok(ciphertext) =
            reencryptor.reencrypt(&response_encryption_context(organisation, &key), &old_ciphertext)
        {
            let values = params![organisation, key, STANDARD.encode(ciphertext)];
            report.count += tx.execute(UPDATE_SQL, values).await?;
        }
    }
    Ok(())
}

/// Re-encrypts subscribers' addresses and recomputes their hashes, which also depend on the key.
async fn reencrypt_subscribers(
    tx: &mut Tx,
    reencryptor: &Reencryptor<'_>,
    report: &mut ReencryptReport,
) -> Result<(), StoreError> {
    let (count, unreadable_ids) =
        status_subscribers::reencrypt_all(tx, reencryptor.new_keys, |row| {
            status_subscribers::decrypt_address(reencryptor.old_keys, row)
        })
        .await?;
    report.count += count;
    report.unreadable_secrets.extend(unreadable_ids.into_iter().map(|(organisation, id)| {
        UnreadableSecret {
            kind: SecretKind::Subscriber,
            name: id.to_string(),
            organisation,
            id: id.as_uuid(),
        }
    }));
    Ok(())
}

/// Re-encrypts the monitor revisions that agents may still need. Decryption failures are ignored
/// here, and only reported for a monitor's current spec.
async fn reencrypt_revisions(
    tx: &mut Tx,
    reencryptor: &Reencryptor<'_>,
    report: &mut ReencryptReport,
) -> Result<(), StoreError> {
    const SELECT_SQL: &str = "SELECT organisation_id, monitor_id, revision, sealed_spec
        FROM monitor_revisions WHERE sealed_spec IS NOT NULL
            AND (organisation_id, monitor_id, revision) > ($1, $2, $3)
        ORDER BY organisation_id, monitor_id, revision LIMIT 500";
    const UPDATE_SQL: &str = "UPDATE monitor_revisions SET sealed_spec = $4
        WHERE organisation_id = $1 AND monitor_id = $2 AND revision = $3 AND sealed_spec = $5";

    let mut cursor = (OrganisationId::nil(), MonitorId::nil(), 0i64);
    loop {
        let rows = tx.fetch_all(SELECT_SQL, params![cursor.0, cursor.1, cursor.2]).await?;
        for row in &rows {
            cursor = (row.get("organisation_id")?, row.get("monitor_id")?, row.get("revision")?);
            let old_ciphertext: Vec<u8> = row.get("sealed_spec")?;
            if let Ok(ciphertext) =
                reencryptor.reencrypt(&spec_encryption_context(cursor.0, cursor.1), &old_ciphertext)
            {
                let values = params![cursor.0, cursor.1, cursor.2, ciphertext, old_ciphertext];
                report.count += tx.execute(UPDATE_SQL, values).await?;
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
    }
}

/// Re-encrypts each agent's signed assignments, which contain monitor specs. Assignments that can't
/// be decrypted are reissued.
async fn reencrypt_assignment_sets(
    tx: &mut Tx,
    reencryptor: &Reencryptor<'_>,
    report: &mut ReencryptReport,
) -> Result<(), StoreError> {
    const SELECT_SQL: &str = "SELECT organisation_id, agent_id, part, sealed_payload
        FROM assignment_set_parts WHERE (organisation_id, agent_id, part) > ($1, $2, $3)
        ORDER BY organisation_id, agent_id, part LIMIT 16";
    const UPDATE_SQL: &str = "UPDATE assignment_set_parts SET sealed_payload = $4
        WHERE organisation_id = $1 AND agent_id = $2 AND part = $3 AND sealed_payload = $5";
    const REISSUE_SQL: &str = "UPDATE assignment_sets SET issued_at = 0
        WHERE organisation_id = $1 AND agent_id = $2";

    let mut cursor = (OrganisationId::nil(), String::new(), 0i64);
    loop {
        let rows = tx.fetch_all(SELECT_SQL, params![cursor.0, &cursor.1, cursor.2]).await?;
        for row in &rows {
            cursor = (row.get("organisation_id")?, row.get("agent_id")?, row.get("part")?);
            let old_ciphertext: Vec<u8> = row.get("sealed_payload")?;
            let context = part_encryption_context(cursor.0, &cursor.1, cursor.2);
            match reencryptor.reencrypt(&context, &old_ciphertext) {
                Ok(ciphertext) => {
                    let values = params![cursor.0, &cursor.1, cursor.2, ciphertext, old_ciphertext];
                    report.count += tx.execute(UPDATE_SQL, values).await?;
                }
                Err(_) => tx.execute(REISSUE_SQL, params![cursor.0, &cursor.1]).await.map(drop)?,
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
    }
}

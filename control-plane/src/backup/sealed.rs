//! Re-encrypts every encrypted column with a new wrapping key.
//!
//! Control planes may be running concurrently, so a value is only replaced if it hasn't changed
//! since it was read. To support a new column, extend [`reencrypt_all`] with an [`EncryptedColumn`]
//! or a function like [`reencrypt_cached_responses`].

use super::{Resealed, SecretKind, Unreadable};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_control_api::create::response_encryption_context;
use hyperverge_control_base::keys::{Keys, DecryptError};
use hyperverge_control_core::ids::{Id, MonitorId, OrganisationId};
use hyperverge_control_services::notify::{
    previous_keys_context, signing_secret_context, private_key_context,
};
use hyperverge_control_store::assignments::part_encryption_context;
use hyperverge_control_store::channel_secrets::config_encryption_context;
use hyperverge_control_store::heartbeats::key_encryption_context;
use hyperverge_control_store::identities::refresh_token_encryption_context;
use hyperverge_control_store::named_secrets::value_encryption_context;
use hyperverge_control_store::second_factors::factor_encryption_context;
use hyperverge_control_store::specs::spec_encryption_context;
use hyperverge_control_store::{StoreError, Tx, params, status_subscribers};
use uuid::Uuid;

/// The old and new wrapping keys.
pub(crate) struct Rekey<'a> {
    pub(crate) old: &'a Keys,
    pub(crate) new: &'a Keys,
}

impl Rekey<'_> {
    fn turn(&self, place: &str, sealed: &[u8]) -> Result<Vec<u8>, DecryptError> {
        Ok(self.new.encrypt(place.as_bytes(), &self.old.decrypt(place.as_bytes(), sealed)?))
    }
}

/// Re-encrypts every encrypted column in the database.
pub(crate) async fn everything(tx: &mut Tx, rekey: &Rekey<'_>) -> Result<Resealed, StoreError> {
    let mut resealed = Resealed::default();
    let done = &mut resealed;
    for column in [
        SIGNING_SECRETS,
        SIGNERS,
        PREVIOUS_KEYS,
        CHANNELS,
        MONITORS,
        NAMED_SECRETS,
        JOBS,
        SECOND_FACTORS,
        REFRESH_TOKENS,
    ] {
        named(tx, rekey, done, &column).await?;
    }

    // Delete test runs instead of re-encrypting them, since no client is still waiting for their
    // results.
    tx.execute("DELETE FROM trials", params![]).await?;
    answers(tx, rekey, done).await?;
    subscribers(tx, rekey, done).await?;
    revisions(tx, rekey, done).await?;
    parts(tx, rekey, done).await?;

    resealed.unreadable.sort();
    resealed.unreadable.dedup();
    Ok(resealed)
}

/// An encrypted column in a table whose rows have an ID and a name.
struct Column {
    kind: SecretKind,
    read: &'static str,
    write: &'static str,
    /// Returns the encryption context, which binds a ciphertext to its purpose and row.
    place: fn(OrganisationId, Uuid) -> String,
}

const SIGNING_SECRETS: Column = Column {
    kind: SecretKind::SigningSecret,
    read: "SELECT organisation_id, id, name, sealed_secret AS sealed FROM channels
        WHERE sealed_secret IS NOT NULL",
    write: "UPDATE channels SET sealed_secret = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_secret = $4",
    place: |organisation, id| signing_secret_context(organisation, Id::from_uuid(id)),
};
const SIGNERS: Column = Column {
    kind: SecretKind::SigningSecret,
    read: "SELECT organisation_id, id, name, sealed_signer AS sealed FROM channels
        WHERE sealed_signer IS NOT NULL",
    write: "UPDATE channels SET sealed_signer = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_signer = $4",
    place: |organisation, id| private_key_context(organisation, Id::from_uuid(id)),
};
const PREVIOUS_KEYS: Column = Column {
    kind: SecretKind::SigningSecret,
    read: "SELECT organisation_id, id, name, sealed_previous AS sealed FROM channels
        WHERE sealed_previous IS NOT NULL",
    write: "UPDATE channels SET sealed_previous = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_previous = $4",
    place: |organisation, id| previous_keys_context(organisation, Id::from_uuid(id)),
};
const CHANNELS: Column = Column {
    kind: SecretKind::Channel,
    read: "SELECT organisation_id, id, name, sealed_config AS sealed FROM channels
        WHERE sealed_config IS NOT NULL",
    write: "UPDATE channels SET sealed_config = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_config = $4",
    place: |organisation, id| config_encryption_context(organisation, Id::from_uuid(id)),
};
const MONITORS: Column = Column {
    kind: SecretKind::Monitor,
    read: "SELECT organisation_id, id, name, sealed_spec AS sealed FROM monitors
        WHERE sealed_spec IS NOT NULL",
    write: "UPDATE monitors SET sealed_spec = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_spec = $4",
    place: |organisation, id| spec_encryption_context(organisation, Id::from_uuid(id)),
};
const NAMED_SECRETS: Column = Column {
    kind: SecretKind::NamedSecret,
    read: "SELECT organisation_id, id, name, sealed_value AS sealed FROM secrets",
    write: "UPDATE secrets SET sealed_value = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_value = $4",
    place: |organisation, id| value_encryption_context(organisation, Id::from_uuid(id)),
};
const JOBS: Column = Column {
    kind: SecretKind::Job,
    read: "SELECT m.organisation_id, m.id, m.name, h.sealed_key AS sealed FROM heartbeats h
        JOIN monitors m ON m.organisation_id = h.organisation_id AND m.id = h.monitor_id
        WHERE h.sealed_key IS NOT NULL",
    write: "UPDATE heartbeats SET sealed_key = $3
        WHERE organisation_id = $1 AND monitor_id = $2 AND sealed_key = $4",
    place: |organisation, id| key_encryption_context(organisation, Id::from_uuid(id)),
};
const REFRESH_TOKENS: Column = Column {
    kind: SecretKind::RefreshToken,
    read: "SELECT u.organisation_id, u.id, u.email AS name, i.sealed_refresh AS sealed
        FROM identities i JOIN users u ON u.organisation_id = i.organisation_id AND u.id = i.user_id
        WHERE i.sealed_refresh IS NOT NULL",
    write: "UPDATE identities SET sealed_refresh = $3
        WHERE organisation_id = $1 AND user_id = $2 AND sealed_refresh = $4",
    place: |organisation, id| refresh_token_encryption_context(organisation, Id::from_uuid(id)),
};
const SECOND_FACTORS: Column = Column {
    kind: SecretKind::SecondFactor,
    read: "SELECT organisation_id, id, email AS name, sealed_factor AS sealed FROM users
        WHERE sealed_factor IS NOT NULL",
    write: "UPDATE users SET sealed_factor = $3
        WHERE organisation_id = $1 AND id = $2 AND sealed_factor = $4",
    place: |organisation, id| factor_encryption_context(organisation, Id::from_uuid(id)),
};

async fn named(
    tx: &mut Tx,
    rekey: &Rekey<'_>,
    done: &mut Resealed,
    column: &Column,
) -> Result<(), StoreError> {
    for row in tx.fetch_all(column.read, params![]).await? {
        let (organisation, id): (OrganisationId, Uuid) =
            (row.get("organisation_id")?, row.get("id")?);
        let before: Vec<u8> = row.get("sealed")?;
        match rekey.turn(&(column.place)(organisation, id), &before) {
            Ok(sealed) => {
                let values = params![organisation, id, sealed, before];
                done.count += tx.execute(column.write, values).await?;
            }
            Err(_) => {
                let (kind, name) = (column.kind, row.get("name")?);
                done.unreadable.push(Unreadable { kind, name, organisation, id });
            }
        }
    }
    Ok(())
}

/// Re-encrypts the responses to idempotent create requests. These are cached for a day, and may
/// contain a secret that is only shown once.
async fn answers(tx: &mut Tx, rekey: &Rekey<'_>, done: &mut Resealed) -> Result<(), StoreError> {
    const READ: &str = "SELECT organisation_id, idempotency_key, body FROM idempotency_keys
        WHERE body <> ''";
    const WRITE: &str = "UPDATE idempotency_keys SET body = $3
        WHERE organisation_id = $1 AND idempotency_key = $2";

    for row in tx.fetch_all(READ, params![]).await? {
        let organisation: OrganisationId = row.get("organisation_id")?;
        let key: String = row.get("idempotency_key")?;
        let sealed = STANDARD.decode(row.get::<String>("body")?).unwrap_or_default();
        // Skip responses that can't be decrypted, since they are unusable and expire within a day.
        if let Ok(sealed) = rekey.turn(&response_encryption_context(organisation, &key), &sealed) {
            let values = params![organisation, key, STANDARD.encode(sealed)];
            done.count += tx.execute(WRITE, values).await?;
        }
    }
    Ok(())
}

/// Re-encrypts subscribers' addresses and recomputes their hashes, which also depend on the key.
async fn subscribers(
    tx: &mut Tx,
    rekey: &Rekey<'_>,
    done: &mut Resealed,
) -> Result<(), StoreError> {
    let (resealed, unreadable) = status_subscribers::reencrypt_all(tx, rekey.new, |row| {
        status_subscribers::decrypt_address(rekey.old, row)
    })
    .await?;
    done.count += resealed;
    done.unreadable.extend(unreadable.into_iter().map(|(organisation, id)| Unreadable {
        kind: SecretKind::Subscriber,
        name: id.to_string(),
        organisation,
        id: id.as_uuid(),
    }));
    Ok(())
}

/// Re-encrypts the monitor revisions that agents may still need. Decryption failures are ignored
/// here, and only reported for a monitor's current spec.
async fn revisions(tx: &mut Tx, rekey: &Rekey<'_>, done: &mut Resealed) -> Result<(), StoreError> {
    const READ: &str = "SELECT organisation_id, monitor_id, revision, sealed_spec
        FROM monitor_revisions WHERE sealed_spec IS NOT NULL
            AND (organisation_id, monitor_id, revision) > ($1, $2, $3)
        ORDER BY organisation_id, monitor_id, revision LIMIT 500";
    const WRITE: &str = "UPDATE monitor_revisions SET sealed_spec = $4
        WHERE organisation_id = $1 AND monitor_id = $2 AND revision = $3 AND sealed_spec = $5";

    let mut after = (OrganisationId::nil(), MonitorId::nil(), 0i64);
    loop {
        let rows = tx.fetch_all(READ, params![after.0, after.1, after.2]).await?;
        for row in &rows {
            after = (row.get("organisation_id")?, row.get("monitor_id")?, row.get("revision")?);
            let before: Vec<u8> = row.get("sealed_spec")?;
            if let Ok(sealed) = rekey.turn(&spec_encryption_context(after.0, after.1), &before) {
                let values = params![after.0, after.1, after.2, sealed, before];
                done.count += tx.execute(WRITE, values).await?;
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
    }
}

/// Re-encrypts signed assignment sets, which contain monitor specs. A set that can't be decrypted
/// is reissued.
async fn parts(tx: &mut Tx, rekey: &Rekey<'_>, done: &mut Resealed) -> Result<(), StoreError> {
    const READ: &str = "SELECT organisation_id, agent_id, part, sealed_payload
        FROM assignment_set_parts WHERE (organisation_id, agent_id, part) > ($1, $2, $3)
        ORDER BY organisation_id, agent_id, part LIMIT 16";
    const WRITE: &str = "UPDATE assignment_set_parts SET sealed_payload = $4
        WHERE organisation_id = $1 AND agent_id = $2 AND part = $3 AND sealed_payload = $5";
    const ANEW: &str = "UPDATE assignment_sets SET issued_at = 0
        WHERE organisation_id = $1 AND agent_id = $2";

    let mut after = (OrganisationId::nil(), String::new(), 0i64);
    loop {
        let rows = tx.fetch_all(READ, params![after.0, &after.1, after.2]).await?;
        for row in &rows {
            after = (row.get("organisation_id")?, row.get("agent_id")?, row.get("part")?);
            let before: Vec<u8> = row.get("sealed_payload")?;
            let place = part_encryption_context(after.0, &after.1, after.2);
            match rekey.turn(&place, &before) {
                Ok(sealed) => {
                    let values = params![after.0, &after.1, after.2, sealed, before];
                    done.count += tx.execute(WRITE, values).await?;
                }
                Err(_) => tx.execute(ANEW, params![after.0, &after.1]).await.map(drop)?,
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
    }
}

//! Encrypts every encrypted column with another wrapping key.
//!
//! To encrypt another column, add a [`Column`], or a function like [`answers`], to [`everything`].

use super::rotate::Rotated;
use crate::api::create::sealed_answer_place;
use crate::keys::{Keys, NextKey, SealError};
use crate::notify::{sealed_previous_place, sealed_secret_place, sealed_signer_place};
use crate::params;
use crate::store::assignments::sealed_part_place;
use crate::store::channel_secrets::sealed_config_place;
use crate::store::heartbeats::sealed_key_place;
use crate::store::identities::sealed_refresh_place;
use crate::store::second_factors::sealed_factor_place;
use crate::store::specs::sealed_spec_place;
use crate::store::{StoreError, Tx, status_subscribers};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use uuid::Uuid;

/// The old and the new wrapping key.
pub(super) struct Rekey<'a> {
    pub(super) old: &'a Keys,
    pub(super) new: &'a NextKey,
}

impl Rekey<'_> {
    fn turn(&self, place: &str, sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        self.new.reseal(self.old, place.as_bytes(), sealed)
    }
}

/// Handles every encrypted column.
pub(super) async fn everything(
    tx: &mut Tx,
    rekey: &Rekey<'_>,
    rotated: &mut Rotated,
) -> Result<(), StoreError> {
    for column in [
        SIGNING_SECRETS,
        SIGNERS,
        PREVIOUS_KEYS,
        CHANNELS,
        MONITORS,
        JOBS,
        SECOND_FACTORS,
        REFRESH_TOKENS,
    ] {
        named(tx, rekey, rotated, &column).await?;
    }
    // Nobody waits for these answers any more.
    tx.execute("DELETE FROM trials", params![]).await?;
    answers(tx, rekey, rotated).await?;
    subscribers(tx, rekey, rotated).await?;
    revisions(tx, rekey, rotated).await?;
    parts(tx, rekey, rotated).await
}

/// A column of a table whose rows have an id and a name.
struct Column {
    what: &'static str,
    read: &'static str,
    write: &'static str,
    /// The purpose and row to which the encryption binds the value.
    place: fn(Uuid, Uuid) -> String,
}

const SIGNING_SECRETS: Column = Column {
    what: "channel",
    read: "SELECT organisation_id, id, name, sealed_secret AS sealed FROM channels
        WHERE sealed_secret IS NOT NULL",
    write: "UPDATE channels SET sealed_secret = $3 WHERE organisation_id = $1 AND id = $2",
    place: sealed_secret_place,
};
const SIGNERS: Column = Column {
    what: "channel",
    read: "SELECT organisation_id, id, name, sealed_signer AS sealed FROM channels
        WHERE sealed_signer IS NOT NULL",
    write: "UPDATE channels SET sealed_signer = $3 WHERE organisation_id = $1 AND id = $2",
    place: sealed_signer_place,
};
const PREVIOUS_KEYS: Column = Column {
    what: "channel",
    read: "SELECT organisation_id, id, name, sealed_previous AS sealed FROM channels
        WHERE sealed_previous IS NOT NULL",
    write: "UPDATE channels SET sealed_previous = $3 WHERE organisation_id = $1 AND id = $2",
    place: sealed_previous_place,
};
const CHANNELS: Column = Column {
    what: "channel",
    read: "SELECT organisation_id, id, name, sealed_config AS sealed FROM channels
        WHERE sealed_config IS NOT NULL",
    write: "UPDATE channels SET sealed_config = $3 WHERE organisation_id = $1 AND id = $2",
    place: sealed_config_place,
};
const MONITORS: Column = Column {
    what: "monitor",
    read: "SELECT organisation_id, id, name, sealed_spec AS sealed FROM monitors
        WHERE sealed_spec IS NOT NULL",
    write: "UPDATE monitors SET sealed_spec = $3 WHERE organisation_id = $1 AND id = $2",
    place: sealed_spec_place,
};
const JOBS: Column = Column {
    what: "key of the job",
    read: "SELECT m.organisation_id, m.id, m.name, h.sealed_key AS sealed FROM heartbeats h
        JOIN monitors m ON m.organisation_id = h.organisation_id AND m.id = h.monitor_id
        WHERE h.sealed_key IS NOT NULL",
    write: "UPDATE heartbeats SET sealed_key = $3 WHERE organisation_id = $1 AND monitor_id = $2",
    place: sealed_key_place,
};
const REFRESH_TOKENS: Column = Column {
    what: "refresh token of",
    read: "SELECT u.organisation_id, u.id, u.email AS name, i.sealed_refresh AS sealed
        FROM identities i JOIN users u ON u.organisation_id = i.organisation_id AND u.id = i.user_id
        WHERE i.sealed_refresh IS NOT NULL",
    write: "UPDATE identities SET sealed_refresh = $3 WHERE organisation_id = $1 AND user_id = $2",
    place: sealed_refresh_place,
};
const SECOND_FACTORS: Column = Column {
    what: "second factor of",
    read: "SELECT organisation_id, id, email AS name, sealed_factor AS sealed FROM users
        WHERE sealed_factor IS NOT NULL",
    write: "UPDATE users SET sealed_factor = $3 WHERE organisation_id = $1 AND id = $2",
    place: sealed_factor_place,
};

async fn named(
    tx: &mut Tx,
    rekey: &Rekey<'_>,
    rotated: &mut Rotated,
    column: &Column,
) -> Result<(), StoreError> {
    for row in tx.fetch_all(column.read, params![]).await? {
        let (organisation, id): (Uuid, Uuid) = (row.get("organisation_id")?, row.get("id")?);
        match rekey.turn(&(column.place)(organisation, id), &row.get::<Vec<u8>>("sealed")?) {
            Ok(sealed) => {
                let values = params![organisation, id, sealed];
                rotated.resealed += tx.execute(column.write, values).await?;
            }
            Err(_) => {
                let name: String = row.get("name")?;
                rotated.unreadable.push(format!("{} {name}", column.what));
            }
        }
    }
    Ok(())
}

/// Answers to create requests, which may contain a secret that is shown once. They are kept for a
/// day.
async fn answers(tx: &mut Tx, rekey: &Rekey<'_>, rotated: &mut Rotated) -> Result<(), StoreError> {
    const READ: &str = "SELECT organisation_id, idempotency_key, body FROM idempotency_keys
        WHERE body <> ''";
    const WRITE: &str = "UPDATE idempotency_keys SET body = $3
        WHERE organisation_id = $1 AND idempotency_key = $2";
    for row in tx.fetch_all(READ, params![]).await? {
        let organisation: Uuid = row.get("organisation_id")?;
        let key: String = row.get("idempotency_key")?;
        let sealed = STANDARD.decode(row.get::<String>("body")?).unwrap_or_default();
        // An answer that cannot be decrypted is useless, and is deleted after its day.
        if let Ok(sealed) = rekey.turn(&sealed_answer_place(organisation, &key), &sealed) {
            let values = params![organisation, key, STANDARD.encode(sealed)];
            rotated.resealed += tx.execute(WRITE, values).await?;
        }
    }
    Ok(())
}

/// Addresses of subscribers, and their hashes, which depend on the key too.
async fn subscribers(
    tx: &mut Tx,
    rekey: &Rekey<'_>,
    rotated: &mut Rotated,
) -> Result<(), StoreError> {
    let new = rekey.new.within(rekey.old);
    let (resealed, unreadable) =
        status_subscribers::seal_all(tx, &new, |row| status_subscribers::address(rekey.old, row))
            .await?;
    rotated.resealed += resealed;
    rotated.unreadable.extend(unreadable.iter().map(|id| format!("subscriber {id}")));
    Ok(())
}

/// Specifications of revisions that agents may need. A failure here is not reported, but one of the monitor's
/// present specification is.
async fn revisions(
    tx: &mut Tx,
    rekey: &Rekey<'_>,
    rotated: &mut Rotated,
) -> Result<(), StoreError> {
    const READ: &str = "SELECT organisation_id, monitor_id, revision, sealed_spec
        FROM monitor_revisions WHERE sealed_spec IS NOT NULL
            AND (organisation_id, monitor_id, revision) > ($1, $2, $3)
        ORDER BY organisation_id, monitor_id, revision LIMIT 500";
    const WRITE: &str = "UPDATE monitor_revisions SET sealed_spec = $4
        WHERE organisation_id = $1 AND monitor_id = $2 AND revision = $3";
    let mut after = (Uuid::nil(), Uuid::nil(), 0i64);
    loop {
        let rows = tx.fetch_all(READ, params![after.0, after.1, after.2]).await?;
        for row in &rows {
            after = (row.get("organisation_id")?, row.get("monitor_id")?, row.get("revision")?);
            let sealed: Vec<u8> = row.get("sealed_spec")?;
            if let Ok(sealed) = rekey.turn(&sealed_spec_place(after.0, after.1), &sealed) {
                let values = params![after.0, after.1, after.2, sealed];
                rotated.resealed += tx.execute(WRITE, values).await?;
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
    }
}

/// Signed sets, which contain specifications. An agent whose set cannot be decrypted gets a new
/// one.
async fn parts(tx: &mut Tx, rekey: &Rekey<'_>, rotated: &mut Rotated) -> Result<(), StoreError> {
    const READ: &str = "SELECT organisation_id, agent_id, part, sealed_payload
        FROM assignment_set_parts WHERE (organisation_id, agent_id, part) > ($1, $2, $3)
        ORDER BY organisation_id, agent_id, part LIMIT 16";
    const WRITE: &str = "UPDATE assignment_set_parts SET sealed_payload = $4
        WHERE organisation_id = $1 AND agent_id = $2 AND part = $3";
    const ANEW: &str = "UPDATE assignment_sets SET issued_at = 0
        WHERE organisation_id = $1 AND agent_id = $2";
    let mut after = (Uuid::nil(), String::new(), 0i64);
    loop {
        let rows = tx.fetch_all(READ, params![after.0, &after.1, after.2]).await?;
        for row in &rows {
            after = (row.get("organisation_id")?, row.get("agent_id")?, row.get("part")?);
            let sealed: Vec<u8> = row.get("sealed_payload")?;
            let place = sealed_part_place(after.0, &after.1, after.2);
            match rekey.turn(&place, &sealed) {
                Ok(sealed) => {
                    let values = params![after.0, &after.1, after.2, sealed];
                    rotated.resealed += tx.execute(WRITE, values).await?;
                }
                Err(_) => tx.execute(ANEW, params![after.0, &after.1]).await.map(drop)?,
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
    }
}

//! Loads an organisation's credentials, to compare a backup with the database that it replaces.

use crate::audit::RESTORE_ACTOR;
use crate::{Column, Row, StoreError, Tx, from_row, params, second_factors};
use hyperverge_control_core::hosting::revocations::{
    AgentAccess, Credentials, HashedSecret, PageAudience, Previous, TokenAccess, UserAccess,
};
use hyperverge_control_core::ids::{AuditEntryId, OrganisationId, UserId};
use hyperverge_control_core::time::Timestamp;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// Loads the previous database's view of an organisation, or `None` if it lacks the organisation.
pub async fn load_previous(
    previous: &mut Tx,
    restored: &mut Tx,
    organisation: OrganisationId,
) -> Result<Option<Previous>, StoreError> {
    // Every change to a credential is audited, so the backup's last entry marks its point in time.
    const LAST_ENTRY: &str = "SELECT id FROM audit_log WHERE organisation_id = $1 AND actor <> $2
        ORDER BY id DESC LIMIT 1";
    const FIND_ENTRY: &str = "SELECT id FROM audit_log WHERE organisation_id = $1 AND id = $2";

    if crate::organisations::name(previous, organisation).await?.is_none() {
        return Ok(None);
    }
    let values = params![organisation, RESTORE_ACTOR];
    let last_entry: Option<AuditEntryId> =
        restored.fetch_optional_as(LAST_ENTRY, values, |row| row.get("id")).await?;
    let is_later = match last_entry {
        Some(id) => previous.fetch_optional(FIND_ENTRY, params![organisation, id]).await?.is_some(),
        None => true,
    };
    Ok(Some(Previous { credentials: load_credentials(previous, organisation).await?, is_later }))
}

pub async fn load_credentials(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<Credentials, StoreError> {
    const REMOVED_USERS: &str = "SELECT subject_id FROM audit_log
        WHERE organisation_id = $1 AND kind = 'person' AND action = 'removed'";
    const API_TOKENS: &str = "SELECT * FROM api_tokens
        WHERE organisation_id = $1 AND person_id IS NOT NULL";
    const AGENTS: &str =
        "SELECT a.id, a.public_key, a.state, a.host_name || ' in ' || r.name AS name
        FROM agents a JOIN regions r ON r.organisation_id = a.organisation_id AND r.id = a.region_id
        WHERE a.organisation_id = $1";
    const PING_KEYS: &str = "SELECT m.id, m.name, h.key_hash AS hash FROM heartbeats h
        JOIN monitors m ON m.organisation_id = h.organisation_id AND m.id = h.monitor_id
        WHERE h.organisation_id = $1";
    const SIGNING_KEYS: &str =
        "SELECT id, name, public_key AS hash FROM channels WHERE organisation_id = $1";
    const PAGE_PASSWORDS: &str =
        "SELECT id, name, password AS hash FROM status_pages WHERE organisation_id = $1";

    const PAGE_AUDIENCES: &str =
        "SELECT id, (published OR published_with_password) AS is_published, networks
        FROM status_pages WHERE organisation_id = $1";

    let now = tx.now().await?;
    let read_audience =
        |row: &Row| Ok(from_row!(row => PageAudience { get: is_published; json: networks; }));
    let read_token = |row: &Row| {
        Ok(from_row!(row => TokenAccess {
            get: name, owner = "person_id";
            parse: role;
            json: teams;
            .. is_revoked: row.get::<Option<Timestamp>>("revoked_at")?.is_some(),
            is_expired: row.get::<Option<Timestamp>>("expires_at")?.is_some_and(|at| at <= now),
        }))
    };
    let read_agent = |row: &Row| {
        let is_revoked = row.get::<String>("state")? == "revoked";
        Ok(from_row!(row => AgentAccess { get: name, public_key; .. is_revoked }))
    };
    let read_secret = |row: &Row| Ok(from_row!(row => HashedSecret { get: name, hash; }));
    let removed_users: Vec<UserId> =
        tx.fetch_as(REMOVED_USERS, params![organisation], |row| row.parse("subject_id")).await?;

    Ok(Credentials {
        requires_second_factor: second_factors::is_required(tx, organisation).await?,
        users: load_users(tx, organisation).await?,
        removed_users: removed_users.into_iter().collect(),
        api_tokens: load_by_id(tx, API_TOKENS, organisation, read_token).await?,
        agents: load_by_id(tx, AGENTS, organisation, read_agent).await?,
        ping_keys: load_by_id(tx, PING_KEYS, organisation, read_secret).await?,
        signing_keys: load_by_id(tx, SIGNING_KEYS, organisation, read_secret).await?,
        page_passwords: load_by_id(tx, PAGE_PASSWORDS, organisation, read_secret).await?,
        page_audiences: load_by_id(tx, PAGE_AUDIENCES, organisation, read_audience).await?,
    })
}

async fn load_users(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<BTreeMap<UserId, UserAccess>, StoreError> {
    const USERS: &str = "SELECT u.*,
            u.password_hash || COALESCE(' ' || i.issuer || ' ' || i.subject, '') AS sign_in
        FROM users u LEFT JOIN identities i ON i.organisation_id = u.organisation_id AND i.user_id = u.id
        WHERE u.organisation_id = $1";
    // Setting up 2FA replaces the recovery codes, so they reveal a new secret without decrypting it.
    const RECOVERY_CODES: &str = "SELECT user_id, code_hash FROM recovery_codes WHERE organisation_id = $1 ORDER BY code_hash";

    let mut digests = BTreeMap::<UserId, Sha256>::new();
    for row in tx.fetch_all(RECOVERY_CODES, params![organisation]).await? {
        digests.entry(row.get("user_id")?).or_default().update(row.get::<Vec<u8>>("code_hash")?);
    }
    load_by_id(tx, USERS, organisation, |row| {
        let mut digest = digests.get(&row.get("id")?).cloned().unwrap_or_default();
        digest.update([u8::from(row.get::<Option<i64>>("factor_step")?.is_some())]);
        digest.update(row.get::<String>("sign_in")?);
        Ok(from_row!(row => UserAccess {
            get: email;
            parse: role;
            json: teams, sso_teams;
            .. is_suspended: row.get::<Option<Timestamp>>("suspended_at")?.is_some(),
            sign_in_digest: digest.finalize().to_vec(),
        }))
    })
    .await
}

async fn load_by_id<Id: Column + Ord, T>(
    tx: &mut Tx,
    sql: &'static str,
    organisation: OrganisationId,
    read: impl Fn(&Row) -> Result<T, StoreError>,
) -> Result<BTreeMap<Id, T>, StoreError> {
    let rows = tx.fetch_all(sql, params![organisation]).await?;
    rows.iter().map(|row| Ok((row.get("id")?, read(row)?))).collect()
}

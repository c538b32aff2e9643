//! Applies revocations to a restored database, and records them in its audit log.

use crate::agents::{self, AgentState};
use crate::audit::{self, AuditEvent, Author, Diff};
use crate::channel_secrets::{previous_keys_context, private_key_context, signing_secret_context};
use crate::identities::{self, refresh_token_encryption_context};
use crate::teams::{self, UserTeams};
use crate::users::{self, User};
use crate::{Row, StoreError, Tx, access, api_tokens, heartbeats, params, second_factors};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::hosting::revocations::{
    Credentials, PageAudience, Revocation, TokenAccess, UserAccess,
};
use hyperverge_control_core::ids::{
    ApiTokenId, ChannelId, MonitorId, OrganisationId, StatusPageId, UserId,
};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::people::teams::Grant;
use hyperverge_control_core::time::Timestamp;

/// Copies one organisation's revocations from the `previous` database to the `restored` one.
#[derive(Debug)]
pub struct CarryOver<'a> {
    pub previous: &'a mut Tx,
    pub restored: &'a mut Tx,
    /// Decrypts the values of both databases, and encrypts with the backup's wrapping key.
    pub keys: &'a Keys,
    pub organisation: OrganisationId,
}

impl CarryOver<'_> {
    /// Applies a revocation that was decided for `credentials`, and returns a description of it.
    pub async fn apply(
        &mut self,
        revocation: &Revocation,
        credentials: &Credentials,
    ) -> Result<String, StoreError> {
        let organisation = self.organisation;
        let Credentials { users, api_tokens, agents, ping_keys, page_passwords, .. } = credentials;
        let user = |id: &UserId| ("person", id.to_string(), users[id].email.clone());
        let token = |id: &ApiTokenId| ("api-token", id.to_string(), api_tokens[id].name.clone());
        let page =
            |id| ("status-page", StatusPageId::to_string(id), page_passwords[id].name.clone());
        let agent = |id: &String| ("agent", id.clone(), agents[id].name.clone());

        let (action, (kind, id, name)) = match revocation {
            Revocation::TransferToken(id, later) => {
                self.transfer_token(*id, later).await?;
                ("transferred", token(id))
            }
            Revocation::RevokeToken(id) => {
                self.revoke_token(*id).await?;
                ("revoked", token(id))
            }
            Revocation::RemoveUser(id) => {
                let account = load_user(self.restored, organisation, *id).await?;
                access::remove(self.restored, &account).await?;
                ("removed", user(id))
            }
            Revocation::RestrictUser(id, restricted) => {
                self.restrict_user(*id, restricted).await?;
                ("reduced the access of", user(id))
            }
            Revocation::ReplaceSignIn(id) => {
                self.copy_sign_in(*id).await?;
                ("kept the latest sign-in methods of", user(id))
            }
            Revocation::KeepOwner(id) => {
                ("kept the owner role of", ("person", id.to_string(), self.keep_owner(*id).await?))
            }
            Revocation::RequireSecondFactor => {
                let name = self.require_second_factor().await?;
                ("required 2FA for", ("organisation", organisation.to_string(), name))
            }
            Revocation::RevokeAgent(id) => {
                let reason = "revoked before a backup was restored";
                agents::set_state(self.restored, organisation, id, AgentState::Revoked, reason)
                    .await?;
                ("revoked", agent(id))
            }
            Revocation::ReplaceAgentKey(id) => {
                self.copy_agent_key(id).await?;
                ("kept the latest key of", agent(id))
            }
            Revocation::ReplacePingKey(id) => {
                self.copy_ping_key(*id).await?;
                let name = ping_keys[id].name.clone();
                ("kept the latest ping URL of", ("monitor", id.to_string(), name))
            }
            Revocation::ReplaceSigningKeys(id) => {
                let name = credentials.signing_keys[id].name.clone();
                (self.copy_signing_keys(*id).await?, ("channel", id.to_string(), name))
            }
            Revocation::ReplacePagePassword(id) => {
                self.copy_page_password(*id).await?;
                ("kept the latest password of", page(id))
            }
            Revocation::RestrictPage(id, audience) => {
                self.restrict_page(*id, audience).await?;
                ("restricted", page(id))
            }
        };

        let event = AuditEvent { action, kind, id, name: &name, changes: Diff::default() };
        audit::record_as(self.restored, &Author::restore(organisation), event).await?;
        Ok(format!("{action} {} {name}", display_kind(kind)))
    }

    /// Replaces the links to SSO accounts. This also keeps the refresh tokens that the provider has
    /// rotated since the backup.
    pub async fn copy_identities(&mut self) -> Result<(), StoreError> {
        const SELECT: &str = "SELECT * FROM identities WHERE organisation_id = $1";
        const DELETE: &str = "DELETE FROM identities WHERE organisation_id = $1";

        let organisation = self.organisation;
        self.restored.execute(DELETE, params![organisation]).await?;
        for row in self.previous.fetch_all(SELECT, params![organisation]).await? {
            let mut identity = identities::identity_from_row(&row)?;
            if users::get(self.restored, organisation, identity.user_id).await?.is_none() {
                continue;
            }
            let context = refresh_token_encryption_context(organisation, identity.user_id);
            identity.sealed_refresh = self.reencrypt(&context, identity.sealed_refresh);
            identities::upsert(self.restored, &identity).await?;
        }
        Ok(())
    }

    async fn revoke_token(&mut self, id: ApiTokenId) -> Result<(), StoreError> {
        let now = self.restored.now().await?;
        api_tokens::revoke(self.restored, self.organisation, id, now).await.map(drop)
    }

    /// Returns the organisation's name.
    async fn require_second_factor(&mut self) -> Result<String, StoreError> {
        second_factors::set_required(self.restored, self.organisation, true).await?;
        Ok(crate::organisations::name(self.restored, self.organisation).await?.unwrap_or_default())
    }

    async fn transfer_token(
        &mut self,
        id: ApiTokenId,
        later: &TokenAccess,
    ) -> Result<(), StoreError> {
        let organisation = self.organisation;
        let Some(token) = api_tokens::get(self.restored, organisation, id).await? else {
            return Ok(());
        };
        let grant = Grant { role: later.role, teams: &later.teams };
        api_tokens::transfer(self.restored, organisation, &token, later.owner, grant).await
    }

    async fn restrict_user(&mut self, id: UserId, access: &UserAccess) -> Result<(), StoreError> {
        let user = load_user(self.restored, self.organisation, id).await?;
        access::change_role(self.restored, &user, access.role).await?;
        let teams =
            UserTeams { assigned: access.teams.clone(), from_sso: access.sso_teams.clone() };
        teams::set_for_user(self.restored, &user, &teams).await?;
        if access.is_suspended {
            access::suspend(self.restored, &user).await?;
        }
        Ok(())
    }

    /// Returns the owner's email address.
    async fn keep_owner(&mut self, id: UserId) -> Result<String, StoreError> {
        let user = load_user(self.previous, self.organisation, id).await?;
        if !users::change_role(self.restored, self.organisation, id, Role::Owner).await? {
            users::insert(self.restored, &user, users::NO_PASSWORD).await?;
            self.copy_sign_in(id).await?;
        }
        access::resume(self.restored, &user).await?;
        Ok(user.email)
    }

    async fn copy_sign_in(&mut self, id: UserId) -> Result<(), StoreError> {
        const SELECT: &str = "SELECT * FROM users WHERE organisation_id = $1 AND id = $2";
        const SELECT_CODES: &str =
            "SELECT code_hash FROM recovery_codes WHERE organisation_id = $1 AND user_id = $2";
        const UPDATE: &str = "UPDATE users SET password_hash = $3, sealed_factor = $4,
            factor_step = $5, link_until = $6 WHERE organisation_id = $1 AND id = $2";

        let organisation = self.organisation;
        let row = fetch_one(self.previous, SELECT, params![organisation, id]).await?;
        let factor: Option<Vec<u8>> = row.get("sealed_factor")?;
        let context = second_factors::factor_encryption_context(organisation, id);
        let values = params![
            organisation,
            id,
            row.get::<String>("password_hash")?,
            // A secret that can't be decrypted stays in place, so that 2FA is never switched off.
            self.reencrypt(&context, factor.clone()).or(factor),
            row.get::<Option<i64>>("factor_step")?,
            row.get::<Option<Timestamp>>("link_until")?,
        ];
        self.restored.execute(UPDATE, values).await?;

        let values = params![organisation, id];
        let codes =
            self.previous.fetch_as(SELECT_CODES, values, |row| row.get("code_hash")).await?;
        second_factors::replace_recovery_codes(self.restored, organisation, id, codes).await
    }

    async fn copy_agent_key(&mut self, id: &str) -> Result<(), StoreError> {
        const SELECT: &str = "SELECT public_key, key_id, next_key_id FROM agents WHERE id = $1";
        const UPDATE: &str =
            "UPDATE agents SET public_key = $2, key_id = $3, next_key_id = $4 WHERE id = $1";

        let row = fetch_one(self.previous, SELECT, params![id]).await?;
        let values = params![
            id,
            row.get::<Vec<u8>>("public_key")?,
            row.get::<Option<String>>("key_id")?,
            row.get::<Option<String>>("next_key_id")?,
        ];
        self.restored.execute(UPDATE, values).await.map(drop)
    }

    async fn copy_ping_key(&mut self, id: MonitorId) -> Result<(), StoreError> {
        const SELECT: &str = "SELECT key_hash, sealed_key FROM heartbeats WHERE organisation_id = $1 AND monitor_id = $2";
        const UPDATE: &str = "UPDATE heartbeats SET key_hash = $3, sealed_key = $4
            WHERE organisation_id = $1 AND monitor_id = $2";

        let row = fetch_one(self.previous, SELECT, params![self.organisation, id]).await?;
        let context = heartbeats::key_encryption_context(self.organisation, id);
        let sealed_key = self.reencrypt(&context, row.get("sealed_key")?);
        let values = params![self.organisation, id, row.get::<String>("key_hash")?, sealed_key];
        self.restored.execute(UPDATE, values).await.map(drop)
    }

    /// Returns the action to report. It fails if the previous database's wrapping key is lost.
    async fn copy_signing_keys(&mut self, id: ChannelId) -> Result<&'static str, StoreError> {
        const SELECT: &str = "SELECT * FROM channels WHERE organisation_id = $1 AND id = $2";
        const UPDATE: &str = "UPDATE channels SET sealed_secret = $3, sealed_signer = $4,
                sealed_previous = $5, public_key = $6, previous_until = $7
            WHERE organisation_id = $1 AND id = $2";

        let organisation = self.organisation;
        let row = fetch_one(self.previous, SELECT, params![organisation, id]).await?;
        let secret_context = signing_secret_context(organisation, id);
        let Some(secret) = self.reencrypt(&secret_context, row.get("sealed_secret")?) else {
            return Ok("could not keep the latest signing secret of");
        };
        let values = params![
            organisation,
            id,
            secret,
            self.reencrypt(&private_key_context(organisation, id), row.get("sealed_signer")?),
            self.reencrypt(&previous_keys_context(organisation, id), row.get("sealed_previous")?),
            row.get::<Option<String>>("public_key")?,
            row.get::<Option<Timestamp>>("previous_until")?,
        ];
        self.restored.execute(UPDATE, values).await?;
        Ok("kept the latest signing secret of")
    }

    async fn restrict_page(
        &mut self,
        id: StatusPageId,
        audience: &PageAudience,
    ) -> Result<(), StoreError> {
        const SQL: &str = "UPDATE status_pages SET networks = $3, published = (published AND $4),
                published_with_password = (published_with_password AND $4)
            WHERE organisation_id = $1 AND id = $2";
        let networks = crate::to_json_column("networks", &audience.networks)?;
        let values = params![self.organisation, id, networks, audience.is_published];
        self.restored.execute(SQL, values).await.map(drop)
    }

    async fn copy_page_password(&mut self, id: StatusPageId) -> Result<(), StoreError> {
        const SELECT: &str =
            "SELECT password FROM status_pages WHERE organisation_id = $1 AND id = $2";
        const UPDATE: &str = "UPDATE status_pages SET password = $3, published = FALSE,
                published_with_password = (published OR published_with_password)
            WHERE organisation_id = $1 AND id = $2";

        let row = fetch_one(self.previous, SELECT, params![self.organisation, id]).await?;
        let values = params![self.organisation, id, row.get::<String>("password")?];
        self.restored.execute(UPDATE, values).await.map(drop)
    }

    /// Returns `None` if the previous database's wrapping key is lost.
    fn reencrypt(&self, context: &str, ciphertext: Option<Vec<u8>>) -> Option<Vec<u8>> {
        let plaintext = self.keys.decrypt(context.as_bytes(), &ciphertext?).ok()?;
        Some(self.keys.encrypt(context.as_bytes(), &plaintext))
    }
}

fn display_kind(audit_kind: &str) -> &str {
    match audit_kind {
        "person" => "user",
        "api-token" => "API token",
        "status-page" => "status page",
        kind => kind,
    }
}

async fn load_user(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: UserId,
) -> Result<User, StoreError> {
    users::get(tx, organisation, id).await?.ok_or(StoreError::Database(sqlx::Error::RowNotFound))
}

async fn fetch_one(
    tx: &mut Tx,
    sql: &'static str,
    values: Vec<crate::Value>,
) -> Result<Row, StoreError> {
    tx.fetch_optional(sql, values).await?.ok_or(StoreError::Database(sqlx::Error::RowNotFound))
}

//! Revalidates each SSO user with the provider once a day, because users who have left never sign
//! in again.
//!
//! A user's access changes only if the provider gives a definite response about that user. After
//! any other error, the check is retried an hour later.

use super::provider::Provider;
use super::standing::{apply_decision, set_refresh_token, suspend_user};
use crate::limits::{SSO_RETRY_DELAY, SSO_REVALIDATION_BATCH_SIZE};
use crate::notify::spawn_account_email;
use crate::shared::Shared;
use hyperverge_control_core::people::{AccessDecision, Membership};
use hyperverge_control_store::identities::{self, Identity, refresh_token_encryption_context};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{StoreError, Tx, organisations};
use openidconnect::OAuth2TokenResponse;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;
use tracing::warn;

/// Revalidates the users whose daily check is due.
pub async fn run_once(shared: &Arc<Shared>, stop: &CancellationToken) -> Result<(), StoreError> {
    let issuer = shared.settings().oidc.issuer.clone();
    let mut cached_provider = None;
    for _ in
        (0..SSO_REVALIDATION_BATCH_SIZE).take_while(|_| !issuer.is_empty() && !stop.is_cancelled())
    {
        let mut tx = shared.store.begin().await?;
        let now = tx.now().await?;
        let due_identity =
            identities::claim_due(&mut tx, &issuer, now, now + SSO_RETRY_DELAY).await?;
        tx.commit().await?;
        let Some(identity) = due_identity else { break };

        if cached_provider.is_none() {
            cached_provider = Provider::discover(shared).await.ok();
        }
        // Only send a refresh token to the provider that issued it, even if the settings have been
        // reloaded.
        match cached_provider.as_ref().filter(|provider| provider.settings.issuer == issuer) {
            Some(provider) => revalidate_user(provider, identity).await?,
            None => break,
        }
    }
    Ok(())
}

async fn revalidate_user(provider: &Provider, mut identity: Identity) -> Result<(), StoreError> {
    let shared = &provider.shared;
    let person = identity.user_id;
    let log_failure = |error: String| {
        warn!(%person, error, "could not verify a user with the SSO provider; their access is unchanged");
        Ok(())
    };

    let Some(token) = decrypt_refresh_token(provider, &identity) else {
        warn!(%person, "unusable SSO refresh token; the user will be verified at their next sign-in");
        let Some((mut tx, _, mut identity)) = lock_if_unchanged(shared, &identity).await? else {
            return Ok(());
        };
        identity.clear_refresh_token();
        identities::upsert(&mut tx, &identity).await?;
        return tx.commit().await;
    };

    let response = match provider.refresh(token).await {
        Ok(Some(response)) => response,
        Ok(None) => {
            let Some((mut tx, user, identity)) = lock_if_unchanged(shared, &identity).await? else {
                return Ok(());
            };
            let email = suspend_user(&mut tx, &user, identity).await?;
            tx.commit().await?;
            email.into_iter().for_each(|email| spawn_account_email(shared, email));
            return Ok(());
        }
        Err(error) => return log_failure(error.to_string()),
    };

    // The old refresh token may now be invalid, so store its replacement before anything else can
    // fail.
    if let Some(new_token) = response.refresh_token() {
        let Some((mut tx, _, stored_identity)) = lock_if_unchanged(shared, &identity).await? else {
            return Ok(());
        };
        identity = stored_identity;
        set_refresh_token(shared, &provider.settings, &mut identity, new_token.secret());
        identities::upsert(&mut tx, &identity).await?;
        tx.commit().await?;
    }

    let claims = match provider.refreshed_claims(&response, &identity.subject).await {
        Ok(claims) => claims,
        Err(error) => return log_failure(error.to_string()),
    };

    let Some((mut tx, user, identity)) = lock_if_unchanged(shared, &identity).await? else {
        return Ok(());
    };
    let current_membership = Membership { role: user.role, source: identity.role_source };
    let policy = provider.settings.policy();
    match policy.evaluate(&claims, Some(current_membership)) {
        AccessDecision::Deny(reason) => return log_failure(reason.to_string()),
        decision => {
            apply_decision(&mut tx, &user, identity, decision, policy.teams(&claims)).await?
        }
    }
    tx.commit().await
}

/// Decrypts the identity's refresh token.
///
/// Returns `None` if the token was issued to a different client ID, because the provider would then
/// reject every user's token.
fn decrypt_refresh_token(provider: &Provider, identity: &Identity) -> Option<String> {
    let is_same_client = identity.client_id.as_ref() == Some(&provider.settings.client_id);
    let ciphertext = identity.sealed_refresh.as_ref().filter(|_| is_same_client)?;
    let context = refresh_token_encryption_context(identity.organisation_id, identity.user_id);
    String::from_utf8(provider.shared.keys.decrypt(context.as_bytes(), ciphertext).ok()?).ok()
}

/// Locks the organisation and reloads the user and their identity. Returns `None` if a sign-in or
/// an admin has changed them in the meantime.
async fn lock_if_unchanged(
    shared: &Shared,
    original_identity: &Identity,
) -> Result<Option<(Tx, User, Identity)>, StoreError> {
    let mut tx = shared.store.begin().await?;
    organisations::lock(&mut tx, original_identity.organisation_id).await?;
    let user =
        users::get(&mut tx, original_identity.organisation_id, original_identity.user_id).await?;
    let stored_identity =
        identities::find_by_subject(&mut tx, &original_identity.issuer, &original_identity.subject)
            .await?;
    let stored = stored_identity.filter(|stored| {
        stored.sealed_refresh == original_identity.sealed_refresh
            && stored.confirmed_at == original_identity.confirmed_at
    });
    Ok(user.zip(stored).map(|(user, identity)| (tx, user, identity)))
}

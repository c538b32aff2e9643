//! Revalidates each SSO user with the provider once a day, because users who have left never sign
//! in again.
//!
//! Only a response about the user changes their access. After any other error, the check is retried
//! an hour later.

use super::provider::Provider;
use super::standing::{apply, keep_refresh_token, pause};
use crate::limits::{PROVIDER_CHECKS, PROVIDER_RETRY_MS};
use crate::notify::send_account_mail_later;
use crate::shared::Shared;
use hyperverge_control_core::people::{AccessDecision, Membership};
use hyperverge_control_store::identities::{self, Identity, refresh_token_encryption_context};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{StoreError, Tx, organisations};
use hyperverge_logging::warn;
use openidconnect::OAuth2TokenResponse;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// Revalidates the users whose daily check is due.
pub async fn round(shared: &Arc<Shared>, stop: &CancellationToken) -> Result<(), StoreError> {
    let issuer = shared.settings().oidc.issuer.clone();
    let mut discovered = None;
    for _ in (0..PROVIDER_CHECKS).take_while(|_| !issuer.is_empty() && !stop.is_cancelled()) {
        let mut tx = shared.store.begin().await?;
        let now = tx.now().await?;
        let due = identities::claim_due(&mut tx, &issuer, now, now + PROVIDER_RETRY_MS).await?;
        tx.commit().await?;
        let Some(identity) = due else { break };

        if discovered.is_none() {
            discovered = Provider::discover(shared).await.ok();
        }
        // Only send a refresh token to the provider that issued it, even if the settings have been
        // reloaded.
        match discovered.as_ref().filter(|provider| provider.settings.issuer == issuer) {
            Some(provider) => check(provider, identity).await?,
            None => break,
        }
    }
    Ok(())
}

async fn check(provider: &Provider, mut identity: Identity) -> Result<(), StoreError> {
    let (shared, person) = (&provider.shared, identity.user_id);
    let failed = |error: String| {
        warn!(%person, error, "the sign-in provider did not confirm a person; their access stays");
        Ok(())
    };

    let Some(token) = refresh_token(provider, &identity) else {
        warn!(%person, "a refresh token is not usable; the person is not checked until they sign in");
        let Some((mut tx, _, mut identity)) = lock(shared, &identity).await? else { return Ok(()) };
        identity.clear_refresh_token();
        identities::upsert(&mut tx, &identity).await?;
        return tx.commit().await;
    };

    let answer = match provider.refresh(token).await {
        Ok(Some(answer)) => answer,
        Ok(None) => {
            let Some((mut tx, user, identity)) = lock(shared, &identity).await? else {
                return Ok(());
            };
            let mail = pause(&mut tx, &user, identity).await?;
            tx.commit().await?;
            mail.into_iter().for_each(|mail| send_account_mail_later(shared, mail));
            return Ok(());
        }
        Err(error) => return failed(error.to_string()),
    };

    // The old refresh token may now be invalid, so store its replacement before anything else can
    // fail.
    if let Some(next) = answer.refresh_token() {
        let Some((mut tx, _, stored)) = lock(shared, &identity).await? else { return Ok(()) };
        identity = stored;
        keep_refresh_token(shared, &provider.settings, &mut identity, next.secret());
        identities::upsert(&mut tx, &identity).await?;
        tx.commit().await?;
    }

    let claims = match provider.refreshed_claims(&answer, &identity.subject).await {
        Ok(claims) => claims,
        Err(error) => return failed(error.to_string()),
    };

    let Some((mut tx, user, identity)) = lock(shared, &identity).await? else { return Ok(()) };
    let present = Membership { role: user.role, source: identity.role_source };
    match provider.settings.policy().evaluate(&claims, Some(present)) {
        AccessDecision::Deny(why) => return failed(why.to_string()),
        decision => apply(&mut tx, &user, identity, decision).await?,
    }
    tx.commit().await
}

/// Decrypts the identity's refresh token.
///
/// Returns `None` if the token was issued to a different client ID, because the provider would then
/// reject every user's token.
fn refresh_token(provider: &Provider, identity: &Identity) -> Option<String> {
    let is_ours = identity.client_id.as_ref() == Some(&provider.settings.client_id);
    let sealed = identity.sealed_refresh.as_ref().filter(|_| is_ours)?;
    let place = refresh_token_encryption_context(identity.organisation_id, identity.user_id);
    String::from_utf8(provider.shared.keys.decrypt(place.as_bytes(), sealed).ok()?).ok()
}

/// Locks the organisation and reloads the user and their identity. Returns `None` if a sign-in or
/// an admin has changed them in the meantime.
async fn lock(
    shared: &Shared,
    checked: &Identity,
) -> Result<Option<(Tx, User, Identity)>, StoreError> {
    let mut tx = shared.store.begin().await?;
    organisations::lock(&mut tx, checked.organisation_id).await?;
    let user = users::get(&mut tx, checked.organisation_id, checked.user_id).await?;
    let stored = identities::find_by_subject(&mut tx, &checked.issuer, &checked.subject).await?;
    let stored = stored.filter(|stored| {
        stored.sealed_refresh == checked.sealed_refresh
            && stored.confirmed_at == checked.confirmed_at
    });
    Ok(user.zip(stored).map(|(user, identity)| (tx, user, identity)))
}

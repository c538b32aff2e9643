//! Determines which sign-in methods are available to an account.

use super::oidc;
use hyperverge_control_base::settings::OidcSettings;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::users::User;
use hyperverge_control_store::{StoreError, Tx, accounts, identities};

/// Returns `true` if SSO is configured for this organisation.
pub async fn has_sso_provider(
    tx: &mut Tx,
    settings: &OidcSettings,
    organisation: OrganisationId,
) -> Result<bool, StoreError> {
    Ok(!settings.issuer.is_empty()
        && oidc::sso_organisation(tx, settings).await? == Some(organisation))
}

/// Returns `true` if the organisation's users may sign in with a password. This is always the case
/// for organisations without SSO.
pub async fn allows_passwords(
    tx: &mut Tx,
    settings: &OidcSettings,
    organisation: OrganisationId,
) -> Result<bool, StoreError> {
    Ok(settings.passwords || !has_sso_provider(tx, settings, organisation).await?)
}

/// Returns `true` if the account is linked to an SSO identity.
pub async fn is_linked(
    tx: &mut Tx,
    settings: &OidcSettings,
    user: &User,
) -> Result<bool, StoreError> {
    Ok(identities::find_by_user(tx, &settings.issuer, (user.organisation, user.id))
        .await?
        .is_some())
}

/// Returns `true` if the user may set a password through an emailed link.
///
/// SSO users may not, because a password would let them keep access after the provider has removed
/// them.
pub async fn may_reset_password(
    tx: &mut Tx,
    settings: &OidcSettings,
    user: &User,
) -> Result<bool, StoreError> {
    if !has_sso_provider(tx, settings, user.organisation).await? {
        return Ok(true);
    }

    // Owners are never treated as legacy SSO users. An owner's account isn't linked to SSO by email
    // address alone, so they need a password to link it.
    let account = accounts::get(tx, (user.organisation, user.id)).await?;
    let may_be_sso_user = user.role != Role::Owner
        && account.is_some_and(|account| account.may_be_legacy_sso_account());
    Ok(settings.passwords && !may_be_sso_user && !is_linked(tx, settings, user).await?)
}

//! Which ways to sign in an account has.

use super::oidc;
use hyperverge_control_base::settings::OidcSettings;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::users::User;
use hyperverge_control_store::{StoreError, Tx, accounts, identities};

/// Whether the provider serves this organisation.
pub async fn has_provider(
    tx: &mut Tx,
    settings: &OidcSettings,
    organisation: OrganisationId,
) -> Result<bool, StoreError> {
    Ok(!settings.issuer.is_empty() && oidc::organisation(tx, settings).await? == Some(organisation))
}

/// Whether the people of this organisation may use passwords. Other organisations than the
/// provider's have no other way.
pub async fn allows_passwords(
    tx: &mut Tx,
    settings: &OidcSettings,
    organisation: OrganisationId,
) -> Result<bool, StoreError> {
    Ok(settings.passwords || !has_provider(tx, settings, organisation).await?)
}

/// Whether the account is linked to the provider.
pub async fn is_linked(
    tx: &mut Tx,
    settings: &OidcSettings,
    user: &User,
) -> Result<bool, StoreError> {
    Ok(identities::of_user(tx, &settings.issuer, (user.organisation, user.id)).await?.is_some())
}

/// Whether a link in a mail may set a password. With one, a person of the provider could go on
/// after the provider has removed them.
pub async fn may_reset_password(
    tx: &mut Tx,
    settings: &OidcSettings,
    user: &User,
) -> Result<bool, StoreError> {
    if !has_provider(tx, settings, user.organisation).await? {
        return Ok(true);
    }
    // No address links an owner without proof, so an older owner needs a password to link.
    let account = accounts::get(tx, (user.organisation, user.id)).await?;
    let may_be_theirs =
        user.role != Role::Owner && account.is_some_and(|one| one.may_be_of_provider());
    Ok(settings.passwords && !may_be_theirs && !is_linked(tx, settings, user).await?)
}

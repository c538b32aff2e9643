//! Finds, links or creates the account for a user who has authenticated with the provider.

use super::linking::link_identity;
use super::standing::{apply_decision, set_refresh_token};
use super::statement::IdentityAssertion;
use crate::limits::MAX_USERS;
use crate::notify::AccountEmail;
use crate::shared::Shared;
use hyperverge_control_base::settings::OidcSettings;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::{
    AccessDecision, DenialReason, EmailVerification, LocalAccount, Membership, RoleSource, email,
};
use hyperverge_control_store::accounts::{self, Account};
use hyperverge_control_store::audit::{self, Author, Diff, Field};
use hyperverge_control_store::identities::{self, Identity};
use hyperverge_control_store::links::{self, INVITATION};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{StoreError, Tx, access};

/// A user who has authenticated with the provider, and the context of their request.
#[expect(missing_debug_implementations, reason = "it holds a refresh token")]
pub struct SsoSignIn<'a> {
    pub shared: &'a Shared,
    pub settings: &'a OidcSettings,
    /// The organisation that SSO is configured for.
    pub organisation: OrganisationId,
    pub assertion: &'a IdentityAssertion,
    pub network: Network,
    /// The signed-in user, if they requested to link their account.
    pub linking_user: Option<User>,
}

type SignInResult = Result<Result<User, DenialReason>, StoreError>;

/// Decides whether to admit the user, and updates their account accordingly.
///
/// The caller must lock the organisation first, and must commit even after a rejection, which may
/// revoke the user's access. Send `emails` after the commit.
pub async fn sign_in(
    tx: &mut Tx,
    request: &SsoSignIn<'_>,
    emails: &mut Vec<AccountEmail>,
) -> SignInResult {
    let IdentityAssertion { subject, claims, .. } = request.assertion;
    let issuer = &request.settings.issuer;
    let policy = request.settings.policy();

    if let Some(identity) = identities::find_by_subject(tx, issuer, subject).await? {
        if request.linking_user.as_ref().is_some_and(|user| user.id != identity.user_id) {
            return Ok(Err(DenialReason::LinkedToAnother));
        }
        let account = accounts::get(tx, (request.organisation, identity.user_id)).await?;
        let Some(account) = account else { return Ok(Err(DenialReason::OtherOrganisation)) };
        let current_membership =
            Membership { role: account.user.role, source: identity.role_source };
        sync_email(tx, request, &account).await?;
        return complete_sign_in(
            tx,
            request,
            &account.user,
            identity,
            policy.evaluate(claims, Some(current_membership)),
        )
        .await;
    }

    if let Some(user) = &request.linking_user {
        let current_membership = Membership { role: user.role, source: RoleSource::Admin };
        return match policy.evaluate(claims, Some(current_membership)) {
            AccessDecision::Revoke(reason) => Ok(Err(reason)),
            decision => link_and_sign_in(tx, request, user, decision, emails).await,
        };
    }

    let Some(address) = request.email() else { return Ok(Err(DenialReason::MissingEmail)) };
    let Some(account) = accounts::find_by_email(tx, &address).await? else {
        return create_account(tx, request, address).await;
    };
    let user = &account.user;
    let is_linked =
        identities::find_by_user(tx, issuer, (user.organisation, user.id)).await?.is_some();
    if is_linked || account.is_suspended {
        return Ok(Err(DenialReason::NotLinked));
    }

    let local_account = LocalAccount {
        role: user.role,
        has_second_factor: account.has_second_factor,
        had_password: account.had_password,
        link_until: account.link_until,
    };
    let decision = policy.link_by_email(claims, local_account, tx.now().await?);
    link_and_sign_in(tx, request, user, decision, emails).await
}

async fn create_account(tx: &mut Tx, request: &SsoSignIn<'_>, email: String) -> SignInResult {
    let organisation = request.organisation;
    let now = tx.now().await?;
    let invitations = links::list_invitations(tx, organisation, now).await?;
    let invitation =
        invitations.iter().find(|link| link.email == email && request.is_email_verified());
    let invited_membership =
        invitation.map(|link| Membership { role: link.role, source: RoleSource::Admin });
    let membership =
        match request.settings.policy().evaluate(&request.assertion.claims, invited_membership) {
            AccessDecision::Allow(membership) => membership,
            AccessDecision::Revoke(reason) | AccessDecision::Deny(reason) => {
                return Ok(Err(reason));
            }
        };
    if accounts::count(tx, organisation).await? >= MAX_USERS {
        return Ok(Err(DenialReason::TooManyUsers));
    }

    let id = hyperverge_control_base::clock::new_id();
    let role = membership.role;
    let user = User { organisation, id, email, role, generation: 1, created_at: now };
    users::insert(tx, &user, users::NO_PASSWORD).await?;
    links::delete(tx, organisation, INVITATION, &user.email).await?;
    let author = Author::from_user(&user, request.network);
    audit::record_user_action(tx, &author, "joined", &user, Diff::added(&Field::Role(role)))
        .await?;
    if let Some(link) = invitation {
        access::change_teams(tx, &author, &user, |teams| teams.assigned.clone_from(&link.teams))
            .await?;
    }
    complete_sign_in(
        tx,
        request,
        &user,
        request.new_identity(&user),
        AccessDecision::Allow(membership),
    )
    .await
}

async fn link_and_sign_in(
    tx: &mut Tx,
    request: &SsoSignIn<'_>,
    user: &User,
    decision: AccessDecision,
    emails: &mut Vec<AccountEmail>,
) -> SignInResult {
    if user.organisation != request.organisation {
        return Ok(Err(DenialReason::OtherOrganisation));
    }

    let mut identity = request.new_identity(user);
    match decision {
        AccessDecision::Deny(reason) => return Ok(Err(reason)),
        // Attribute the role to a group, so that the next sign-in doesn't preserve it as an
        // admin-assigned role.
        AccessDecision::Revoke(_) => identity.role_source = RoleSource::Group,
        AccessDecision::Allow(_) => {}
    }
    emails
        .push(link_identity(tx, &Author::from_user(user, request.network), user, &identity).await?);
    complete_sign_in(tx, request, user, identity, decision).await
}

async fn complete_sign_in(
    tx: &mut Tx,
    request: &SsoSignIn<'_>,
    user: &User,
    mut identity: Identity,
    decision: AccessDecision,
) -> SignInResult {
    // Keep the stored refresh token if there is no new one, because Google only issues one after a
    // consent prompt.
    if let Some(token) = &request.assertion.refresh_token {
        set_refresh_token(request.shared, request.settings, &mut identity, token);
    }

    let sso_teams = request.settings.policy().teams(&request.assertion.claims);
    apply_decision(tx, user, identity, decision, sso_teams).await?;
    if let AccessDecision::Revoke(reason) | AccessDecision::Deny(reason) = decision {
        return Ok(Err(reason));
    }
    let user = users::get(tx, user.organisation, user.id).await?;
    Ok(user.ok_or(DenialReason::NotLinked))
}

/// Updates a passwordless account to the provider's email address, if that address is verified and
/// not already in use.
async fn sync_email(
    tx: &mut Tx,
    request: &SsoSignIn<'_>,
    account: &Account,
) -> Result<(), StoreError> {
    let address = request.email().filter(|_| request.is_email_verified() && !account.has_password);
    let Some(address) = address else { return Ok(()) };
    if users::find_by_email(tx, &address).await?.is_some() {
        return Ok(());
    }

    accounts::change_email(tx, &account.user, &address).await?;
    let author = Author::sso_provider(request.organisation);
    let changes = Diff::added(&Field::Email(&address));
    audit::record_user_action(tx, &author, "changed", &account.user, changes).await
}

impl SsoSignIn<'_> {
    /// Returns `true` if the provider has just issued a refresh token, or a usable one is stored.
    pub async fn has_refresh_token(&self, tx: &mut Tx) -> Result<bool, StoreError> {
        let identity =
            identities::find_by_subject(tx, &self.settings.issuer, &self.assertion.subject).await?;
        let is_stored = identity.is_some_and(|identity| {
            identity.sealed_refresh.is_some()
                && identity.client_id.as_ref() == Some(&self.settings.client_id)
        });
        Ok(is_stored || self.assertion.refresh_token.is_some())
    }

    /// Returns the user's normalised email address, if it is valid.
    pub fn email(&self) -> Option<String> {
        email::normalise(&self.assertion.claims.email.as_ref()?.address).ok()
    }

    fn is_email_verified(&self) -> bool {
        self.assertion
            .claims
            .email
            .as_ref()
            .is_some_and(|address| address.verification == EmailVerification::Verified)
    }

    fn new_identity(&self, user: &User) -> Identity {
        Identity::new((user.organisation, user.id), &self.settings.issuer, &self.assertion.subject)
    }
}

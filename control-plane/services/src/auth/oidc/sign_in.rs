//! Finds, links or creates the account for a user who has authenticated with the provider.

use super::linking::link;
use super::standing::{apply, keep_refresh_token};
use super::statement::Statement;
use crate::limits::PEOPLE;
use crate::notify::AccountMail;
use crate::shared::Shared;
use hyperverge_control_base::settings::OidcSettings;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::{
    AccessDecision, LocalAccount, Membership, EmailVerification, DenialReason, RoleSource, email,
};
use hyperverge_control_store::accounts::{self, Account};
use hyperverge_control_store::audit::{self, Author, Diff, Field};
use hyperverge_control_store::identities::{self, Identity};
use hyperverge_control_store::links::{self, INVITATION};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{StoreError, Tx};

/// A user who has authenticated with the provider, and the context of their request.
#[expect(missing_debug_implementations, reason = "it holds a refresh token")]
pub struct Arrival<'a> {
    pub shared: &'a Shared,
    pub settings: &'a OidcSettings,
    /// The organisation that SSO is configured for.
    pub organisation: OrganisationId,
    pub statement: &'a Statement,
    pub network: Network,
    /// The signed-in user, if they requested to link their account.
    pub linking: Option<User>,
}

type Outcome = Result<Result<User, DenialReason>, StoreError>;

/// Decides whether to admit the user, and updates their account accordingly.
///
/// The caller must lock the organisation first, and must commit even after a rejection, which may
/// revoke the user's access. Send `emails` after the commit.
pub async fn sign_in(tx: &mut Tx, arrival: &Arrival<'_>, mails: &mut Vec<AccountMail>) -> Outcome {
    let Statement { subject, claims, .. } = arrival.statement;
    let (issuer, policy) = (&arrival.settings.issuer, arrival.settings.policy());

    if let Some(identity) = identities::find_by_subject(tx, issuer, subject).await? {
        if arrival.linking.as_ref().is_some_and(|user| user.id != identity.user_id) {
            return Ok(Err(DenialReason::LinkedToAnother));
        }
        let account = accounts::get(tx, (arrival.organisation, identity.user_id)).await?;
        let Some(account) = account else { return Ok(Err(DenialReason::OtherOrganisation)) };
        let present = Membership { role: account.user.role, source: identity.role_source };
        follow_address(tx, arrival, &account).await?;
        return settle(tx, arrival, &account.user, identity, policy.evaluate(claims, Some(present)))
            .await;
    }

    if let Some(user) = &arrival.linking {
        let present = Membership { role: user.role, source: RoleSource::Admin };
        return match policy.evaluate(claims, Some(present)) {
            AccessDecision::Revoke(why) => Ok(Err(why)),
            decision => link_and_settle(tx, arrival, user, decision, mails).await,
        };
    }

    let Some(address) = arrival.address() else { return Ok(Err(DenialReason::MissingEmail)) };
    let Some(account) = accounts::find_by_email(tx, &address).await? else {
        return create(tx, arrival, address).await;
    };
    let user = &account.user;
    let is_linked = identities::find_by_user(tx, issuer, (user.organisation, user.id)).await?.is_some();
    if is_linked || account.is_suspended {
        return Ok(Err(DenialReason::NotLinked));
    }

    let local = LocalAccount {
        role: user.role,
        has_second_factor: account.has_second_factor,
        had_password: account.had_password,
        link_until: account.link_until,
    };
    let decision = policy.link_by_email(claims, local, tx.now().await?);
    link_and_settle(tx, arrival, user, decision, mails).await
}

async fn create(tx: &mut Tx, arrival: &Arrival<'_>, email: String) -> Outcome {
    let (organisation, now) = (arrival.organisation, tx.now().await?);
    let invitations = links::list_invitations(tx, organisation, now).await?;
    let invitation = invitations.iter().find(|link| link.email == email && arrival.is_verified());
    let invited = invitation.map(|link| Membership { role: link.role, source: RoleSource::Admin });
    let membership = match arrival.settings.policy().evaluate(&arrival.statement.claims, invited) {
        AccessDecision::Allow(membership) => membership,
        AccessDecision::Revoke(why) | AccessDecision::Deny(why) => return Ok(Err(why)),
    };
    if accounts::count(tx, organisation).await? >= PEOPLE {
        return Ok(Err(DenialReason::TooManyUsers));
    }

    let (id, role) = (hyperverge_control_base::clock::new_id(), membership.role);
    let user = User { organisation, id, email, role, generation: 1, created_at: now };
    users::insert(tx, &user, users::NO_PASSWORD).await?;
    links::delete(tx, organisation, INVITATION, &user.email).await?;
    let author = Author::from_user(&user, arrival.network);
    audit::record_user_action(tx, &author, "joined", &user, Diff::added(&Field::Role(role))).await?;
    settle(tx, arrival, &user, arrival.new_identity(&user), AccessDecision::Allow(membership)).await
}

async fn link_and_settle(
    tx: &mut Tx,
    arrival: &Arrival<'_>,
    user: &User,
    decision: AccessDecision,
    mails: &mut Vec<AccountMail>,
) -> Outcome {
    if user.organisation != arrival.organisation {
        return Ok(Err(DenialReason::OtherOrganisation));
    }

    let mut identity = arrival.new_identity(user);
    match decision {
        AccessDecision::Deny(why) => return Ok(Err(why)),
        // Attribute the role to a group, so that the next sign-in doesn't preserve it as an
        // admin-assigned role.
        AccessDecision::Revoke(_) => identity.role_source = RoleSource::Group,
        AccessDecision::Allow(_) => {}
    }
    mails.push(link(tx, &Author::from_user(user, arrival.network), user, &identity).await?);
    settle(tx, arrival, user, identity, decision).await
}

async fn settle(
    tx: &mut Tx,
    arrival: &Arrival<'_>,
    user: &User,
    mut identity: Identity,
    decision: AccessDecision,
) -> Outcome {
    // Keep the stored refresh token if there is no new one, because Google only issues one after a
    // consent prompt.
    if let Some(token) = &arrival.statement.refresh_token {
        keep_refresh_token(arrival.shared, arrival.settings, &mut identity, token);
    }

    apply(tx, user, identity, decision).await?;
    if let AccessDecision::Revoke(why) | AccessDecision::Deny(why) = decision {
        return Ok(Err(why));
    }
    let user = users::get(tx, user.organisation, user.id).await?;
    Ok(user.ok_or(DenialReason::NotLinked))
}

/// Updates a passwordless account to the provider's email address, if that address is verified and
/// not already in use.
async fn follow_address(
    tx: &mut Tx,
    arrival: &Arrival<'_>,
    account: &Account,
) -> Result<(), StoreError> {
    let address = arrival.address().filter(|_| arrival.is_verified() && !account.has_password);
    let Some(address) = address else { return Ok(()) };
    if users::find_by_email(tx, &address).await?.is_some() {
        return Ok(());
    }

    accounts::change_email(tx, &account.user, &address).await?;
    let author = Author::sso_provider(arrival.organisation);
    let changes = Diff::added(&Field::Email(&address));
    audit::record_user_action(tx, &author, "changed", &account.user, changes).await
}

impl Arrival<'_> {
    /// Returns the user's normalised email address, if it is valid.
    pub fn address(&self) -> Option<String> {
        email::normalise(&self.statement.claims.email.as_ref()?.address).ok()
    }

    fn is_verified(&self) -> bool {
        self.statement.claims.email.as_ref().is_some_and(|one| one.verification == EmailVerification::Verified)
    }

    fn new_identity(&self, user: &User) -> Identity {
        Identity::new((user.organisation, user.id), &self.settings.issuer, &self.statement.subject)
    }
}

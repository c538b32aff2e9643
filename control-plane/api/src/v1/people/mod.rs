//! Endpoints for managing an organisation's users and their roles.

mod access;
mod change;
mod invite;
mod list;
mod provider;
mod remove;
mod second_factor;

pub(super) use provider::require_provider;

use crate::precondition::content_revision;
use crate::resource::Kind;
use crate::{Api, Problem};
use hyperverge_control_core::ids::UserId;
use hyperverge_control_core::people::{Caller, Role, delegation};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Tx, api_tokens, names, organisations, teams};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) const KIND: Kind = Kind {
    names: Some(&names::USERS),
    read_only_fields: &[
        "second_factor",
        "seen_at",
        "standing",
        "subject",
        "confirmed_at",
        "sso_teams",
        "email",
    ],
    audit_kind: "person",
    ..Kind::new("/people", "user", "people")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list, invite::invite))
        .routes(routes!(list::get, change::change, remove::remove))
        .routes(routes!(invite::withdraw))
        .routes(routes!(access::access))
        .routes(routes!(second_factor::reset))
        .routes(routes!(provider::link, provider::unlink))
}

/// An admin whose role has been verified while holding the organisation lock.
pub(super) struct VerifiedAdmin {
    /// The calling user, or the token's owner if the request uses an API token.
    pub(super) user_id: UserId,
    role: Role,
    /// When the API token that makes the request expires.
    expires_at: Option<Timestamp>,
}

impl VerifiedAdmin {
    /// Locks the organisation and reloads the caller's role, so that an in-flight request can't
    /// grant access after the caller has been demoted.
    pub(super) async fn lock(tx: &mut Tx, caller: &Caller) -> Result<Self, Problem> {
        let organisation = caller.organisation;
        organisations::lock(tx, organisation).await?;
        let user_id = caller.actor.as_user();
        let token = api_tokens::get(tx, organisation, caller.actor.as_token()).await?;
        let expires_at = token.as_ref().and_then(|token| token.expires_at);
        let (user_id, role) = match token {
            Some(token) => (token.person_id, token.effective_role()),
            None => (user_id, users::active_role(tx, organisation, user_id).await?),
        };
        let role = role.filter(|role| *role >= Role::Admin);
        let role = role.ok_or_else(|| {
            Problem::forbidden("this action requires the admin role, which you no longer have")
        })?;
        Ok(Self { user_id, role, expires_at })
    }

    /// Returns when a credential that the caller issues must expire. `None` means never.
    pub(super) fn limit_expiry(&self, requested: Option<Timestamp>) -> Option<Timestamp> {
        delegation::limit_expiry(requested, self.expires_at)
    }

    /// Like [`Self::limit_expiry`], for a credential that always expires.
    pub(super) fn limit_deadline(&self, requested: Timestamp) -> Timestamp {
        self.limit_expiry(Some(requested)).unwrap_or(requested)
    }

    /// Returns an error if `role` is higher than the caller's own role.
    pub(super) fn ensure_can_grant(&self, role: Role) -> Result<(), Problem> {
        if role <= self.role {
            return Ok(());
        }
        let message = format!("cannot be higher than your own role ({})", self.role.as_str());
        Err(Problem::invalid_field("role", message))
    }

    /// Returns an error if a user or token with `role` outranks the caller.
    pub(super) fn ensure_can_manage(&self, role: Role) -> Result<(), Problem> {
        if role <= self.role {
            return Ok(());
        }
        let target_role = role.as_str();
        let caller_role = self.role.as_str();
        Err(Problem::forbidden(format!(
            "you cannot manage this user, because their role ({target_role}) is higher \
         than yours ({caller_role})"
        )))
    }
}

/// Loads a user, checking that the caller is allowed to manage them.
///
/// Locks the organisation, so that concurrent changes can't leave it without an owner.
async fn load_managed_user(
    tx: &mut Tx,
    caller: &Caller,
    id: UserId,
) -> Result<(VerifiedAdmin, User), Problem> {
    let admin = VerifiedAdmin::lock(tx, caller).await?;
    let user = users::get(tx, caller.organisation, id).await?;
    let user = user.ok_or_else(|| Problem::not_found("user"))?;
    admin.ensure_can_manage(user.role)?;
    Ok((admin, user))
}

/// Like [`load_managed_user`], but rejects the caller's own account, because users must enter their
/// password to change their own sign-in methods.
async fn load_other_managed_user(
    tx: &mut Tx,
    caller: &Caller,
    id: UserId,
) -> Result<User, Problem> {
    let (admin, user) = load_managed_user(tx, caller, id).await?;
    if admin.user_id == id {
        Err(Problem::forbidden(
            "you cannot do this to your own account; use Settings, or ask another admin",
        ))
    } else {
        Ok(user)
    }
}

/// Returns the revision in a user's `ETag`, which covers the fields that an admin can change.
/// The ID distinguishes the user from a removed user with the same email address.
async fn load_revision(tx: &mut Tx, user: &User) -> Result<i64, Problem> {
    let teams = teams::for_user(tx, user.organisation, user.id).await?.assigned;
    Ok(content_revision(&format!("{}{}{}", user.id, user.role.as_str(), teams.join(","))))
}

async fn ensure_not_last_owner(tx: &mut Tx, user: &User) -> Result<(), Problem> {
    if user.role == Role::Owner && users::count_owners(tx, user.organisation).await? == 1 {
        return Err(Problem::conflict(
            "this user is the only owner; make another user an owner first",
        ));
    }
    Ok(())
}

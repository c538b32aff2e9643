//! `GET /people`.

use crate::caller::Admin;
use crate::from_stored::FromStored;
use crate::limits::SSO_CONFIRMATION_TTL;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::UserId;
use hyperverge_control_services::auth::methods;
use hyperverge_control_store::accounts::{self, Account};
use hyperverge_control_store::identities::{self, Identity};
use hyperverge_control_store::links::{self, Link};
use std::collections::BTreeMap;

/// Lists the organisation's users, sorted by email address, and its pending invitations.
#[utoipa::path(get, path = "/people", tag = "people", operation_id = "list_people",
    responses((status = 200, body = types::People)))]
pub(super) async fn list(
    State(api): State<Api>,
    Admin(caller): Admin,
) -> Result<Json<types::People>, Problem> {
    let organisation = caller.organisation;
    let oidc = &api.shared.settings().oidc;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let has_provider = methods::has_sso_provider(&mut tx, oidc, organisation).await?;
    let sso_identities = identities::list(&mut tx, &oidc.issuer, organisation).await?;
    let mut identity_by_user: BTreeMap<UserId, Identity> =
        sso_identities.into_iter().map(|identity| (identity.user_id, identity)).collect();

    let to_member = |account: Account| {
        let identity = identity_by_user.remove(&account.user.id);
        let confirmed_at = identity.as_ref().and_then(|identity| identity.confirmed_at);
        let may_use_sso = !account.has_password || account.may_be_legacy_sso_account();
        let sso_status = match confirmed_at {
            _ if account.is_suspended => types::SsoStatus::Suspended,
            Some(at) if now - at < SSO_CONFIRMATION_TTL => types::SsoStatus::Confirmed,
            _ if identity.is_some() || has_provider && may_use_sso => types::SsoStatus::Unconfirmed,
            _ => types::SsoStatus::Local,
        };
        types::Member {
            id: account.user.id.as_uuid(),
            email: account.user.email,
            role: account.user.role.into(),
            second_factor: account.has_second_factor,
            created_at: ApiTimestamp::from(account.user.created_at),
            seen_at: account.last_seen_at.map(ApiTimestamp::from),
            standing: sso_status.into(),
            subject: identity.map(|identity| identity.subject),
            confirmed_at: confirmed_at.map(ApiTimestamp::from),
        }
    };

    let items = accounts::list(&mut tx, organisation).await?.into_iter().map(to_member).collect();
    let invitations = links::list_invitations(&mut tx, organisation, now).await?;
    Ok(Json(types::People {
        items,
        invited: invitations.into_iter().map(types::OpenInvitation::from_stored).collect(),
    }))
}

impl FromStored<Link> for types::OpenInvitation {
    fn from_stored(link: Link) -> Self {
        Self {
            email: link.email,
            role: link.role.into(),
            expires_at: ApiTimestamp::from(link.expires_at),
        }
    }
}

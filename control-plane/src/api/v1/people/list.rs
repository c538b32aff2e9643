//! `GET /people`.

use crate::api::caller::Admin;
use crate::api::{Api, Problem, Timestamp};
use crate::auth::methods;
use crate::limits::CONFIRMED_FOR_MS;
use crate::store::accounts::{self, Account};
use crate::store::identities::{self, Identity};
use crate::store::links::{self, Link};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::people::Role;
use serde::Serialize;
use std::collections::BTreeMap;
use uuid::Uuid;

/// The people of the organisation, and open invitations.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct People {
    items: Vec<Member>,
    invited: Vec<Invited>,
}

/// A person with an account.
#[derive(Serialize, utoipa::ToSchema)]
struct Member {
    id: Uuid,
    email: String,
    #[schema(value_type = String, example = "editor")]
    role: Role,
    /// Whether the person needs a code of an authenticator to sign in.
    second_factor: bool,
    created_at: Timestamp,
    /// When the person last used a session, to a quarter of an hour. Null if they never signed in.
    seen_at: Option<Timestamp>,
    standing: Standing,
    /// The person's `sub` at the sign-in provider. Null if the account is not linked.
    subject: Option<String>,
    /// When the sign-in provider last admitted the person.
    confirmed_at: Option<Timestamp>,
}

/// What the sign-in provider says of a person. `local`: nothing, they use a password. `confirmed`:
/// it admitted them within two days. `unconfirmed`: it did not, so they may have left, and their
/// access goes on. `suspended`: it refused them, and they have no access.
#[derive(Serialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = PersonStanding)]
enum Standing {
    Local,
    Confirmed,
    Unconfirmed,
    Suspended,
}

/// A person who has not accepted the invitation yet.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct Invited {
    email: String,
    #[schema(value_type = String, example = "editor")]
    role: Role,
    expires_at: Timestamp,
}

/// Lists the people of the organisation, sorted by e-mail address, and open invitations.
#[utoipa::path(get, path = "/people", tag = "people", operation_id = "list_people",
    responses((status = 200, body = People)))]
pub(super) async fn list(
    State(api): State<Api>,
    Admin(caller): Admin,
) -> Result<Json<People>, Problem> {
    let (organisation, oidc) = (caller.organisation, &api.shared.settings().oidc);
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let has_provider = methods::has_provider(&mut tx, oidc, organisation).await?;
    let linked = identities::all(&mut tx, &oidc.issuer, organisation).await?;
    let mut linked: BTreeMap<Uuid, Identity> =
        linked.into_iter().map(|one| (one.user_id, one)).collect();
    let member = |account: Account| {
        let identity = linked.remove(&account.user.id);
        let confirmed_at = identity.as_ref().and_then(|identity| identity.confirmed_at);
        let may_be_theirs = !account.has_password || account.may_be_of_provider();
        let standing = match confirmed_at {
            _ if account.is_suspended => Standing::Suspended,
            Some(at) if now - at < CONFIRMED_FOR_MS => Standing::Confirmed,
            _ if identity.is_some() || has_provider && may_be_theirs => Standing::Unconfirmed,
            _ => Standing::Local,
        };
        Member {
            id: account.user.id,
            email: account.user.email,
            role: account.user.role,
            second_factor: account.has_second_factor,
            created_at: Timestamp(account.user.created_at),
            seen_at: account.seen_at.map(Timestamp),
            standing,
            subject: identity.map(|identity| identity.subject),
            confirmed_at: confirmed_at.map(Timestamp),
        }
    };
    let items = accounts::all(&mut tx, organisation).await?.into_iter().map(member).collect();
    let invited = links::invitations(&mut tx, organisation, now).await?;
    Ok(Json(People { items, invited: invited.into_iter().map(Invited::from).collect() }))
}

impl From<Link> for Invited {
    fn from(link: Link) -> Self {
        Self { email: link.email, role: link.role, expires_at: Timestamp(link.expires_at) }
    }
}

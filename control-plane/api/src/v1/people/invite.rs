//! `POST /people` and `DELETE /people/invitations/{email}`.

use super::VerifiedAdmin;
use crate::caller::Admin;
use crate::input::JsonBody;
use crate::limits::{INVITATION_TTL, MAX_USERS};
use crate::teams::parse_membership;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::people::email;
use hyperverge_control_core::time_text::format_utc;
use hyperverge_control_services::auth::{methods, opaque};
use hyperverge_control_services::notify::{AccountEmail, send_account_email};
use hyperverge_control_store::audit::{self, AuditEvent, Diff, Field};
use hyperverge_control_store::links::{self, INVITATION, Link};
use hyperverge_control_store::{Tx, accounts, organisations, users};

/// Invites a user by email and returns the invitation link, which is valid for one week, or until
/// the API token that created it ends. Inviting the same address again invalidates the previous link.
#[utoipa::path(post, path = "/people", tag = "people", operation_id = "invite_person",
    request_body = types::NewPerson, responses((status = 201, body = types::Invitation)))]
pub(super) async fn invite(
    State(api): State<Api>,
    Admin(caller): Admin,
    body: JsonBody,
) -> Result<(StatusCode, Json<types::Invitation>), Problem> {
    let types::NewPerson { email, role, teams } = body.parse()?;
    let email = email::normalise(&email).map_err(|problem| Problem::invalid(vec![problem]))?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let grantor = VerifiedAdmin::lock(&mut tx, &caller).await?;
    grantor.ensure_can_grant(role)?;
    let now = tx.now().await?;

    if users::find_by_email(&mut tx, &email).await?.is_some() {
        return Err(Problem::field_conflict("email", "already has an account"));
    }
    let pending_count = links::list_invitations(&mut tx, organisation, now).await?.len();
    if accounts::count(&mut tx, organisation).await? + pending_count >= MAX_USERS {
        return Err(Problem::conflict(format!(
            "the organisation has reached its limit of {MAX_USERS} users; remove a \
             user or revoke an invitation first"
        )));
    }

    let (token, hash) = opaque::LINK.generate(&mut hyperverge_control_base::clock::rng());
    let link = Link {
        organisation_id: organisation,
        email: email.clone(),
        role,
        teams: parse_membership(&teams)?,
        created_by: caller.actor,
        created_at: now,
        expires_at: grantor.limit_deadline(now + INVITATION_TTL),
    };
    links::replace(&mut tx, INVITATION, &link, hash).await?;
    audit_invitation(&mut tx, &caller, &link).await?;

    let team = organisations::display_name(&mut tx, organisation)
        .await?
        .unwrap_or_else(|| "their team".to_owned());
    let inviter =
        links::creator_email(&mut tx, &link).await?.unwrap_or_else(|| "An admin".to_owned());
    let settings = api.shared.settings();
    let next_step = if methods::allows_passwords(&mut tx, &settings.oidc, organisation).await? {
        "choose a password"
    } else {
        "sign in with SSO"
    };
    tx.commit().await?;

    let path = format!("/ui/join#{token}");
    let intro = format!(
        "{inviter} has invited you to join {team} on HyperVerge, an uptime monitoring \
         service. To accept, open the link below and {next_step}. This invitation \
         expires on {}.",
        format_utc(link.expires_at)
    );
    let subject = "You are invited to HyperVerge";
    let message =
        AccountEmail { organisation, to: email.clone(), subject, body: intro, path: path.clone() };
    let shared = &api.shared;
    let send = send_account_email(&shared.store, &shared.keys, &settings, shared.roots(), message);
    let mail_error = send.await.err().map(|error| error.to_string());

    let base_url = settings.server.public_url.trim_end_matches('/');
    let invitation = types::Invitation {
        email,
        role: role.into(),
        teams: link.teams,
        invitation: format!("{base_url}{path}"),
        mailed: mail_error.is_none(),
        mail_error,
        expires_at: ApiTimestamp::from(link.expires_at),
    };
    Ok((StatusCode::CREATED, Json(invitation)))
}

async fn audit_invitation(tx: &mut Tx, caller: &Caller, link: &Link) -> Result<(), Problem> {
    let role = Field::Role(link.role);
    let changes = if link.teams.is_empty() {
        Diff::added(&role)
    } else {
        Diff::added(&[role, Field::Teams(&link.teams)])
    };
    let entry = AuditEvent {
        action: "invited",
        kind: "person",
        id: String::new(),
        name: &link.email,
        changes,
    };
    Ok(audit::record(tx, caller, entry).await?)
}

/// Revokes a pending invitation.
#[utoipa::path(delete, path = "/people/invitations/{email}", tag = "people", operation_id = "withdraw_invitation",
    params(("email" = String, Path, description = "The invited email address")), responses((status = 204)))]
pub(super) async fn withdraw(
    State(api): State<Api>,
    Admin(caller): Admin,
    Path(email): Path<String>,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let email = email.trim().to_lowercase();
    if !links::delete(&mut tx, caller.organisation, INVITATION, &email).await? {
        return Err(Problem::not_found("invitation"));
    }
    audit::record_action(&mut tx, &caller, "withdrew the invitation of", ("person", "", &email))
        .await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}

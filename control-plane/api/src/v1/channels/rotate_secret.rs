//! `POST /channels/{id}/rotate-secret`.

use super::KIND;
use crate::caller::TeamEditor;
use crate::idempotency::PostRequest;
use crate::input::{Id, Params};
use crate::{Api, Problem, limits, teams};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::notify::rotate_signing_keys;
use hyperverge_control_store::{audit, channels};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::problem::FieldProblem;
use serde::Deserialize;

/// Options for rotating a signing secret.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct RotateSecretQuery {
    /// How long to keep signing with the old secret as well, giving you time to update your
    /// receiver. At most 30 days.
    #[param(value_type = Option<String>, example = "24h")]
    keep_old: Option<Span>,
}

/// Rotates a webhook's signing secret. Unless `keep_old` is set, the old secret is revoked
/// immediately. Notifications that the receiver rejects before it has the new secret are retried.
#[utoipa::path(post, path = "/channels/{id}/rotate-secret", tag = "notification", operation_id = "rotate_channel_secret",
    params(("id" = Uuid, Path, description = "The channel ID"), RotateSecretQuery),
    responses((status = 200, body = types::NewSecret)))]
pub(super) async fn rotate_secret(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<ChannelId>,
    Params(query): Params<RotateSecretQuery>,
    request: PostRequest,
) -> Result<Response, Problem> {
    let grace_period = query.keep_old.map(|span| TimeDelta::from_std(span.0));
    if let Some(keep_old) = query.keep_old
        && grace_period > Some(limits::MAX_SECRET_OVERLAP)
    {
        let problem =
            FieldProblem::new("keep_old", format!("must be at most 30 days, not {keep_old}"));
        return Err(Problem::invalid(vec![problem]));
    }

    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let mut channel =
        channels::lock(&mut tx, organisation, id).await?.ok_or_else(|| KIND.not_found())?;
    teams::authorise(&mut tx, caller, &channel).await?;
    super::fallback::require_admin(caller, &channel)?;
    if !channel.kind().info().is_signed {
        return Err(Problem::conflict("only webhook channels have a signing secret"));
    }

    let now = tx.now().await?;
    let old_secret_expiry = grace_period
        .filter(|period| *period > TimeDelta::ZERO)
        .map(|period| now.saturating_add(period));
    let secret = rotate_signing_keys(
        &api.shared.keys,
        &mut channel,
        old_secret_expiry,
        &mut hyperverge_control_base::clock::rng(),
    )
    .map_err(Problem::internal)?;

    let previous_revision = channel.revision;
    channel.revision += 1;
    channel.updated_at = Some(now);
    channels::update(&mut tx, &channel, previous_revision).await?;
    channels::require_new_test(&mut tx, &channel).await?;
    audit::record_action(&mut tx, &caller, "made a new secret for", ("channel", id, &channel.name))
        .await?;
    request.commit(&api, tx, StatusCode::OK, &types::NewSecret { secret: secret.reveal() }).await
}

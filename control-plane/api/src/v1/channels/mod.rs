//! Endpoints for managing notification channels.

mod applied;
mod coverage;
mod create;
mod delete;
mod get;
mod list;
mod patch;
mod preview;
mod references;
mod rotate_secret;
mod secrets;
mod test;

pub(super) use applied::Channels;

use crate::from_stored::FromStored;
use crate::precondition::{etag, etag_with_source, etag_with_state};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use http::HeaderValue;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::notification::escalation::validate_reminder_interval;
use hyperverge_control_core::notification::validate_time_zone;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::{StoreError, Tx, sources};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list, create::create))
        .routes(routes!(get::get, patch::patch, delete::delete))
        .routes(routes!(test::test))
        .routes(routes!(preview::preview))
        .routes(routes!(coverage::coverage))
        .routes(routes!(rotate_secret::rotate_secret))
}

impl FromStored<Channel> for types::Channel {
    fn from_stored(channel: Channel) -> Self {
        Self {
            id: channel.id.as_uuid(),
            source: None,
            name: channel.name,
            kind: channel.config.kind().into(),
            config: channel.config.into(),
            templates: channel.templates.into(),
            remind_every: channel.remind_every,
            time_zone: channel.time_zone,
            public_key: channel.signing.public_key,
            old_secret_until: channel.signing.previous_until.map(ApiTimestamp::from),
            default: channel.is_default,
            enabled: channel.disabled_reason.is_none(),
            disabled_reason: channel.disabled_reason,
            failing_since: channel.failing_since.map(ApiTimestamp::from),
            revision: channel.revision,
            created_at: ApiTimestamp::from(channel.created_at),
        }
    }
}

/// Returns the channel's ETag, which is based on its revision.
///
/// A failing channel's ETag also includes `failing_since`, because that field changes without a new
/// revision.
fn channel_etag(channel: &types::Channel) -> HeaderValue {
    let tag = match channel.failing_since {
        None => etag(channel.revision),
        Some(since) => etag_with_state(channel.revision, &format!("failing-{}", since.0)),
    };
    etag_with_source(tag, channel.source.as_ref())
}

/// Converts stored channels to API responses, including the source that manages each channel.
async fn build_responses(
    tx: &mut Tx,
    organisation: OrganisationId,
    rows: Vec<Channel>,
) -> Result<Vec<types::Channel>, StoreError> {
    let ids = rows.iter().map(|row| row.id).collect();
    let mut owners = sources::load_source_names(tx, organisation, "Channel", ids).await?;
    let to_response = |row: Channel| types::Channel {
        source: owners.remove(&row.id),
        ..FromStored::from_stored(row)
    };
    Ok(rows.into_iter().map(to_response).collect())
}

/// Returns a validation error if `name` is not a valid slug.
fn validate_name(name: &str) -> Option<FieldProblem> {
    (!is_slug(name)).then(|| FieldProblem::new("name", NAME_RULE))
}

/// Returns the validation errors for `remind_every` and `time_zone`.
fn validate_time_settings(
    remind_every: Option<Span>,
    time_zone: Option<&str>,
) -> impl Iterator<Item = FieldProblem> + use<> {
    remind_every
        .and_then(validate_reminder_interval)
        .into_iter()
        .chain(time_zone.and_then(validate_time_zone))
}

/// Maps a unique constraint violation to an error on the `name` field.
fn map_name_conflict(error: StoreError) -> Problem {
    match error {
        StoreError::Conflict => Problem::field_conflict("name", "is the name of another channel"),
        other => other.into(),
    }
}

/// Loads a channel and locks it for the rest of the transaction.
async fn lock_channel(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ChannelId,
) -> Result<Channel, Problem> {
    channels::lock(tx, organisation, id).await?.ok_or_else(|| Problem::not_found("channel"))
}

//! Endpoints for managing notification channels.

mod coverage;
mod fallback;
mod preview;
mod references;
mod rotate_secret;
mod secrets;
mod test;
mod write;

pub(super) use references::lock_referenced_channels;
pub(super) use test::test_result;

use crate::page::{ListQuery, Paged};
use crate::resource::{
    Access, Context, Endpoints, Identity, Kind, Listed, Loadable, NoFilter, Resource, Schemas,
    SourceFilter,
};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_services::evaluation::resolve_deleted_channel;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::named_secrets::uses;
use hyperverge_control_store::{deliveries, names, sources};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) const KIND: Kind = Kind {
    schemas: Some(Schemas { response: "Channel", request: "NewChannel", patch: "ChannelChange" }),
    file_kind: "Channel",
    names: Some(&names::CHANNELS),
    post_paths: &["preview"],
    get_paths: &["coverage"],
    read_only_fields: &[
        "source",
        "disabled_reason",
        "failing_since",
        "old_secret_until",
        "public_key",
    ],
    // A channel that was disabled because its receiver is gone stays disabled unless a file
    // enables it.
    kept_by_apply: &["kind", "config", "enabled"],
    audits_new_name: true,
    after_commit: |api| {
        api.shared.wake_signals.delivery.notify_one();
        api.shared.wake_signals.planner.notify_one();
    },
    ..Kind::new("/channels", "channel", "notification")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::Channel>::new()
        .list("list_channels", "Lists channels, oldest first.")
        .create_with::<types::CreatedChannel, NoFilter>(
            "create_channel",
            "Creates a channel. For webhooks, the response includes the signing secret, which \
             cannot be retrieved later.",
        )
        .get("get_channel", "Returns a channel.")
        .put(
            "replace_channel",
            "Replaces a channel. Omitted fields other than `default`, `enabled`, `fallback` and `team` \
             are reset to their defaults. Pass `__redacted__` to keep an existing secret, provided \
             that the host is unchanged.",
        )
        .patch(
            "change_channel",
            "Updates a channel. Its type cannot change. If it is renamed, the monitors, routes \
             and SLOs that reference it are updated.",
        )
        .delete(
            "delete_channel",
            "Deletes a channel, along with its pending and failed notifications. Fails if \
             a monitor, route or SLO references the channel.",
        )
        .into_router()
        .routes(routes!(test::test))
        .routes(routes!(preview::preview))
        .routes(routes!(coverage::coverage))
.routes(routes!(fallback::status::status))
        .routes(routes!(rotate_secret::rotate_secret))
}

impl Resource for types::Channel {
    type Row = Channel;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.id, name: &self.name, revision: self.revision }
    }

    fn has_live_state(&self) -> bool {
        self.source.is_some() || self.failing_since.is_some()
    }

    async fn from_rows(ctx: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        let ids = rows.iter().map(|row| row.id).collect();
        let mut owners =
            sources::load_source_names(ctx.tx, ctx.organisation, KIND.file_kind, ids).await?;
        let to_response = |channel: Channel| Self {
            id: channel.id.as_uuid(),
            source: owners.remove(&channel.id),
            name: channel.name,
            team: channel.team,
            kind: channel.config.kind().into(),
            config: channel.config.into(),
            templates: channel.templates.into(),
            remind_every: channel.remind_every,
            time_zone: channel.time_zone,
            send_resolved: channel.send_resolved,
            include_response: channel.include_response,
            fallback: channel.fallback.map(Into::into),
            public_key: channel.signing.public_key,
            old_secret_until: channel.signing.previous_until.map(ApiTimestamp::from),
            default: channel.is_default,
            enabled: channel.disabled_reason.is_none(),
            disabled_reason: channel.disabled_reason,
            failing_since: channel.failing_since.map(ApiTimestamp::from),
            revision: channel.revision,
            created_at: ApiTimestamp::from(channel.created_at),
            updated_at: channel.updated_at.unwrap_or(channel.created_at).into(),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        fallback::require_admin(ctx.caller, &row)?;
        references::ensure_unreferenced(ctx.tx, &row).await?;
        resolve_deleted_channel(ctx.tx, &row, ctx.now).await?;
        deliveries::discard_for_channel(ctx.tx, ctx.organisation, row.id, ctx.now).await?;
        uses::replace(ctx.tx, ctx.organisation, row.id, &[]).await?;
        Ok(channels::delete(ctx.tx, ctx.organisation, row.id).await?)
    }
}

impl Loadable for types::Channel {
    type Id = ChannelId;

    async fn load(
        ctx: &mut Context<'_>,
        id: Self::Id,
        access: Access<'_>,
    ) -> Result<Option<Self::Row>, Problem> {
        Ok(match access {
            Access::Read => channels::get(ctx.tx, ctx.organisation, id).await?,
            Access::Write { new_name } => {
                references::lock_for_update(ctx.tx, ctx.organisation, id, new_name).await?
            }
        })
    }
}

impl Listed for types::Channel {
    type Filter = SourceFilter;

    async fn load_page(
        ctx: &mut Context<'_>,
        query: &ListQuery<Self::Filter>,
    ) -> Result<Paged<Self::Row>, Problem> {
        let page = &query.page;
        let rows = channels::list(ctx.tx, ctx.organisation, page.cursor_id()?, page.fetch_limit()?)
            .await?;
        Paged::new(rows, page, |channel| channel.id.to_string())
    }
}

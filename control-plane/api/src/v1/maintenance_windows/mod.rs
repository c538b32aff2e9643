//! Endpoints for maintenance windows, which suppress notifications during scheduled maintenance.

mod end_occurrence;
mod replace;

pub(super) use replace::{has_expired, has_same_schedule};

use super::silences::add_team_label;
use super::suppressions::{self, KindSpecificFields, NewSuppression, SuppressionView};
use crate::resource::{
    Context, Endpoints, Identity, Input, Kind, ListFilter, Resource, Saved, Schemas, Stored,
    Writable,
};
use crate::{Api, Problem};
use hyperverge_api_types as types;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::suppressions::find_unfinished_windows;
use hyperverge_control_store::{Value, names, params};
use serde::Deserialize;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(crate) const KIND: Kind = Kind {
    audit_kind: "maintenance-window",
    schemas: Some(Schemas {
        response: "MaintenanceWindow",
        request: "NewMaintenanceWindow",
        patch: "MaintenanceWindowChange",
    }),
    file_kind: "MaintenanceWindow",
    names: Some(&names::MAINTENANCE_WINDOWS),
    read_only_fields: &[
        "matched_monitors",
        "source",
        "created_by",
        "state",
        "unknown_monitors",
        "next_starts_at",
        "next_ends_at",
    ],
    after_commit: |api| api.shared.wake_signals.correlator.notify_one(),
    ..Kind::new("/maintenance-windows", "maintenance window", "notification")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::MaintenanceWindow>::new()
        .list(
            "list_maintenance_windows",
            "Lists maintenance windows, newest first. Expired windows have the same retention \
             period as check results.",
        )
        .create(
            "create_maintenance_window",
            "Creates a maintenance window. The window also applies immediately to notifications \
             that are already pending.",
        )
        .get("get_maintenance_window", "Returns a maintenance window.")
        .put(
            "put_maintenance_window",
            "Replaces a maintenance window. To preserve history, changing the start time, \
             labels or days ends the existing window and returns a new one with another ID.",
        )
        .post_replace("replace_maintenance_window", "Replaces a window in the same way as `PUT`.")
        .patch(
            "change_maintenance_window",
            "Updates the end time or name of a maintenance window that has not yet ended.",
        )
        .delete(
            "end_maintenance_window",
            "Ends a maintenance window immediately, including all future occurrences. The window \
             remains listed as a record of why notifications were suppressed.",
        )
        .into_router()
        .routes(routes!(end_occurrence::end_occurrence))
}

impl SuppressionView for types::MaintenanceWindow {
    type Filter = WindowFilter;

    const RESOURCE_KIND: &'static Kind = &KIND;
    const SUPPRESSION_KIND: SuppressionKind = SuppressionKind::Maintenance;

    fn new(name: String, common_fields: types::Suppression, extras: KindSpecificFields) -> Self {
        let KindSpecificFields { repeats, next_occurrence, .. } = extras;
        let (next_starts_at, next_ends_at) =
            next_occurrence.map(|period| (period.start.into(), period.end.into())).unzip();
        let repeats = repeats.map(Into::into);
        Self { name, shared: common_fields, repeats, next_starts_at, next_ends_at }
    }

    fn common_fields(&self) -> &types::Suppression {
        &self.shared
    }

    fn text(&self) -> &str {
        &self.name
    }
}

impl From<types::NewMaintenanceWindow> for NewSuppression {
    fn from(request: types::NewMaintenanceWindow) -> Self {
        Self {
            text: request.name.trim().to_owned(),
            matchers: request.matchers.normalised(),
            incident_id: None,
            starts_at: request.starts_at,
            ends_at: request.ends_at,
            repeats: request.repeats,
        }
    }
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct WindowFilter {
    /// Set to `true` to list only active windows, or `false` to list only inactive windows. A
    /// recurring window counts as active from the start of its first occurrence to the end of
    /// its last.
    active: Option<bool>,
    /// Only include maintenance windows applied from this configuration source, such as a Git
    /// repository.
    source: Option<String>,
    /// Only include resources that belong to one of these comma-separated teams.
    team: Option<String>,
}

impl ListFilter for WindowFilter {
    fn table_params(&self, now: Timestamp) -> Vec<Value> {
        params![self.active, now]
    }

    fn source(&self) -> Option<&str> {
        self.source.as_deref()
    }

    fn team(&self) -> Option<&str> {
        self.team.as_deref()
    }
}

impl Writable for types::MaintenanceWindow {
    type Request = types::NewMaintenanceWindow;
    type Prepared = ();

    fn kept_by_put(&self, body: &serde_json::Value) -> &'static [&'static str] {
        // Otherwise, a later window would suppress alerts from now on.
        let is_later =
            self.repeats.is_some() || self.shared.state.is(types::SuppressionState::Pending);
        if is_later && body["starts_at"].is_null() { &["starts_at", "repeats"] } else { &[] }
    }

    async fn store(
        ctx: &mut Context<'_>,
        old_row: Option<Self::Row>,
        input: Input<'_, Self>,
    ) -> Result<Stored<Self::Row>, Problem> {
        let mut draft = input.draft.map(NewSuppression::from);
        if ctx.caller.is_team_editor && !input.is_patch {
            add_team_label(ctx, &mut draft.value.matchers).await?;
        }
        match old_row {
            Some(old_row) if !input.is_patch => replace::replace(ctx, old_row, draft).await,
            _ => suppressions::store::<Self>(ctx, old_row, draft).await,
        }
    }

    async fn finish(
        ctx: &mut Context<'_>,
        saved: &mut Saved<Self>,
    ) -> Result<Vec<String>, Problem> {
        let Identity { id, name, .. } = saved.view.identity();
        let namesakes = find_unfinished_windows(ctx.tx, ctx.organisation, name, ctx.now).await?;
        let warning = || {
            format!("another maintenance window has the same name; use the ID {id} in API paths")
        };
        Ok(Vec::from_iter((namesakes.len() > 1).then(warning)))
    }
}

//! Endpoints for silences, which suppress notifications about a known problem.

use super::suppressions::{self, KindSpecificFields, NewSuppression, SuppressionView};
use crate::resource::{
    Context, Endpoints, Input, Kind, ListFilter, Saved, Schemas, Stored, Writable,
};
use crate::{Api, Problem, teams};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_core::people::teams::TEAM_LABEL;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::time_text::format_utc;
use hyperverge_control_store::suppressions::list_active;
use hyperverge_control_store::{Value, incidents, monitors, params};
use serde::Deserialize;
use std::collections::BTreeSet;
use utoipa_axum::router::OpenApiRouter;

pub(super) const KIND: Kind = Kind {
    schemas: Some(Schemas { response: "Silence", request: "NewSilence", patch: "SilenceChange" }),
    read_only_fields: &["matched_monitors", "created_by", "state", "unknown_monitors", "source"],
    after_commit: |api| api.shared.wake_signals.correlator.notify_one(),
    ..Kind::new("/silences", "silence", "notification")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::Silence>::new()
        .list(
            "list_silences",
            "Lists silences, newest first. Expired silences have the same retention period as \
             check results.",
        )
        .create(
            "create_silence",
            "Creates a silence. The silence also applies immediately to notifications that are \
             already pending.",
        )
        .get("get_silence", "Returns a silence.")
        .put(
            "replace_silence",
            "Replaces the end time and comment of a silence that has not yet ended.",
        )
        .patch(
            "change_silence",
            "Updates the end time or comment of a silence that has not yet ended.",
        )
        .delete(
            "end_silence",
            "Ends a silence immediately. The silence remains listed as a record of why \
             notifications were suppressed.",
        )
        .into_router()
}

impl SuppressionView for types::Silence {
    type Filter = SilenceFilter;

    const RESOURCE_KIND: &'static Kind = &KIND;
    const SUPPRESSION_KIND: SuppressionKind = SuppressionKind::Silence;

    fn new(comment: String, common_fields: types::Suppression, extras: KindSpecificFields) -> Self {
        Self {
            comment,
            incident_id: extras.incident_id.map(IncidentId::as_uuid),
            shared: common_fields,
        }
    }

    fn common_fields(&self) -> &types::Suppression {
        &self.shared
    }

    fn text(&self) -> &str {
        &self.comment
    }
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SilenceFilter {
    /// Set to `true` to list only active silences, or `false` to list only inactive silences.
    active: Option<bool>,
    /// Only include resources that belong to one of these comma-separated teams.
    team: Option<String>,
}

impl ListFilter for SilenceFilter {
    fn table_params(&self, now: Timestamp) -> Vec<Value> {
        params![self.active, now]
    }

    fn team(&self) -> Option<&str> {
        self.team.as_deref()
    }
}

impl Writable for types::Silence {
    type Request = types::NewSilence;
    type Prepared = ();

    async fn store(
        ctx: &mut Context<'_>,
        old_row: Option<Self::Row>,
        input: Input<'_, Self>,
    ) -> Result<Stored<Self::Row>, Problem> {
        let mut draft = input.draft.map(|request| NewSuppression {
            text: request.comment,
            matchers: request.matchers.normalised(),
            incident_id: request.incident_id.map(IncidentId::from_uuid),
            starts_at: request.starts_at,
            ends_at: request.ends_at,
            repeats: None,
        });

        let is_scoped = |row: &Self::Row| row.suppression.matchers.labels.contains_key(TEAM_LABEL);
        if ctx.caller.is_team_editor && !input.is_patch && old_row.as_ref().is_none_or(is_scoped) {
            limit_to_own_members(ctx, &mut draft.value).await?;
            add_team_label(ctx, &mut draft.value.matchers).await?;
        }

        // Accept the request that created the silence, although its start was clamped and its
        // matchers were derived from the incident.
        if let Some(row) = &old_row
            && !input.is_patch
        {
            let NewSuppression { starts_at, matchers, incident_id, .. } = &mut draft.value;
            *starts_at = starts_at.map(|start| row.created_at.max(start.into()).into());
            if incident_id.is_some() && *matchers == types::Matchers::default() {
                matchers.monitors.clone_from(&row.suppression.matchers.monitors);
            }
        }
        suppressions::store::<Self>(ctx, old_row, draft).await
    }

    async fn finish(
        ctx: &mut Context<'_>,
        saved: &mut Saved<Self>,
    ) -> Result<Vec<String>, Problem> {
        let active = list_active(ctx.tx, ctx.organisation, ctx.now).await?;
        let id = saved.view.shared.id;
        let Some(silence) = active.iter().find(|silence| silence.id.as_uuid() == id) else {
            return Ok(Vec::new());
        };
        let ends = active.iter().filter(|other| other.covers(silence)).map(|other| other.ends_at);
        let Some(end) = ends.max().filter(|end| *end > silence.ends_at) else {
            return Ok(Vec::new());
        };
        let end = format_utc(end);
        Ok(vec![format!("another silence or maintenance window mutes these alerts until {end}")])
    }
}

/// Replaces a monitor's incident with the caller's monitors in its group, because silencing the
/// incident itself would also mute the other teams that are in the group or join it later.
async fn limit_to_own_members(
    ctx: &mut Context<'_>,
    request: &mut NewSuppression,
) -> Result<(), Problem> {
    let Some(id) = request.incident_id else { return Ok(()) };
    let members = incidents::list_with_group(ctx.tx, ctx.organisation, id).await?;
    let members = teams::select_own_incidents(ctx.tx, ctx.caller, members).await?;
    let ids = Vec::from_iter(members.iter().filter_map(|member| member.monitor_id()));
    if ids.is_empty() {
        return Ok(());
    }

    request.incident_id = None;
    let specs = monitors::latest_specs(ctx.tx, ctx.organisation, ids).await?;
    let mut names = BTreeSet::from_iter(request.matchers.monitors.drain(..));
    names.extend(specs.values().map(|spec| spec.name.clone()));
    request.matchers.monitors = Vec::from_iter(names);
    Ok(())
}

/// Adds the team of the listed monitors, so that a silence or window stops applying to a monitor or
/// name that passes to another team.
pub(super) async fn add_team_label(
    ctx: &mut Context<'_>,
    matchers: &mut types::Matchers,
) -> Result<(), Problem> {
    suppressions::resolve_monitor_ids(ctx, &mut matchers.monitors).await?;
    let names = matchers.monitors.iter().take(MAX_SUPPRESSION_MONITORS).cloned().collect();
    let ids = monitors::ids_by_name(ctx.tx, ctx.organisation, names).await?;
    let specs =
        monitors::latest_specs(ctx.tx, ctx.organisation, ids.into_values().collect()).await?;

    let mut owners = BTreeSet::from_iter(specs.values().map(|spec| spec.labels.get(TEAM_LABEL)));
    if let Some(Some(team)) = owners.pop_first()
        && owners.is_empty()
    {
        matchers.labels.entry(TEAM_LABEL.to_owned()).or_insert_with(|| team.clone());
    }
    Ok(())
}

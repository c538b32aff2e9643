//! `POST /routes/{id}/overrides`, and the warnings about edits that change who is on call.

use super::KIND;
use crate::caller::TeamEditor;
use crate::id::Id;
use crate::idempotency::PostRequest;
use crate::input::JsonBody;
use crate::resource::{self, Access, Context, Input, Saved};
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types::{self as types, Embedded};
use hyperverge_control_core::ids::RouteId;
use hyperverge_control_core::notification::route::Route;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::time_text::format_utc;
use hyperverge_control_store::{channels, routes};
use serde_json::json;

/// Puts a channel on call for a while, in place of the scheduled channel. Overlapping overrides
/// for the same channel are merged, unless they have the same start, in which case `until` sets the
/// new end. To remove an override, update the route's `rotation.overrides`.
#[utoipa::path(post, path = "/routes/{id}/overrides", tag = "notification", operation_id = "add_route_override",
    params(("id" = uuid::Uuid, Path, description = "The route ID")), request_body = types::NewOverride,
    responses((status = 200, body = types::Route), (status = 409, description = "The route has no rotation")))]
pub(super) async fn add_override(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<RouteId>,
    request: PostRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let types::NewOverride { channel, from, until } = body.parse()?;
    let mut tx = api.shared.store.begin().await?;
    let mut ctx = Context::new(&api, &mut tx, caller).await?;
    let current = resource::require::<types::Route>(&mut ctx, id.as_uuid(), Access::LOCK).await?;

    let mut route = current.row.route.clone();
    let Some(rotation) = &mut route.rotation else {
        return Err(Problem::conflict("this route has no rotation, so it can't have an override"));
    };
    rotation
        .add_override(channel.clone(), from.as_deref(), until.as_deref(), ctx.now)
        .map_err(|problem| Problem::invalid(vec![problem]))?;

    let draft = KIND.parse(&JsonBody(json!(route).to_string().into()))?.draft;
    let input = Input { draft, is_patch: true, prepared: None };
    let saved = resource::save(&mut ctx, Some(current), input).await?;
    if !channels::enabled_names(ctx.tx, ctx.organisation).await?.contains(&channel) {
        return Err(Problem::invalid_field("channel", "is disabled, so it can't be on call"));
    }

    let response = request.commit(&api, tx, StatusCode::OK, &saved.view).await?;
    (KIND.after_commit)(&api);
    Ok(response)
}

pub(super) fn list_warnings(saved: &Saved<types::Route>, now: Timestamp) -> Vec<String> {
    let name = &saved.view.name;
    let previous = saved.changes.get("on_call").and_then(|change| change[0].as_str());
    let on_call = saved.view.on_call.as_ref();
    let current = on_call.and_then(|on_call| on_call.current.as_ref());

    let handover = previous
        .map(|previous| describe_handover(name, previous, current.map(|shift| &*shift.channel)));
    let first_shift = on_call.and_then(|on_call| on_call.next.as_ref());
    let first_shift =
        first_shift.filter(|next| current.is_none_or(|shift| shift.until != Some(next.from)));
    let gap = first_shift.map(|shift| {
        format!(
            "Nobody is on call {}until {}, so the route only notifies {} before then.",
            if current.is_some() { "from the end of this shift " } else { "" },
            format_utc(shift.from.into()),
            saved.view.channels.join(", ")
        )
    });
    let is_rescheduled = ["channels", "every", "starts", "time_zone"].iter().any(|field| {
        saved.changes.get(&format!("rotation.{field}")).is_some_and(|change| !change[0].is_null())
    });
    let handover = handover.or_else(|| {
        let shift = current.filter(|_| is_rescheduled)?;
        let until = format_utc(shift.until?.into());
        let advice = match &saved.view.rotation {
            Some(Embedded::Typed(rotation)) if rotation.is_overridden(now) => {
                "remove the current override, and then add another"
            }
            _ => "add an override",
        };
        Some(format!(
            "Channel {} stays on call until {until}. To hand over sooner, {advice}.",
            shift.channel
        ))
    });
    handover.into_iter().chain(gap).chain(describe_kept_overrides(saved, now)).collect()
}

/// Describes the remaining overrides of the channels that an edit removed from the rotation.
fn describe_kept_overrides(saved: &Saved<types::Route>, now: Timestamp) -> Vec<String> {
    let Some(Embedded::Typed(rotation)) = &saved.view.rotation else { return Vec::new() };
    let previous = saved.changes.get("rotation.channels").and_then(|change| change[0].as_array());
    let is_removed = |channel: &String| {
        previous.is_some_and(|names| names.contains(&json!(channel)))
            && !rotation.channels.contains(channel)
    };
    let overrides = rotation.overrides().iter();
    overrides
        .filter(|entry| is_removed(&entry.channel) && !rotation.has_ended(entry, now))
        .map(|entry| {
            let period = rotation.describe_period(entry);
            format!("Channel {} still has an override, {period}.", entry.channel)
        })
        .collect()
}

/// Describes the handovers that were caused by enabling or disabling `channel`.
pub(in crate::v1) async fn describe_handovers(
    ctx: &mut Context<'_>,
    channel: &str,
) -> Result<Vec<String>, Problem> {
    let enabled = channels::enabled_names(ctx.tx, ctx.organisation).await?;
    let routes = routes::list_all(ctx.tx, ctx.organisation).await?;
    let describe = |route: &Route| {
        let before =
            route.on_call(ctx.now, |name| enabled.contains(name) != (name == channel))?.current?;
        let after = route.on_call(ctx.now, |name| enabled.contains(name))?.current?;
        if !enabled.contains(&after.channel) {
            return Some(format!("Every channel in the rotation of {} is disabled.", route.name));
        }
        (before.channel != after.channel)
            .then(|| describe_handover(&route.name, &before.channel, Some(&after.channel)))
    };
    Ok(routes.iter().filter_map(describe).collect())
}

fn describe_handover(route: &str, previous: &str, current: Option<&str>) -> String {
    format!("This puts {} on call for {route}, instead of {previous}.", current.unwrap_or("nobody"))
}

//! Validates and authorises changes to fallback channels.

pub(super) mod status;
pub(super) mod test;

use crate::Problem;
use crate::resource::Context;
use hyperverge_control_core::fallback::{FallbackSettings, MAX_CHANNELS};
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::{fallback, regions};
use hyperverge_protocol::problem::FieldProblem;

/// Returns the setting to store. A request that omits it keeps the stored one, so that an older
/// client can't turn it off by accident. A patched channel only lacks it if the patch removed it.
pub(super) fn resolve(
    requested: Option<Option<FallbackSettings>>,
    old: Option<&Channel>,
    is_patch: bool,
) -> Option<FallbackSettings> {
    match requested {
        Some(settings) => settings.filter(|settings| !settings.regions.is_empty()),
        None if is_patch => None,
        None => old?.fallback.clone(),
    }
}

/// Fails if `channel` is a fallback channel and the caller isn't an admin.
pub(super) fn require_admin(caller: Caller, channel: &Channel) -> Result<(), Problem> {
    if channel.fallback.is_none() || caller.can_stage_admin_changes() {
        return Ok(());
    }
    Err(Problem::forbidden(
        "only admins can create or change a fallback channel, because agents receive its credentials",
    ))
}

/// Checks that the caller may replace `old` with `channel`, and that new settings are valid.
pub(super) async fn check_change(
    ctx: &mut Context<'_>,
    old: Option<&Channel>,
    channel: &Channel,
) -> Result<(), Problem> {
    old.into_iter().chain([channel]).try_for_each(|channel| require_admin(ctx.caller, channel))?;
    let old_settings = old.and_then(|old| old.fallback.as_ref());
    let Some(settings) = channel.fallback.as_ref().filter(|new| Some(*new) != old_settings) else {
        return Ok(());
    };

    let known_regions = regions::list_names(ctx.tx, ctx.organisation).await?;
    let mut problems = settings.validate(channel.kind(), &known_regions);
    if old_settings.is_none()
        && fallback::list_channels(ctx.tx, ctx.organisation).await?.len() >= MAX_CHANNELS
    {
        problems.push(FieldProblem::new(
            "fallback",
            format!("can be set on at most {MAX_CHANNELS} channels"),
        ));
    }
    if problems.is_empty() { Ok(()) } else { Err(Problem::invalid(problems)) }
}

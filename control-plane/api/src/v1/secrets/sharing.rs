//! Warns when a secret is taken away from teams that use it. Their monitors and channels keep the
//! secret, because removing it would cause false alerts or lose real ones.

use super::MAX_NAMES_IN_MESSAGE;
use crate::Problem;
use crate::resource::Context;
use hyperverge_control_core::ids::{ChannelId, MonitorId, SecretId};
use hyperverge_control_core::notification::{ANY, TEAM_LABEL};
use hyperverge_control_core::people::teams::MAX_TEAMS;
use hyperverge_control_store::audit::Changes;
use hyperverge_control_store::named_secrets::{SECRETS, uses};
use hyperverge_control_store::{channels, monitors};
use std::collections::BTreeMap;

/// If `changes` restrict a secret, returns a warning for each other team that still uses it.
pub(in crate::v1) async fn remaining_use_warnings(
    ctx: &mut Context<'_>,
    id: SecretId,
    changes: &Changes,
) -> Result<Vec<String>, Problem> {
    if !changes.contains_key("team") {
        return Ok(Vec::new());
    }
    let secret = SECRETS.get(ctx.tx, ctx.organisation, id).await?;
    let Some(secret) = secret.filter(|secret| secret.team.as_deref() != Some(ANY)) else {
        return Ok(Vec::new());
    };

    let owners = uses::list_owners(ctx.tx, ctx.organisation, id, i64::MAX).await?;
    let ids = owners.iter().map(|owner| MonitorId::from_uuid(owner.id)).collect();
    let specs = monitors::latest_specs(ctx.tx, ctx.organisation, ids).await?;
    let mut uses_by_team = BTreeMap::<String, Vec<String>>::new();
    for uses::Owner { kind, id, name } in owners {
        let team = match specs.get(&MonitorId::from_uuid(id)) {
            Some(spec) => spec.labels.get(TEAM_LABEL).cloned(),
            None => channels::get(ctx.tx, ctx.organisation, ChannelId::from_uuid(id))
                .await?
                .and_then(|channel| channel.team),
        };
        if let Some(team) = team.filter(|team| team != ANY && Some(team) != secret.team.as_ref()) {
            uses_by_team.entry(team).or_default().push(format!("{kind} {name}"));
        }
    }

    let describe = |(team, names): (String, Vec<String>)| {
        let (shown, hidden) = names.split_at(names.len().min(MAX_NAMES_IN_MESSAGE.into()));
        let more =
            if hidden.is_empty() { String::new() } else { format!(" and {} more", hidden.len()) };
        format!(
            "team {team} still uses this secret in {}{more}, and can send its current and future \
             values to the allowed hosts. Remove those references to end the team's access",
            shown.join(", ")
        )
    };
    Ok(uses_by_team.into_iter().take(MAX_TEAMS).map(describe).collect())
}

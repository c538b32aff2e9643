//! `POST /checks`: runs a one-off check from each region without saving a monitor.
//!
//! A scheduler signs the request, and the gateway that holds the agent's session forwards it. This
//! lets any API process reach any agent.

use super::asked::{Asked, LINES, absent, takes_lines};
use super::preview::{PreviewQuery, PreviewReader};
use super::{judge, references, secrets};
use crate::caller::Editor;
use crate::input::{JsonBody, Params};
use crate::limits::{TRIAL_GRACE, TRIALS_A_MINUTE};
use crate::{Api, Problem, returned};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use hyperverge_api_types as types;
use hyperverge_control_base::clock;
use hyperverge_control_core::assignment::Monitor;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::assignments::{self, Fleet};
use hyperverge_control_store::monitors;
use hyperverge_control_store::trials::{self, NewTrial};
use hyperverge_protocol::TRIAL_CAPABILITY;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::BTreeSet;
use std::time::Duration;

pub(super) const MINUTE: Duration = Duration::from_secs(60);

/// Runs a one-off check from each region without saving a monitor. No results are stored and no
/// notifications are sent.
///
/// If the body includes the `id` of an existing monitor, `__redacted__` placeholders use that
/// monitor's secrets, as in `PUT /monitors/{id}`.
///
/// With `Accept: application/x-ndjson`, a line is streamed each time a region responds. Each line
/// contains all results so far, so the last line is the complete response.
#[utoipa::path(post, path = "/checks", tag = "monitors", operation_id = "check_now",
    params(PreviewQuery), request_body = MonitorSpec, responses((status = 200, body = types::Check)))]
pub(super) async fn check(
    State(api): State<Api>,
    Editor(caller): Editor,
    Params(query): Params<PreviewQuery>,
    headers: HeaderMap,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (copied, draft) = body.copied_from::<MonitorSpec>(&returned::MONITOR)?;
    let copied = copied.map(MonitorId::from_uuid);
    let (organisation, keys) = (caller.organisation, &api.shared.keys);
    let mut tx = api.shared.store.begin().await?;
    let stored = match copied {
        Some(id) => monitors::get(&mut tx, organisation, id).await?,
        None => None,
    };
    let stored = stored.and_then(|monitor| monitor.decrypt_spec(keys, organisation).ok());

    let sent = draft.value.clone();
    let draft = judge(draft, stored.as_ref());
    let spec = references::require(&mut tx, organisation, draft, None).await?;
    let spec =
        secrets::require(&mut tx, &api, caller, &spec, copied.zip(stored.as_ref())).await?.spec;
    // The specifications differ only if stored or named secrets were substituted. In that case,
    // only admins may see response bodies.
    let shows_bodies = spec == sent || caller.role >= Role::Admin;
    if spec.kind == Kind::Heartbeat {
        return Err(Problem::field("kind", "must not be heartbeat: agents do not check jobs"));
    }

    let (now, minute) = (tx.now().await?, millis(MINUTE));
    if trials::count_recent_by_user(&mut tx, organisation, caller.user, now - minute).await? >= TRIALS_A_MINUTE {
        return Err(Problem::too_many_requests(MINUTE / 4));
    }

    let fleet = assignments::load_fleet(&mut tx, organisation).await?;
    let (agents, missing) = choose(&fleet, &spec);
    let wait = spec.timeout().0 + TRIAL_GRACE;
    let (id, spec_json) = (clock::new_id(), json(&spec)?);
    let new = NewTrial {
        organisation_id: organisation,
        id,
        requested_by: caller.user,
        requested_at: now,
        expires_at: now + millis(wait),
        test: None,
        preview: query.preview,
        spec_json: &spec_json,
    };
    trials::delete_expired(&mut tx, organisation, now - minute).await?;
    trials::enqueue(&mut tx, keys, &new, &agents).await?;
    tx.commit().await?;
    api.shared.wake.trials.notify_one();

    let (quorum, began) = (spec.policy.quorum, clock::monotonic());
    let by_line = takes_lines(&headers);
    let preview =
        query.preview.then(|| PreviewReader { api: api.clone(), organisation, id, shows_bodies });
    let asked = Asked {
        api,
        organisation,
        id,
        quorum,
        trace_url: spec.trace_url,
        missing,
        began,
        wait,
        preview,
    };
    if by_line {
        return Ok(([(CONTENT_TYPE, LINES)], asked.lines()).into_response());
    }
    Ok(Json(asked.all().await?).into_response())
}

/// Selects an agent in each of the monitor's regions. Returns `(region, agent ID)` pairs, and the
/// regions that have no suitable agent.
pub(super) fn choose(
    fleet: &Fleet,
    spec: &MonitorSpec,
) -> (Vec<(String, String)>, Vec<types::MissingRegion>) {
    let monitor = Monitor::from_spec(MonitorId::nil(), 0, spec);
    let (mut agents, mut missing) = (Vec::new(), Vec::new());
    let known = fleet.regions.iter().filter(|region| monitor.runs_in(region));
    let named = spec.regions.iter().filter(|_| !spec.runs_in_all_regions());
    let regions: BTreeSet<&String> = known.map(|region| &region.name).chain(named).collect();

    for name in regions {
        let region = fleet.regions.iter().find(|region| region.name == *name);
        let online = fleet.agents.iter().filter(|agent| {
            region.is_some_and(|region| region.id == agent.region_id) && agent.is_online()
        });
        // Prefer trusted agents that have all required capabilities.
        let judged = online.map(|agent| {
            let can: BTreeSet<String> = agent.capabilities.iter().cloned().collect();
            let lacks = monitor.missing_capabilities(&can).next().map(ToOwned::to_owned);
            let is_old = !can.contains(TRIAL_CAPABILITY);
            (lacks.or_else(|| is_old.then(|| TRIAL_CAPABILITY.to_owned())), agent.distrusted, agent)
        });

        match judged.min_by_key(|(lacks, discredited, _)| (lacks.clone(), *discredited)) {
            Some((None, _, agent)) => agents.push((name.clone(), agent.id.clone())),
            Some((Some(word), ..)) if word == TRIAL_CAPABILITY => {
                missing.push(absent(
                    name.clone(),
                    "its agents are too old to check without a saved monitor: upgrade them",
                ));
            }
            Some((Some(word), ..)) => {
                missing
                    .push(absent(name.clone(), format!("its agents lack the capability {word}")));
            }
            None => missing.push(absent(name.clone(), "it has no agent online")),
        }
    }
    (agents, missing)
}

fn json(spec: &MonitorSpec) -> Result<String, Problem> {
    serde_json::to_string(spec).map_err(Problem::internal)
}

pub(super) fn millis(duration: Duration) -> TimeDelta {
    TimeDelta::from_std(duration)
}

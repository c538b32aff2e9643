//! `GET /readiness`: the production readiness checklist.

use crate::caller::Admin;
use crate::install::Installer;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::{Readiness, ReadinessItem};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::readiness::{
    Assessment, BackupState, EphemeralToken, FallbackState, TokenCapacity, assess_agent_versions,
    assess_backup, assess_channels, assess_ephemeral_tokens, assess_fallback, assess_https,
    assess_regions,
};
use hyperverge_control_store::agents::{self, Agent};
use hyperverge_control_store::{
    Dialect, Tx, backups, fallback, key_fingerprints, organisations, readiness, tokens,
};
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(get))
}

/// Checks whether the installation is ready for production. HTTPS, backups and the watchdog are only
/// checked for the first organisation, which administers the installation.
#[utoipa::path(get, path = "/readiness", tag = "people", operation_id = "get_readiness",
    responses((status = 200, body = Readiness)))]
async fn get(State(api): State<Api>, Admin(caller): Admin) -> Result<Json<Readiness>, Problem> {
    let organisation = caller.organisation;
    let upgrade_command = Installer::load(&api).await.upgrade_command();
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let is_primary = organisations::primary_id(&mut tx).await? == Some(organisation);
    let mut items = if is_primary { host_items(&api, &mut tx).await? } else { Vec::new() };

    let channels = assess_channels(&readiness::list_enabled_channels(&mut tx, organisation).await?);
    let regions = assess_regions(readiness::count_online_regions(&mut tx, organisation).await?);
    let coverages = fallback::load_coverage(&mut tx, organisation).await?;
    let working =
        coverages.iter().find(|coverage| coverage.is_working() && !coverage.is_local_only());
    let fallback = assess_fallback(&FallbackState {
        has_channel: !coverages.is_empty(),
        has_local_only_channel: coverages.iter().any(fallback::ChannelCoverage::is_local_only),
        working_channel: working.map(|coverage| coverage.channel.name.clone()),
        has_watchdog: is_primary && !api.shared.settings().watchdog.url.is_empty(),
        watchdog_ping_age: readiness::last_watchdog_ping(&mut tx).await?.map(|at| now - at),
    });

    items.extend([
        item("channel", "Tested channel", "/ui/notifications", channels),
        item("fallback", "Fallback or watchdog", "/ui/manual/guides/fallback-alerts", fallback),
        item("regions", "Regions", "/ui/regions?view=agents", regions),
    ]);

    let agents = agents::list_enrolled(&mut tx, organisation).await?;
    items.extend(versions_item(&agents, upgrade_command.as_deref()));
    items.extend(tokens_item(&mut tx, organisation, &agents).await?);
    Ok(Json(Readiness { ready: items.iter().all(|item| item.ready), items }))
}

/// Returns the items that only the host's operator can fix.
async fn host_items(api: &Api, tx: &mut Tx) -> Result<Vec<ReadinessItem>, Problem> {
    let settings = api.shared.settings();
    let now = tx.now().await?;
    let status = backups::status(tx).await?;
    let backup = assess_backup(BackupState {
        age: status.completed_at.map(|completed_at| now - completed_at),
        max_age: settings.backup.max_age(),
        is_scheduled: settings.backup.is_scheduled(),
        is_failing: status.is_failing(),
        is_outdated: status.is_outdated(),
        is_keys_only: api.shared.store.dialect() == Dialect::Postgres,
    });
    let https =
        assess_https(&settings.server.public_url, api.shared.certificates.borrow().first(), now);
    Ok(vec![
        item("https", "HTTPS", "/ui/manual/operations/https", https),
        item("backup", "Recent backup", "/ui/manual/operations/backup#schedule-backups", backup),
    ])
}

/// Returns the item about outdated agents, or `None` if there are no agents.
fn versions_item(agents: &[Agent], upgrade_command: Option<&str>) -> Option<ReadinessItem> {
    const LINK: &str = "/ui/regions?view=agents&version=outdated";
    let outdated_agents = agents.iter().filter(|agent| agent.is_outdated());
    let hosts: Vec<_> = outdated_agents.map(|agent| agent.host_name.as_str()).collect();
    let assessment = assess_agent_versions(&hosts, upgrade_command);
    (!agents.is_empty()).then(|| item("agent_versions", "Agent versions", LINK, assessment))
}

/// Returns the item about enrolment tokens, or `None` if no ephemeral agent is online.
async fn tokens_item(
    tx: &mut Tx,
    organisation: OrganisationId,
    agents: &[Agent],
) -> Result<Option<ReadinessItem>, Problem> {
    let mut agents_per_token = BTreeMap::new();
    for agent in agents.iter().filter(|agent| agent.is_ephemeral && agent.status().is_connected()) {
        *agents_per_token.entry((&agent.region, agent.token_id)).or_insert(0) += 1;
    }
    if agents_per_token.is_empty() {
        return Ok(None);
    }

    let now = tx.now().await?;
    let keys = key_fingerprints::list(tx).await?;
    let usable_tokens = tokens::list_usable(tx, organisation, now).await?;
    let mut tokens = Vec::new();
    for ((region, token_id), online_agents) in agents_per_token {
        let token = usable_tokens.iter().find(|token| Some(token.id) == token_id);
        let capacity = token.map(|token| TokenCapacity {
            expires_at: token.expires_at,
            uses: token.uses,
            used: token.used,
            has_old_keys: token.trusted_keys.missing_kinds(&keys).next().is_some(),
        });
        tokens.push(EphemeralToken { region: region.clone(), online_agents, capacity });
    }
    let assessment = assess_ephemeral_tokens(&tokens, now);
    Ok(Some(item("enrollment_tokens", "Enrolment tokens", "/ui/regions?view=agents", assessment)))
}

fn item(id: &str, title: &str, link: &str, assessment: Assessment) -> ReadinessItem {
    ReadinessItem {
        id: id.to_owned(),
        title: title.to_owned(),
        ready: assessment.fix.is_none(),
        summary: assessment.summary,
        fix: assessment.fix,
        link: link.to_owned(),
    }
}

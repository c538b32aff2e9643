//! `GET /readiness`: the production readiness checklist.

use crate::caller::Admin;
use crate::install::Installer;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::{Readiness, ReadinessItem};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::readiness::{
    AlertRouting, Assessment, BackupState, EphemeralToken, FallbackState, TokenCapacity,
    assess_agent_versions, assess_backup, assess_backup_copy, assess_backup_passphrase,
    assess_ephemeral_tokens, assess_fallback, assess_https, assess_missing_smtp_server,
    assess_muted_monitors, assess_self_signed, assess_smtp_server, assess_unreachable_url,
    muted_monitors_range,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::notify;
use hyperverge_control_store::agents::{self, Agent};
use hyperverge_control_store::objectives::StoredObjective;
use hyperverge_control_store::{
    Dialect, Tx, backups, definitions, fallback, key_fingerprints, leases, monitors, organisations,
    readiness, samples, smtp_settings, suppressions, tokens,
};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(get))
}

/// Checks whether the installation is ready for production. HTTPS, backups and the watchdog are only
/// checked for the first organisation, which administers the installation. Each request connects to
/// the public URL, if that uses HTTPS, and to the SMTP server.
#[utoipa::path(get, path = "/readiness", tag = "people", operation_id = "get_readiness",
    responses((status = 200, body = Readiness)))]
async fn get(State(api): State<Api>, Admin(caller): Admin) -> Result<Json<Readiness>, Problem> {
    let organisation = caller.organisation;
    let upgrade_command = Installer::load(&api).await.upgrade_command();
    let store = &api.shared.store;
    let is_primary =
        organisations::primary_id(&mut store.read().await?).await? == Some(organisation);
    let mut items = if is_primary { host_items(&api).await? } else { Vec::new() };
    let email = check_email(&api, organisation).await?;

    let mut tx = store.read().await?;
    let monitors = monitors::load_all_enabled(&mut tx, organisation).await?;
    let enabled: Vec<_> = monitors.values().map(|monitor| &*monitor.spec).collect();
    let channels = check_channels(&mut tx, organisation, &enabled).await?;
    let fallback = check_fallback(&api, &mut tx, organisation, is_primary).await?;
    let regions = readiness::load_region_coverage(&mut tx, organisation).await?.assess();
    items.extend([
        item("channel", "Tested channel", "/ui/notifications", channels),
        item("fallback", "Fallback or watchdog", "/ui/manual/guides/fallback-alerts", fallback),
        item("regions", "Regions", "/ui/regions?view=agents", regions),
    ]);

    items.extend(email.map(|email| item("email", "Email", "/ui/settings?part=email", email)));

    let agents = agents::list_enrolled(&mut tx, organisation).await?;
    items.extend(versions_item(&agents, upgrade_command.as_deref()));
    items.extend(tokens_item(&mut tx, organisation, &agents).await?);
    items.extend(muted_item(&mut tx, organisation, &enabled).await?);
    Ok(Json(Readiness { ready: items.iter().all(|item| item.ready), items }))
}

async fn check_https(api: &Api, now: Timestamp) -> Assessment {
    let settings = api.shared.settings();
    if settings.server.plain_url.is_some() && !settings.has_real_certificate() {
        return assess_self_signed();
    }
    let url = &settings.server.public_url;
    let assessment = assess_https(url, api.shared.certificates.borrow().first(), now);
    if assessment.fix.is_none()
        && let Err(error) = notify::probe_public_url(&api.shared, url).await
    {
        return assess_unreachable_url(url, &error.to_string());
    }
    assessment
}

async fn check_email(
    api: &Api,
    organisation: OrganisationId,
) -> Result<Option<Assessment>, Problem> {
    let settings = api.shared.settings();
    if settings.is_drill {
        return Ok(None);
    }
    let mut tx = api.shared.store.read().await?;
    let smtp =
        smtp_settings::get_active(&mut tx, &api.shared.keys, &settings.mail, organisation).await?;
    if smtp.is_none() && !settings.mail.has_server() {
        let uses = readiness::load_email_uses(&mut tx, organisation).await?;
        return Ok(assess_missing_smtp_server(uses));
    }
    drop(tx);

    let result = notify::probe_smtp_server(&api.shared, organisation).await;
    Ok(Some(assess_smtp_server(result.err().map(|error| error.to_string()))))
}

async fn check_channels(
    tx: &mut Tx,
    organisation: OrganisationId,
    enabled: &[&MonitorSpec],
) -> Result<Assessment, Problem> {
    let objectives: Vec<StoredObjective> = definitions::find(tx, organisation, None).await?;
    let routing = AlertRouting {
        channels: readiness::load_channels(tx, organisation).await?,
        routes: hyperverge_control_store::routes::list_all(tx, organisation).await?,
        monitors: enabled.to_vec(),
        objectives: objectives.iter().map(|objective| &objective.spec).collect(),
        now: tx.now().await?,
    };
    Ok(routing.assess())
}

async fn check_fallback(
    api: &Api,
    tx: &mut Tx,
    organisation: OrganisationId,
    is_primary: bool,
) -> Result<Assessment, Problem> {
    let settings = api.shared.settings();
    let watchdog_url = if is_primary { settings.watchdog.url.expose() } else { "" };
    let own_url = format!("{}/", settings.server.public_url.trim_end_matches('/'));
    let pinged_at = readiness::last_watchdog_ping(tx, &api.shared.keys, watchdog_url).await?;
    let now = tx.now().await?;

    let coverages = fallback::load_coverage(tx, organisation).await?;
    let remote =
        coverages.iter().find(|coverage| coverage.is_working() && !coverage.is_local_only());
    let tested = coverages.iter().find(|coverage| coverage.is_tested());
    Ok(assess_fallback(&FallbackState {
        has_channel: !coverages.is_empty(),
        has_local_only_channel: coverages.iter().any(fallback::ChannelCoverage::is_local_only),
        remote_channel: remote.map(|coverage| coverage.channel.name.clone()),
        tested_channel: tested.map(|coverage| coverage.channel.name.clone()),
        is_own_watchdog: watchdog_url.to_lowercase().starts_with(&own_url.to_lowercase()),
        has_watchdog: !watchdog_url.is_empty(),
        watchdog_ping_age: pinged_at.map(|at| now - at),
    }))
}

/// Returns the items that only the host's operator can fix.
async fn host_items(api: &Api) -> Result<Vec<ReadinessItem>, Problem> {
    let settings = api.shared.settings();
    if settings.is_drill {
        return Ok(Vec::new());
    }
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let status = backups::status(&mut tx).await?;
    let scheduled = backups::latest_file(&mut tx, backups::SCHEDULED_FILE).await?;
    let manual = backups::latest_file(&mut tx, backups::MANUAL_FILE).await?;
    let is_on_other_replica =
        leases::is_held_by_other(&mut tx, backups::FILE_LEASE, api.shared.instance_id).await?;
    let is_unsaved = backups::is_passphrase_unsaved(&mut tx, &api.shared.keys, &settings).await?;
    let copy_confirmed_at = backups::copy_confirmed_at(&mut tx).await?;
    // Release the connection before waiting for the backup's disk.
    drop(tx);

    let mut existing = Vec::new();
    for (backup, is_seen) in [(scheduled, is_on_other_replica), (manual, false)] {
        if let Some(backup) = backup
            && (is_seen || backup.details.is_present().await)
        {
            existing.push(backup);
        }
    }
    let backed_up_at = existing.iter().map(|backup| backup.at).max();
    let max_age = settings.backup.max_age();
    let is_off_disk =
        existing.iter().any(|backup| backup.details.is_off_disk && now - backup.at <= max_age);

    let backup = assess_backup(BackupState {
        age: backed_up_at.map(|at| now - at),
        has_succeeded: status.completed_at.is_some(),
        max_age,
        is_scheduled: settings.has_scheduled_backups(),
        is_failing: status.is_failing(),
        is_outdated: status.key_rotated_at > backed_up_at,
        is_keys_only: api.shared.store.dialect() == Dialect::Postgres,
    });
    let manual = |section| format!("/ui/manual/operations/backup#{section}");
    let mut items = vec![
        item("https", "HTTPS", "/ui/manual/operations/https", check_https(api, now).await),
        item("backup", "Recent backup", &manual("schedule-backups"), backup),
    ];
    if settings.has_scheduled_backups() && settings.backup.passphrase.is_empty() {
        let link = manual("store-the-passphrase");
        let assessment = assess_backup_passphrase(is_unsaved);
        items.push(item("backup_passphrase", "Backup passphrase", &link, assessment));
    }
    let link = manual("store-backups-on-another-disk");
    let assessment = assess_backup_copy(is_off_disk, copy_confirmed_at);
    items.push(item("backup_copy", "Backup on another disk", &link, assessment));
    Ok(items)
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

/// Returns the item about missing, paused or suppressed monitors, or `None` if they need no attention.
async fn muted_item(
    tx: &mut Tx,
    organisation: OrganisationId,
    enabled: &[&MonitorSpec],
) -> Result<Option<ReadinessItem>, Problem> {
    let now = tx.now().await?;
    let monitor_count = samples::all_monitor_ids(tx, organisation).await?.len();
    let suppressions =
        suppressions::list_in_range(tx, organisation, &muted_monitors_range(now)).await?;
    let assessment = assess_muted_monitors(monitor_count, enabled, &suppressions, now);
    let link = if enabled.is_empty() { "/ui/" } else { "/ui/manual/guides/maintenance" };
    Ok(assessment.map(|assessment| item("muted_monitors", "Active monitors", link, assessment)))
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

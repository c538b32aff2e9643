//! The evidence behind the production readiness checklist.

use super::{StoreError, Tx, agents, leases, samples, states};
use crate::channels::MANUALLY_DISABLED_REASON;
use crate::limits::READINESS_BATCH_SIZE;
use crate::{from_row, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::readiness::{ChannelState, ChannelStatus, EmailUses, RegionCoverage};
use hyperverge_control_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const WATCHDOG_PING: &str = "watchdog_ping";
const DELIVERY_SETTINGS: &str = "delivery_settings";

/// Returns the state of every channel, keyed by name.
pub async fn load_channels(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<BTreeMap<String, ChannelState>, StoreError> {
    const SQL: &str = "SELECT name, is_default, is_verified, state, state_reason FROM channels
        WHERE organisation_id = $1";
    let mut channels = BTreeMap::new();
    for row in tx.fetch_all(SQL, params![organisation]).await? {
        let reason: Option<String> = row.get("state_reason")?;
        let status = match row.get::<String>("state")?.as_str() {
            "active" if row.get("is_verified")? => ChannelStatus::Verified,
            "active" => ChannelStatus::Unverified,
            _ if reason.as_deref() == Some(MANUALLY_DISABLED_REASON) => ChannelStatus::Paused,
            _ => ChannelStatus::Gone,
        };
        let state = ChannelState { is_default: row.get("is_default")?, status };
        channels.insert(row.get("name")?, state);
    }
    Ok(channels)
}

/// Finds out what the organisation sends email for.
pub async fn load_email_uses(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<EmailUses, StoreError> {
    const SQL: &str = "WITH used AS (SELECT is_verified FROM channels
            WHERE organisation_id = $1 AND kind = 'email' AND state = 'active')
        SELECT EXISTS (SELECT 1 FROM used) AS has_channels,
            EXISTS (SELECT 1 FROM used WHERE is_verified) AS has_verified_channel,
            EXISTS (SELECT 1 FROM report_schedules WHERE organisation_id = $1) AS has_report_schedules,
            EXISTS (SELECT 1 FROM status_subscribers WHERE organisation_id = $1 AND kind = 'email')
                AS has_subscribers";
    let Some(row) = tx.fetch_optional(SQL, params![organisation]).await? else {
        return Ok(EmailUses::default());
    };
    Ok(from_row!(row => EmailUses {
        get: has_channels, has_verified_channel, has_report_schedules, has_subscribers;
    }))
}

/// Loads the regions that have an agent online, and the regions that check each monitor.
pub async fn load_region_coverage(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<RegionCoverage, StoreError> {
    const SQL: &str = "SELECT name FROM regions
        WHERE organisation_id = $1 AND private_from IS NOT NULL AND private_until IS NULL";
    let private: Vec<String> =
        tx.fetch_as(SQL, params![organisation], |row| row.get("name")).await?;
    let mut coverage = RegionCoverage::default();
    for agent in agents::list_enrolled(tx, organisation).await? {
        if agent.status().is_connected() {
            coverage.add_online_agent(
                &agent.region,
                private.contains(&agent.region),
                agent.address,
            );
        }
    }

    let now = tx.now().await?;
    for ids in samples::all_monitor_ids(tx, organisation).await?.chunks(READINESS_BATCH_SIZE) {
        for monitor in states::load_monitors(tx, organisation, ids).await? {
            coverage.add_monitor(&monitor.spec, &monitor.regions, now);
        }
    }
    Ok(coverage)
}

/// The operator's settings that deliveries depend on.
#[derive(Serialize, Deserialize)]
struct DeliverySettings {
    mail_hash: String,
    proxy_hash: String,
    allowed_networks: BTreeSet<String>,
}

/// Records the settings that notifications are sent with, and marks the channels that a change
/// may have broken as untested.
pub async fn record_delivery_settings(
    tx: &mut Tx,
    keys: &Keys,
    settings: &Settings,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE channels SET is_verified = FALSE
        WHERE is_verified AND ((kind = 'email' AND $1) OR (kind <> 'email' AND $2))";
    let Settings { mail, mail_oauth, egress, .. } = settings;
    let new = DeliverySettings {
        mail_hash: hash(keys, &json!([mail.smtp_url, mail.from, mail_oauth]).to_string()),
        proxy_hash: hash(keys, &json!([egress.proxy, egress.no_proxy]).to_string()),
        allowed_networks: egress.allow.iter().cloned().collect(),
    };

    if let Some(event) = leases::read_event(tx, DELIVERY_SETTINGS).await? {
        let old: DeliverySettings = event.details;
        let allows_less = !old.allowed_networks.is_subset(&new.allowed_networks);
        let affects_email = allows_less || old.mail_hash != new.mail_hash;
        let affects_http = allows_less || old.proxy_hash != new.proxy_hash;
        tx.execute(SQL, params![affects_email, affects_http]).await?;
    }
    leases::write_event(tx, DELIVERY_SETTINGS, &new).await
}

/// Records that the watchdog at `url` has just accepted a ping.
pub async fn record_watchdog_ping(tx: &mut Tx, keys: &Keys, url: &str) -> Result<(), StoreError> {
    leases::write_event(tx, WATCHDOG_PING, &hash(keys, url)).await
}

/// Returns the time of the latest accepted ping, unless it was sent to another URL.
pub async fn last_watchdog_ping(
    tx: &mut Tx,
    keys: &Keys,
    url: &str,
) -> Result<Option<Timestamp>, StoreError> {
    let ping = leases::read_event::<String>(tx, WATCHDOG_PING).await?;
    Ok(ping.filter(|ping| ping.details == hash(keys, url)).map(|ping| ping.at))
}

/// Hashes a setting with a key, because it may contain a password.
fn hash(keys: &Keys, setting: &str) -> String {
    hex::encode(keys.keyed_hash(b"readiness", setting.as_bytes()))
}

//! Extracts from an incident what it may have in common with others.

use super::regions::suspect_regions;
use super::{Audiences, network_prefix};
use crate::correlation::{CHALLENGE_REASON, TOKEN_SERVER_REASON, Verdict};
use crate::ids::Audience;
use crate::incident::{Finding, Incident, Track};
use crate::notification::reason_label;
use crate::paging::{MonitorFacts, PagingSnapshot};
use crate::time::Timestamp;
use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::monitor::Kind;
use hyperverge_protocol::outcome::Reason;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The attributes that may reveal a common cause between incidents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupingAttributes {
    /// The token server's host and port. Only set if the token server is the reason for missing
    /// data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_server: Option<String>,
    /// Whether a firewall answers the monitor's checks with a challenge page.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_challenged: bool,
    /// Whether the monitor has no data because no agent can run it, which is grouped by nothing else.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_no_agent: bool,
    /// Whether only regions without data keep the failure from its quorum. It is then announced with
    /// low priority, but pages like any outage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unconfirmed: bool,
    /// The failing regions of a lasting failure below the quorum, which is grouped by nothing else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasting_regions: Option<String>,
    /// The target's hostname, in lowercase.
    pub host: Option<String>,
    /// The IP addresses that the hostname resolved to.
    pub addresses: BTreeSet<String>,
    /// The /24 (IPv4) and /48 (IPv6) networks that contain `addresses`.
    pub networks: BTreeSet<String>,
    /// The certificate's SHA-256 fingerprint. Only set for certificate failures.
    pub certificate: Option<String>,
    /// The regions that are down. Only set if no other region failed its latest check.
    pub regions: BTreeSet<String>,
    /// Whether no other region has been checked since the failure started. The incident is then no
    /// evidence against `regions`, and only starts a group for them if its monitor is down.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub are_regions_unverified: bool,
    /// The reason for an outage, including any HTTP status, such as `HTTP 500`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    #[serde(default, skip_serializing_if = "Audience::is_unset")]
    pub audience: Audience,
    /// When the monitor last passed a check before its outage. Only set until the outage alerts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_passed_at: Option<Timestamp>,
}

impl PagingSnapshot {
    pub(crate) fn grouping_attributes(
        &self,
        incident: &Incident,
        audiences: &mut Audiences<'_>,
    ) -> GroupingAttributes {
        let Some(monitor) = self.monitor(incident) else { return GroupingAttributes::default() };
        let audience = audiences.for_monitor(&monitor.spec);
        if incident.is_lasting_warning() {
            let down_regions = incident.regions.iter().filter(|region| region.state == "down");
            let names = Vec::from_iter(down_regions.map(|region| region.region.as_str()));
            let lasting_regions = (!names.is_empty()).then(|| names.join(", "));
            return GroupingAttributes { audience, lasting_regions, ..Default::default() };
        }
        GroupingAttributes {
            audience,
            last_passed_at: self.last_passed_at(incident),
            ..target_attributes(monitor, incident)
        }
    }
}

/// Returns `true` for an open outage that has never reached its quorum, because regions lack data.
pub(crate) fn is_unconfirmed(incident: &Incident) -> bool {
    incident.monitor_id().is_some()
        && incident.finding() == Finding::Unconfirmed
        && incident.resolved_at.is_none()
        && !incident.paged
}

/// Returns `true` if the incident's cause involves TLS, so the target's certificate should be
/// looked up.
pub fn is_certificate_related(incident: &Incident) -> bool {
    let cause = incident.cause.as_deref().unwrap_or_default();
    cause.starts_with("tls_") || cause.starts_with("certificate")
}

fn target_attributes(monitor: &MonitorFacts, incident: &Incident) -> GroupingAttributes {
    // Heartbeat monitors have nothing to group by: they run in no region, and their target is only
    // a description.
    if monitor.spec.kind == Kind::Heartbeat {
        return GroupingAttributes::default();
    }
    if incident.track == Track::Certificate {
        return GroupingAttributes {
            certificate: monitor.certificate.clone(),
            ..GroupingAttributes::default()
        };
    }
    if incident.cause.as_deref() == Some(TOKEN_SERVER_REASON) {
        return GroupingAttributes {
            token_server: monitor.spec.token_server(),
            ..GroupingAttributes::default()
        };
    }

    if incident.finding() == Finding::NoData && incident.cause.as_deref() == Some("unassigned") {
        return GroupingAttributes { has_no_agent: true, ..GroupingAttributes::default() };
    }

    let regions = suspect_regions(monitor, incident);
    // A domain check connects to the registry, which unrelated domains share.
    let addresses =
        if monitor.spec.kind == Kind::Domain { BTreeSet::new() } else { monitor.addresses.clone() };
    GroupingAttributes {
        host: Some(monitor.spec.connection_host().to_lowercase()),
        networks: addresses.iter().filter_map(|address| network_prefix(address)).collect(),
        addresses,
        certificate: monitor.certificate.clone().filter(|_| is_certificate_related(incident)),
        regions: regions.names,
        are_regions_unverified: regions.is_unverified,
        failure: describe_failure(incident),
        is_challenged: incident.cause.as_deref() == Some(CHALLENGE_REASON),
        is_unconfirmed: is_unconfirmed(incident),
        ..GroupingAttributes::default()
    }
}

/// Describes an outage's error without the values that differ between monitors, such as timings.
fn describe_failure(incident: &Incident) -> Option<String> {
    if incident.verdict != Verdict::Down && !is_unconfirmed(incident) {
        return None;
    }
    let reason = incident.cause.as_deref()?;
    if Reason::parse(reason) != Some(Reason::Status) {
        return Some(reason_label(reason));
    }
    let status =
        incident.regions.iter().find_map(|region| match region.failure.as_ref()?.observed {
            Some(Observed::HttpStatus(status)) => Some(format!("HTTP {status}")),
            _ => None,
        });
    // Results that were stored without failure details only have the status in their message.
    status.or_else(|| incident.describe_cause())
}

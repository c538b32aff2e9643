//! Automatically warns about certificates that expire soon, without affecting the verdict.
//!
//! The first warning is sent when 14 days or a tenth of the certificate's lifetime remain,
//! whichever is shorter. The second is sent when a quarter of that time remains. Replacing the
//! certificate resolves the incident.

use super::{
    Change, Condition, Details, Failure, Finding, NotifyPolicy, OpenIncident, Resolution,
    reconcile, severity,
};
use crate::correlation::{RegionState, RegionView, Scope, Verdict};
use crate::notification::sanitise_line;
use crate::recovery::{FailedRegion, IncidentCloseReason, Proof};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{format_elapsed, format_utc};
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Reason, TlsFacts};
use std::collections::{BTreeMap, BTreeSet};

const FIRST_WARNING: TimeDelta = TimeDelta::from_days(14);
/// How long before expiry a certificate starts being tracked. Starting early lets all monitors that
/// share the certificate reach the first warning together.
pub const TRACKING_WINDOW: TimeDelta = FIRST_WARNING.saturating_add(TimeDelta::from_days(1));

/// A certificate observed by a check.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Certificate {
    pub expires_at: Timestamp,
    /// The certificate's total validity period, or `None` if the agent is too old to report it.
    pub lifetime: Option<TimeDelta>,
    /// Whether this is a CA's certificate that expires before the leaf. `lifetime` is still the
    /// leaf's, because renewing the leaf also replaces its chain.
    pub is_intermediate: bool,
    /// The host that presented the certificate, or an empty string if the agent didn't report it.
    pub host: String,
    /// When the certificates of the other hosts that the check connected to expire.
    pub other_hosts: BTreeMap<String, Timestamp>,
    /// Whether the check failed, in which case it may not have reached all of the monitor's hosts.
    pub has_check_failed: bool,
}

/// Returns the host in a monitor's target, with any unusual port.
pub fn target_host(target: &str) -> String {
    let url = parse_url(target).ok();
    match url.as_ref().and_then(|url| Some((url.host_str()?, url.port()))) {
        Some((host, Some(port))) => format!("{host}:{port}"),
        Some((host, None)) => host.to_owned(),
        None => target.trim_end_matches(":443").to_owned(),
    }
}

/// Returns when the certificate of each of a monitor's hosts expires, given the latest `handshakes`
/// of its regions. Returns an empty map if no handshake names its host.
///
/// `earliest` is the monitor's first expiry. It also covers older checks, so it may be missing from
/// the handshakes, and it excludes outdated regions, so a handshake may expire before it.
pub fn expiries_by_host(
    earliest: Timestamp,
    handshakes: Vec<TlsFacts>,
) -> BTreeMap<String, Timestamp> {
    let earliest_s = earliest.as_secs();
    let mut expiries = Vec::new();
    for tls in handshakes.into_iter().filter(|tls| !tls.host.is_empty()) {
        let is_chain_first = tls.chain_expires_s == earliest_s;
        expiries.push((if is_chain_first { earliest_s } else { tls.leaf_expires_s }, tls.host));
        expiries.extend(tls.other_hosts.into_iter().map(|(host, expires_s)| (expires_s, host)));
    }
    expiries.retain(|(expires_s, _)| *expires_s >= earliest_s);
    expiries.sort();

    let mut by_host =
        BTreeMap::from_iter(expiries.first().map(|(_, host)| (host.clone(), earliest)));
    for (expires_s, host) in expiries {
        by_host.entry(host).or_insert(Timestamp::from_millis(expires_s.saturating_mul(1_000)));
    }
    by_host
}

/// The expiry warnings already raised for a monitor's certificate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WarningState {
    pub expires_at: Timestamp,
    /// Number of warnings raised so far, from 0 to 2.
    pub count: i64,
}

/// The state needed to plan one monitor's certificate warnings.
#[derive(Debug, Clone)]
pub struct Input<'a> {
    pub spec: &'a MonitorSpec,
    /// Whether automatic certificate warnings are enabled for this installation.
    pub is_enabled: bool,
    /// The earliest-expiring certificate in each region's latest checks, or `None` if the checks
    /// passed without a certificate. Regions without conclusive checks are omitted.
    pub certificates: BTreeMap<String, Option<Certificate>>,
    /// Names of the voting regions. Only used if an incident is open.
    pub voters: BTreeSet<String>,
    pub warning_state: WarningState,
    pub open_incident: Option<&'a OpenIncident>,
    pub verdict: Option<Verdict>,
    /// What each of the monitor's open incidents reports.
    pub open_findings: Vec<Finding>,
    pub group_wait: TimeDelta,
}

impl Input<'_> {
    /// Returns `true` during an outage, which defers new warnings. Its incident stays open while
    /// missing regions make the verdict unknown.
    fn is_down(&self) -> bool {
        self.verdict == Some(Verdict::Down)
            || self.open_findings.iter().any(|finding| finding.is_outage())
    }
}

/// The planned changes to one monitor's certificate warnings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub change: Option<Change>,
    /// The state to store, or `None` if the certificate no longer needs tracking.
    pub warning_state: Option<WarningState>,
}

impl Certificate {
    /// Returns `true` if the certificate has expired, but may be gone: it was only seen while it was
    /// valid, or during an outage that has since ended.
    pub fn may_be_replaced(
        &self,
        seen_at: Timestamp,
        verdict_since: Timestamp,
        now: Timestamp,
    ) -> bool {
        self.expires_at <= now && seen_at < verdict_since.max(self.expires_at)
    }

    /// Returns `true` if the check failed before it reached the certificate that `incident` warns
    /// about, and so says nothing about a renewal.
    pub fn misses_warning(&self, incident: &OpenIncident, warning_state: WarningState) -> bool {
        self.has_check_failed
            && self.expires_at > warning_state.expires_at
            && self.expiry_on(&incident.details.certificate_host).is_none()
    }

    /// Returns when the certificate of `host` expires, or `None` if the check didn't connect to it.
    fn expiry_on(&self, host: &str) -> Option<Timestamp> {
        if self.host == host { Some(self.expires_at) } else { self.other_hosts.get(host).copied() }
    }

    /// Returns how many warnings should have been raised by `now`.
    fn warnings_due(&self, now: Timestamp) -> i64 {
        let first_threshold =
            self.lifetime.map_or(FIRST_WARNING, |lifetime| FIRST_WARNING.min(lifetime / 10));
        let remaining = self.expires_at - now;
        i64::from(remaining <= first_threshold) + i64::from(remaining <= first_threshold / 4)
    }
}

/// Returns `true` if an automatic warning may be raised for the monitor, given its `earliest`
/// certificate. A monitor's own threshold replaces the warnings for the certificates that it covers.
fn is_applicable(spec: &MonitorSpec, earliest: Option<&Certificate>, now: Timestamp) -> bool {
    let warn = &spec.warn;
    if warn.certificate_days.is_some() || warn.certificate_share.is_some() {
        let covers_chain = warn.chain_days.is_some() || warn.chain_share.is_some();
        let is_due_leaf = |cert: &Certificate| !cert.is_intermediate && cert.warnings_due(now) > 0;
        if covers_chain || earliest.is_some_and(is_due_leaf) {
            return false;
        }
    }
    spec.enabled && !spec.invert && spec.tls.verify && spec.http.verify
}

/// Plans the monitor's certificate warning at `now`.
pub fn plan(input: &Input<'_>, now: Timestamp) -> Plan {
    let (condition, warning_state) = certificate_condition(input, now);
    // The incident's `stage` is the number of expiry warnings so far. Copy it from the monitor,
    // where that count is stored.
    let stage = Details { stage: input.warning_state.count, ..Details::default() };
    let open = input.open_incident.map(|open| OpenIncident { details: stage, ..open.clone() });
    Plan { change: reconcile(open.as_ref(), condition, now), warning_state }
}

fn certificate_condition(input: &Input<'_>, now: Timestamp) -> (Condition, Option<WarningState>) {
    let Input { spec, warning_state, open_incident, .. } = *input;
    let unchanged = (Condition::Unchanged, Some(warning_state));

    let earliest = input.certificates.values().flatten().min();
    if !input.is_enabled || !is_applicable(spec, earliest, now) {
        let resolution = resolution_for(spec, "certificate expiry warnings were turned off");
        return (
            resolution.resolve_without_recovery(IncidentCloseReason::RuleDisabled),
            spec.enabled.then(WarningState::default),
        );
    }
    if input.certificates.is_empty() {
        return unchanged;
    }
    let Some(earliest) = earliest else {
        return (
            resolution_for(spec, "the monitor no longer uses TLS")
                .resolve_without_recovery(IncidentCloseReason::SubjectChanged),
            None,
        );
    };

    let due_warnings =
        WarningState { expires_at: earliest.expires_at, count: earliest.warnings_due(now) };
    if due_warnings.count > 0
        && (open_incident.is_none() || due_warnings.expires_at <= warning_state.expires_at)
    {
        let should_warn =
            open_incident.map_or(!input.is_down(), |_| due_warnings.count > warning_state.count);
        return if should_warn {
            (expiry_warning(input, earliest, now).into(), Some(due_warnings))
        } else {
            unchanged
        };
    }

    let next_state = (due_warnings.expires_at - now <= TRACKING_WINDOW).then(WarningState::default);
    let Some(incident) = open_incident else { return (Condition::Unchanged, next_state) };
    match resolve_warning(input, incident, earliest, now) {
        Some(condition) => (condition, next_state),
        None => unchanged,
    }
}

/// Resolves a warning once no region with a result sees the expiring certificate. Returns `None`
/// while waiting for the regions that reported the certificate.
fn resolve_warning(
    input: &Input<'_>,
    incident: &OpenIncident,
    earliest: &Certificate,
    now: Timestamp,
) -> Option<Condition> {
    let renewed_regions = region_views(input, |_| false, "", now);
    let failed_regions = FailedRegion::filter_by_state(&incident.regions, &[RegionState::Degraded]);
    let proof = Proof::from_regions(&failed_regions, &renewed_regions);
    if proof.is_none() {
        if failed_regions.iter().any(|failure| input.voters.contains(&failure.region)) {
            return None;
        }
        let reason = "the regions that reported the expiring certificate were removed";
        let resolution = resolution_for(input.spec, reason);
        return Some(resolution.resolve_without_recovery(IncidentCloseReason::RegionsRemoved));
    }

    let host = &incident.details.certificate_host;
    let expires_at =
        input.certificates.values().flatten().filter_map(|cert| cert.expiry_on(host)).min();
    if expires_at.is_none() && !host.is_empty() && !earliest.host.is_empty() {
        let reason = format!("the monitor no longer connects to {}", sanitise_line(host));
        let resolution = resolution_for(input.spec, &reason);
        return Some(resolution.resolve_without_recovery(IncidentCloseReason::SubjectChanged));
    }

    let expiry_date = format_utc(expires_at.unwrap_or(earliest.expires_at));
    let reason = format!("certificate renewed, valid until {expiry_date}");
    Some(resolution_for(input.spec, &reason).resolve_if_recovered(proof))
}

fn resolution_for(spec: &MonitorSpec, reason: &str) -> Resolution {
    Resolution {
        severity: severity(Verdict::Degraded, Scope::Global, &spec.labels),
        ..Resolution::for_warning(format!("{}: {reason}", spec.name), reason)
    }
}

fn expiry_warning(input: &Input<'_>, certificate: &Certificate, now: Timestamp) -> Failure {
    let remaining = certificate.expires_at - now;
    let mut noun =
        if certificate.is_intermediate { "intermediate certificate" } else { "certificate" }
            .to_owned();
    if !certificate.host.is_empty() && certificate.host != target_host(&input.spec.target) {
        noun = format!("{noun} of {}", sanitise_line(&certificate.host));
    }
    let expiry = if remaining > TimeDelta::ZERO {
        format!("{noun} expires in {}", format_elapsed(remaining))
    } else {
        format!("{noun} has expired")
    };
    let regions = region_views(input, |cert| cert.warnings_due(now) > 0, &expiry, now);
    let is_global = regions.iter().all(|region| region.state == RegionState::Degraded);

    // Keep the widest scope so far. The second expiry warning must rank as worse than the first,
    // even if fewer regions now see the certificate.
    let scope = if is_global { Scope::Global } else { Scope::Regional };
    let scope = input.open_incident.map_or(scope, |incident| incident.scope.max(scope));

    let summary = format!("{}: {expiry} ({})", input.spec.name, format_utc(certificate.expires_at));
    let reason = "expiry warnings start with 14 days left (or 10% of the certificate's lifetime), and repeat when a quarter of that time remains";
    Failure {
        verdict: Verdict::Degraded,
        scope,
        severity: severity(Verdict::Degraded, scope, &input.spec.labels),
        regions,
        details: Details {
            stage: certificate.warnings_due(now),
            certificate_host: certificate.host.clone(),
            ..Details::default()
        },
        notify: NotifyPolicy::IfNewOrWorse { delay: input.group_wait },
        ..Failure::warning(&Reason::CertificateDays.as_str(), summary, now, reason)
    }
}

/// Builds the region states, marking a region as degraded if its certificate satisfies
/// `is_expiring`.
fn region_views(
    input: &Input<'_>,
    is_expiring: impl Fn(&Certificate) -> bool,
    expiry: &str,
    now: Timestamp,
) -> Vec<RegionView> {
    let since = input.open_incident.map_or(now, |incident| incident.started_at);
    let view = |(region, certificate): (&String, &Option<Certificate>)| {
        let expires_soon = certificate.as_ref().is_some_and(&is_expiring);
        RegionView {
            region: region.clone(),
            region_id: None,
            state: if expires_soon { RegionState::Degraded } else { RegionState::Up },
            since: expires_soon.then_some(since),
            reason: expires_soon.then(|| Reason::CertificateDays.as_str()),
            message: expires_soon.then(|| format!("{expiry}, expected a renewal")),
            failure: expires_soon.then(|| Box::new(Observed::Summary(expiry.to_owned()).into())),
        }
    };
    input.certificates.iter().map(view).collect()
}

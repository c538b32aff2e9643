//! Automatically warns about certificates that expire soon, without affecting the verdict.
//!
//! The first warning is sent when 14 days or a tenth of the certificate's lifetime remain,
//! whichever is shorter. The second is sent when a quarter of that time remains. Replacing the
//! certificate resolves the incident.

use super::{Change, Closing, Condition, Details, Failure, Notify, Open, follow, severity};
use crate::correlation::{RegionState, RegionView, Scope, Verdict};
use crate::recovery::{Ending, FailedRegion, Proof};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{elapsed, utc};
use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Reason;
use std::collections::{BTreeMap, BTreeSet};

const DAY_MS: TimeDelta = TimeDelta::from_days(1);
const FIRST_WARNING_MS: TimeDelta = TimeDelta::from_days(14);
/// How long before expiry a certificate starts being tracked. Starting early lets all monitors that
/// share the certificate reach the first warning together.
pub const WATCHED_MS: TimeDelta = FIRST_WARNING_MS.saturating_add(DAY_MS);

/// A certificate observed by a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Certificate {
    pub expires_at: Timestamp,
    /// The certificate's total validity period, or `None` if the agent is too old to report it.
    pub lifetime_ms: Option<TimeDelta>,
}

/// The expiry warnings already raised for a monitor's certificate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Warned {
    pub expires_at: Timestamp,
    /// Number of warnings raised so far, from 0 to 2.
    pub count: i64,
}

/// The state needed to plan one monitor's certificate warnings.
#[derive(Debug, Clone)]
pub struct Input<'a> {
    pub spec: &'a MonitorSpec,
    /// Whether automatic certificate warnings are enabled for this installation.
    pub is_on: bool,
    /// The earliest-expiring certificate in each region's latest checks, or `None` if the checks
    /// passed without a certificate. Regions without conclusive checks are omitted.
    pub seen: BTreeMap<String, Option<Certificate>>,
    /// Names of the voting regions. Only used if an incident is open.
    pub voters: BTreeSet<String>,
    pub warned: Warned,
    pub open: Option<&'a Open>,
    /// Whether the monitor is down, in which case new warnings are deferred.
    pub is_down: bool,
    pub group_wait_ms: TimeDelta,
}

/// The planned changes to one monitor's certificate warnings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub change: Option<Change>,
    /// The state to store, or `None` if the certificate no longer needs tracking.
    pub warned: Option<Warned>,
}

impl Certificate {
    /// Returns how many warnings should have been raised by `now`.
    fn warnings(self, now: Timestamp) -> i64 {
        let first = self.lifetime_ms.map_or(FIRST_WARNING_MS, |ms| FIRST_WARNING_MS.min(ms / 10));
        let left = self.expires_at - now;
        i64::from(left <= first) + i64::from(left <= first / 4)
    }
}

/// Returns `true` if automatic certificate warnings apply to the monitor.
pub fn applies(spec: &MonitorSpec) -> bool {
    let has_own = spec.warn.certificate_days.is_some() || spec.warn.certificate_share.is_some();
    spec.enabled && !has_own && !spec.invert && spec.tls.verify && spec.http.verify
}

/// Plans the monitor's certificate warning at `now`.
pub fn plan(input: &Input<'_>, now: Timestamp) -> Plan {
    let (condition, warned) = condition(input, now);
    // Fill in the incident's stage from the warning count, which is stored with the monitor.
    let stage = Details { stage: input.warned.count, ..Details::default() };
    let open = input.open.map(|open| Open { details: stage, ..open.clone() });
    Plan { change: follow(open.as_ref(), condition, now), warned }
}

fn condition(input: &Input<'_>, now: Timestamp) -> (Condition, Option<Warned>) {
    let Input { spec, warned, open, .. } = *input;
    let closing = |what: &str| Closing {
        severity: severity(Verdict::Degraded, Scope::Global, &spec.labels),
        ..Closing::new(format!("{}: {what}", spec.name), what)
    };
    let unchanged = (Condition::Unseen, Some(warned));

    if !input.is_on || !applies(spec) {
        let closing = closing("the automatic warning of its certificate is switched off");
        return (closing.because(Ending::RuleOff), spec.enabled.then(Warned::default));
    }
    if input.seen.is_empty() {
        return unchanged;
    }
    let Some(&first) = input.seen.values().flatten().min() else {
        return (closing("its checks no longer use a certificate").because(Ending::Changed), None);
    };

    let due = Warned { expires_at: first.expires_at, count: first.warnings(now) };
    if due.count > 0 && (open.is_none() || due.expires_at <= warned.expires_at) {
        let is_news = open.map_or(!input.is_down, |_| due.count > warned.count);
        return if is_news { (warning(input, first, now).into(), Some(due)) } else { unchanged };
    }

    let next = (due.expires_at - now <= WATCHED_MS).then(Warned::default);
    let Some(open) = open else { return (Condition::Unseen, next) };
    // At this point, every region with a result sees a renewed certificate.
    let renewed = views(input, |_| false, "", now);
    let failed = FailedRegion::among(&open.regions, &[RegionState::Degraded]);
    match Proof::of_regions(&failed, &renewed) {
        None if failed.iter().any(|it| input.voters.contains(&it.region)) => unchanged,
        None => {
            let what = "the regions that saw its certificate expire no longer check it";
            (closing(what).because(Ending::Rescoped), next)
        }
        proof => {
            let until = utc(due.expires_at);
            let what = format!("its certificate was renewed, and is valid until {until}");
            (closing(&what).if_proven(proof), next)
        }
    }
}

fn warning(input: &Input<'_>, certificate: Certificate, now: Timestamp) -> Failure {
    let left = certificate.expires_at - now;
    let when = match left > TimeDelta::ZERO {
        true => format!("certificate expires in {}", elapsed(left)),
        false => "certificate has expired".to_owned(),
    };
    let regions = views(input, |it| it.warnings(now) > 0, &when, now);
    let is_everywhere = regions.iter().all(|region| region.state == RegionState::Degraded);

    // Never narrow the scope, so that the second warning counts as worse than the first even if
    // fewer regions see it.
    let scope = if is_everywhere { Scope::Global } else { Scope::Regional };
    let scope = input.open.map_or(scope, |open| open.scope.max(scope));

    let summary = format!("{}: its {when} ({})", input.spec.name, utc(certificate.expires_at));
    let reason = "a certificate warns at 14 days or a tenth of its life, and at a quarter of that";
    Failure {
        verdict: Verdict::Degraded,
        scope,
        severity: severity(Verdict::Degraded, scope, &input.spec.labels),
        regions,
        details: Details { stage: certificate.warnings(now), ..Details::default() },
        notify: Notify::IfWorse { wait_ms: input.group_wait_ms },
        ..Failure::warning(&Reason::CertificateDays.as_str(), summary, now, reason)
    }
}

/// Builds the region states, marking a region as degraded if its certificate satisfies
/// `is_expiring`.
fn views(
    input: &Input<'_>,
    expires: impl Fn(Certificate) -> bool,
    when: &str,
    now: Timestamp,
) -> Vec<RegionView> {
    let since = input.open.map_or(now, |open| open.started_at);
    let view = |(region, seen): (&String, &Option<Certificate>)| {
        let expires = seen.is_some_and(&expires);
        RegionView {
            region: region.clone(),
            region_id: None,
            state: if expires { RegionState::Degraded } else { RegionState::Up },
            since: expires.then_some(since),
            reason: expires.then(|| Reason::CertificateDays.as_str()),
            message: expires.then(|| format!("{when}, expected a renewal")),
            failure: expires.then(|| Box::new(Observed::Summary(when.to_owned()).into())),
        }
    };
    input.seen.iter().map(view).collect()
}

//! Warns of a certificate that expires soon, without being asked. No verdict changes.
//!
//! The first notification comes at 14 days or a tenth of the certificate's life, whichever is less.
//! The second comes at a quarter of that. Another certificate resolves the incident.

use super::plan::resolved;
use super::{Change, EventKind, Intent, Open, severity};
use crate::correlation::{RegionState, RegionView, Scope, Verdict};
use crate::notification::NoticeKind;
use crate::time_text::{elapsed, utc};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Reason;
use std::collections::BTreeMap;

const DAY_MS: i64 = 86_400_000;
const FIRST_WARNING_MS: i64 = 14 * DAY_MS;
/// Monitors are watched from this long before the expiry, ms. So all monitors of one certificate
/// reach its first warning together.
pub const WATCHED_MS: i64 = FIRST_WARNING_MS + DAY_MS;

/// A certificate that a check saw.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Certificate {
    pub expires_at: i64,
    /// `None`: its agent is too old to report it.
    pub lifetime_ms: Option<i64>,
}

/// The warnings that a monitor has had of one certificate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Warned {
    pub expires_at: i64,
    /// 0 to 2.
    pub count: i64,
}

/// What the decision about one monitor depends on.
#[derive(Debug, Clone)]
pub struct Input<'a> {
    pub spec: &'a MonitorSpec,
    /// Whether the installation warns at all.
    pub is_on: bool,
    /// Of each region's newest checks, the certificate that expires first. `None`: they succeeded
    /// without one. Regions whose checks say nothing are left out.
    pub seen: BTreeMap<String, Option<Certificate>>,
    pub warned: Warned,
    pub open: Option<&'a Open>,
    /// Whether the monitor is down. A new warning then waits.
    pub is_down: bool,
    pub group_wait_ms: i64,
}

/// The decision about one monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub change: Option<Change>,
    /// `None`: the monitor need not be watched any more.
    pub warned: Option<Warned>,
}

impl Certificate {
    /// How many warnings are due at `now`.
    fn warnings(self, now: i64) -> i64 {
        let first = self.lifetime_ms.map_or(FIRST_WARNING_MS, |ms| FIRST_WARNING_MS.min(ms / 10));
        let left = self.expires_at - now;
        i64::from(left <= first) + i64::from(left <= first / 4)
    }
}

/// Whether the monitor leaves its certificate to this warning.
pub fn applies(spec: &MonitorSpec) -> bool {
    let has_own = spec.warn.certificate_days.is_some() || spec.warn.certificate_share.is_some();
    spec.enabled && !has_own && !spec.invert && spec.tls.verify && spec.http.verify
}

/// Plans at `now`.
pub fn plan(input: &Input<'_>, now: i64) -> Plan {
    let Input { spec, warned, open, .. } = *input;
    let end = |what: String, warned| {
        let summary = format!("{}: {what}", spec.name);
        Plan { change: open.map(|open| resolved(open, &spec.labels, summary, what, now)), warned }
    };
    let unchanged = Plan { change: None, warned: Some(warned) };
    if !input.is_on || !applies(spec) {
        let what = "the automatic warning of its certificate is switched off";
        return end(what.to_owned(), Some(Warned::default()).filter(|_| spec.enabled));
    }
    if input.seen.is_empty() {
        return unchanged;
    }
    let Some(&first) = input.seen.values().flatten().min() else {
        return end("its checks no longer use a certificate".to_owned(), None);
    };
    let due = Warned { expires_at: first.expires_at, count: first.warnings(now) };
    if due.count == 0 || (open.is_some() && due.expires_at > warned.expires_at) {
        let what =
            format!("its certificate was renewed, and is valid until {}", utc(due.expires_at));
        return end(what, (due.expires_at - now <= WATCHED_MS).then(Warned::default));
    }
    let (kind, notice) = match open {
        None if input.is_down => return unchanged,
        None => (EventKind::Opened, NoticeKind::Opened),
        Some(_) if due.count > warned.count => (EventKind::Widened, NoticeKind::Widened),
        Some(_) => return unchanged,
    };
    let intent = Intent { kind: notice, due_at: now + input.group_wait_ms, quiet: true };
    Plan { change: Some(warning(input, first, (kind, intent), now)), warned: Some(due) }
}

fn warning(
    input: &Input<'_>,
    certificate: Certificate,
    (kind, intent): (EventKind, Intent),
    now: i64,
) -> Change {
    let (cause, left) = (Reason::CertificateDays.as_str(), certificate.expires_at - now);
    let when = match left > 0 {
        true => format!("certificate expires in {}", elapsed(left)),
        false => "certificate has expired".to_owned(),
    };
    let started_at = input.open.map_or(now, |open| open.started_at);
    let view = |(region, seen): (&String, &Option<Certificate>)| {
        let expires = seen.is_some_and(|it| it.warnings(now) > 0);
        RegionView {
            region: region.clone(),
            region_id: None,
            state: if expires { RegionState::Degraded } else { RegionState::Up },
            since: expires.then_some(started_at),
            reason: expires.then(|| cause.to_owned()),
            message: expires.then(|| format!("{when}, expected a renewal")),
        }
    };
    let regions: Vec<RegionView> = input.seen.iter().map(view).collect();
    let is_everywhere = regions.iter().all(|region| region.state == RegionState::Degraded);
    let scope = if is_everywhere { Scope::Global } else { Scope::Regional };
    Change {
        kind,
        verdict: Verdict::Degraded,
        scope,
        severity: severity(Verdict::Degraded, scope, &input.spec.labels),
        cause: Some(cause.to_owned()),
        summary: format!("{}: its {when} ({})", input.spec.name, utc(certificate.expires_at)),
        started_at,
        regions,
        intent: Some(intent),
        reasons: vec![
            "a certificate warns at 14 days or a tenth of its life, and at a quarter of that"
                .to_owned(),
        ],
    }
}

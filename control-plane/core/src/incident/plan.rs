//! Decides how a monitor's incident changes.

use super::severity::with_cause;
use super::{Change, EventKind, Finding, Input, Intent, Open, Plan, flap, outage, sentence, slow};
use crate::correlation::{
    DISTRUSTED, Evaluation, FAILURE_RATE, RegionState, RegionView, Scope, Verdict,
};
use crate::notification::NoticeKind;
use crate::time_text::elapsed;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The shortest time between two changes of nothing but the cause, ms.
const REWORD_AFTER_MS: i64 = 60_000;
/// A result that is older on arrival has waited on its agent, ms.
const LATE_MS: i64 = 5_000;
/// An incident shows the share of a failure rate again when it has grown by this many points.
const GROWN_PERCENT: u32 = 10;

/// Plans the change of the incident at `now`.
pub fn plan(input: &Input, now: i64) -> Plan {
    let (change, settle_until) = change_of(input, now);
    let turns = match &change {
        Some(change) => turns(input, change, now),
        None => input.turns.clone(),
    };
    Plan { change, settle_until, turns }
}

fn change_of(input: &Input, now: i64) -> (Option<Change>, Option<i64>) {
    let evaluation = &input.evaluation;
    let is_slow = slow::is_incident(input.open.as_ref(), evaluation);
    let finding =
        Finding::of(evaluation, input.unknown_since, now).or(is_slow.then_some(Finding::Local));
    let Some(open) = &input.open else {
        let is_present = |finding: &Finding| finding.is_outage() || !evaluation.is_prolonged;
        return (finding.filter(is_present).map(|finding| opened(input, finding, now)), None);
    };
    if let Some(finding) = finding.filter(|finding| outage::begins_beside(open, *finding)) {
        return (Some(opened(input, finding, now)), None);
    }
    let before = Finding::stored(open.verdict, open.scope);
    if evaluation.verdict == Verdict::Unknown {
        // Without data the target is not known to be healthy, so settling starts again.
        let change = match finding.filter(|finding| *finding > before) {
            _ if rests_on_nothing(open, evaluation) => Some(withdrawn(input, open, now)),
            Some(finding) => Some(altered(input, open, (EventKind::Widened, finding), now)),
            None => None,
        };
        return (change, None);
    }
    let is_in_doubt = evaluation.is_in_doubt && (open.paged || open.opening_waits);
    let goes_on = |_: &Finding| is_in_doubt || !outage::has_ended(input, open, now);
    let Some(finding) = finding.filter(goes_on) else {
        return if is_in_doubt { (None, input.settle_until) } else { well(input, open, now) };
    };
    // A slow region that begins to recover or fails once is no news.
    let is_undecided = is_slow && evaluation.slow_at.is_none();
    if is_undecided || (evaluation.is_prolonged && finding == before) {
        return (None, None);
    }
    let kind = match (finding, finding.scope(evaluation)).cmp(&(before, open.scope)) {
        Ordering::Greater => Some(EventKind::Widened),
        Ordering::Less => Some(EventKind::Narrowed),
        Ordering::Equal => changed(open, evaluation, now).then_some(EventKind::Changed),
    };
    (kind.map(|kind| altered(input, open, (kind, finding), now)), None)
}

/// The turns to store after this change.
fn turns(input: &Input, change: &Change, now: i64) -> Vec<flap::Turn> {
    let turned = |is_outage| flap::turned(&input.turns, flap::Turn { at: now, is_outage });
    match (&input.open, change.kind) {
        (Some(open), EventKind::Resolved) if is_no_turn(input, open, now) => {
            input.turns.iter().copied().filter(|turn| turn.at < open.opened_at).collect()
        }
        (Some(open), EventKind::Resolved) if open.is_notified_as_outage() => turned(true),
        (Some(open), EventKind::Resolved) if !open.is_outage() => turned(false),
        // Nobody was notified of this outage, so its turns get no `is_outage`.
        (Some(open), EventKind::Resolved) => flap::turned(
            &flap::unheard(&input.turns, open.opened_at),
            flap::Turn { at: now, is_outage: false },
        ),
        (Some(open), _) if open.paged && returns(open, &input.evaluation) => turned(true),
        // To reach the quorum is a turn, also for an open incident. A further low-priority
        // notification of an open incident is none.
        (open, _) => match change.intent.filter(|intent| intent.kind == NoticeKind::Opened) {
            Some(opens) if !opens.quiet || open.is_none() => turned(!opens.quiet),
            _ => input.turns.clone(),
        },
    }
}

/// Whether an incident that ends does not count for flapping. Otherwise an outage that nobody knows
/// would keep a warning open, and short failures would add up to `notify_after`.
fn is_no_turn(input: &Input, open: &Open, now: i64) -> bool {
    let length = || recovered_at(input, now) - open.started_at;
    let is_ignored = input.notify_after_ms.is_some_and(|least| length() < least);
    over_before(open, &input.evaluation).is_some()
        || (open.is_rate() && !open.is_above_warning)
        || (open.is_above_warning && !open.is_notified_as_outage())
        || (is_ignored && !open.paged && !open.is_noticed)
}

/// Whether an incident below its quorum reaches it, for the first time or again.
fn returns(open: &Open, evaluation: &Evaluation) -> bool {
    open.verdict != Verdict::Down && evaluation.verdict == Verdict::Down
}

/// Resolves the incident, unless it flaps.
fn well(input: &Input, open: &Open, now: i64) -> (Option<Change>, Option<i64>) {
    let evaluation = &input.evaluation;
    let latest = now.saturating_add(input.flap.settle_ms);
    let until = match input.settle_until {
        _ if open.is_rate() && !open.is_above_warning => None,
        // If the clock was set back, the stored time may be too far away.
        Some(until) => Some(until.min(latest)).filter(|until| now < *until),
        None if is_no_turn(input, open, now) => None,
        None => {
            let next = flap::Turn { at: now, is_outage: open.is_notified_as_outage() };
            let flaps = input.flap.flaps(&input.turns, next)
                // An incident that flapped once must settle, however slowly it comes and goes.
                || (open.flaps && input.flap.changes > 0);
            flaps.then_some(latest)
        }
    };
    if until.is_some() {
        return (input.settle_until.is_none().then(|| delayed_resolution(input, open, now)), until);
    }
    let remains = sentence::remains(evaluation);
    let why = match remains {
        None => format!("the verdict is up and no region is down: {}", evaluation.arithmetic()),
        Some(_) => {
            format!("the outage is over, and a warning remains: {}", evaluation.arithmetic())
        }
    };
    let unseen = unseen(open, evaluation);
    let ended_at = recovered_at(input, now);
    let summary = match unseen.is_empty() {
        _ if input.is_rate_off && open.is_rate() => sentence::rate_turned_off(&input.name, open),
        true => sentence::recovered(&input.name, open, ended_at),
        false => sentence::unseen(&input.name, open, &unseen, ended_at),
    };
    let summary = summary + &remains.unwrap_or_default();
    let regions = evaluation.regions.clone();
    let mut over = resolved(open, &input.labels, summary, why, now);
    over.reasons.extend(
        unseen.iter().map(|region| format!("{} saw it fail and has no data now", region.region)),
    );
    (Some(Change { regions, ..over }), None)
}

/// When the failure of an incident that resolves at `now` ended.
pub fn recovered_at(input: &Input, now: i64) -> i64 {
    let Some(open) = &input.open else { return now };
    // After flapping, the target is up since its resolution was first delayed.
    let settled = input.settle_until.map(|until| until - input.flap.settle_ms);
    let is_seen = unseen(open, &input.evaluation).is_empty();
    let recovered = slow::ended_at(open, &input.evaluation).or(input.evaluation.since);
    let seen = over_before(open, &input.evaluation).or(settled).or(recovered);
    let since = input.recovered_at.or(seen.filter(|_| is_seen));
    since.filter(|since| (open.started_at + 1..=now).contains(since)).unwrap_or(now)
}

/// When a failure below the quorum ended, if that was long before its incident opened. After an
/// absence, each region delivers its old results in turn. That is no flapping.
fn over_before(open: &Open, evaluation: &Evaluation) -> Option<i64> {
    let failing: BTreeSet<&str> = failing_regions(&open.regions).map(|(name, _)| name).collect();
    let recovered = evaluation.of(RegionState::Up).filter(|now| failing.contains(&*now.region));
    let is_quiet = !open.is_notified_as_outage() && !open.flaps && open.widest_down.is_none();
    let ended_at = recovered.filter_map(|region| region.since).max();
    ended_at.filter(|at| is_quiet && *at > open.started_at && open.opened_at - at > LATE_MS)
}

/// Regions that saw it fail and have no data now. Nobody knows whether it recovered there.
fn unseen<'a>(open: &Open, evaluation: &'a Evaluation) -> Vec<&'a RegionView> {
    let failing: BTreeSet<&str> = failing_regions(&open.regions).map(|(name, _)| name).collect();
    evaluation.of(RegionState::Unknown).filter(|now| failing.contains(&*now.region)).collect()
}

/// Delays the resolution, and changes nothing else.
fn delayed_resolution(input: &Input, open: &Open, now: i64) -> Change {
    let settle = elapsed(input.flap.settle_ms);
    Change {
        kind: EventKind::Delayed,
        verdict: open.verdict,
        scope: open.scope,
        severity: with_cause((open.verdict, open.scope), open.cause.as_deref(), &input.labels),
        cause: open.cause.clone(),
        summary: format!(
            "{} is flapping: {}, and its incident stays open until it has been up for {settle}",
            input.name,
            match unseen(open, &input.evaluation).is_empty() {
                true => "it is up again",
                false => "it is no longer seen failing",
            }
        ),
        started_at: open.started_at,
        regions: input.evaluation.regions.clone(),
        intent: None,
        reasons: vec![input.evaluation.arithmetic(), too_many(input, open, now)],
    }
}

/// Why it counts as flapping.
fn too_many(input: &Input, open: &Open, now: i64) -> String {
    let within = elapsed(input.flap.within_ms);
    let next = flap::Turn { at: now, is_outage: open.is_notified_as_outage() };
    match (input.flap.counted(&input.turns, next), input.flap.changes) {
        (counted, changes) if counted + 1 >= changes as usize => format!(
            "it opened or resolved {counted} times within {within} already, \
             and {changes} are too many"
        ),
        _ => "it has flapped since it opened and has not settled".to_owned(),
    }
}

/// Whether nobody was notified, and only distrusted agents saw it fail.
fn rests_on_nothing(open: &Open, evaluation: &Evaluation) -> bool {
    let distrusted = |name: &str| {
        let mut regions = evaluation.regions.iter();
        regions.any(|now| now.region == name && now.reason.as_deref() == Some(DISTRUSTED))
    };
    let mut failing = failing_regions(&open.regions).map(|(name, _)| name).peekable();
    !open.paged && evaluation.down == 0 && failing.peek().is_some() && failing.all(distrusted)
}

fn withdrawn(input: &Input, open: &Open, now: i64) -> Change {
    let name = &input.name;
    Change {
        kind: EventKind::Resolved,
        verdict: open.verdict,
        scope: open.scope,
        severity: with_cause((open.verdict, open.scope), open.cause.as_deref(), &input.labels),
        cause: open.cause.clone(),
        summary: format!("{name} failed only for distrusted agents"),
        started_at: open.started_at,
        regions: input.evaluation.regions.clone(),
        intent: open.notified_quietly.then_some(Intent {
            kind: NoticeKind::Resolved,
            due_at: now,
            quiet: true,
        }),
        reasons: vec![
            "the results of distrusted agents do not count".to_owned(),
            input.evaluation.arithmetic(),
        ],
    }
}

/// Why a monitor's incident ends without a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    Deleted,
    Disabled,
    /// The monitor names other regions. Only older versions ended an incident for that.
    Rescoped,
    /// A backup was restored in which nobody had been notified of the incident. The next
    /// checks open another one if the target still fails.
    Restored,
}

impl Ending {
    /// Why a change of the specification ends the incident. `None`: it does not.
    pub fn of(before: &MonitorSpec, after: &MonitorSpec) -> Option<Self> {
        (before.enabled && !after.enabled).then_some(Self::Disabled)
    }
}

/// Resolves the incident of the monitor `name` for another reason than its recovery.
pub fn end(
    name: &str,
    labels: &BTreeMap<String, String>,
    open: &Open,
    ending: Ending,
    now: i64,
) -> Change {
    let (what, why) = match ending {
        Ending::Deleted => ("was deleted", "the monitor was deleted"),
        Ending::Disabled => ("was disabled", "the monitor was disabled"),
        Ending::Rescoped => ("now names other regions", "the monitor names other regions"),
        Ending::Restored => ("was restored from a backup", "a backup was restored"),
    };
    let summary = format!("{name} {what} while its incident was open");
    resolved(open, labels, summary, why.to_owned(), now)
}

fn opened(input: &Input, finding: Finding, now: i64) -> Change {
    let evaluation = &input.evaluation;
    let quiet = finding != Finding::Down;
    let due_at = now + input.group_wait_ms;
    let intent = Some(Intent { kind: NoticeKind::Opened, due_at, quiet });
    let began = match finding {
        Finding::Down | Finding::Degraded => evaluation.since,
        Finding::Local | Finding::Unconfirmed => {
            evaluation.first_failing().or(slow::since(evaluation))
        }
        Finding::NoData => input.unknown_since,
    };
    change(input, (EventKind::Opened, finding), began.unwrap_or(now), intent, "")
}

fn altered(input: &Input, open: &Open, (kind, finding): (EventKind, Finding), now: i64) -> Change {
    let evaluation = &input.evaluation;
    let returns = returns(open, evaluation);
    // A region that only lost its data does not fail.
    let grew =
        failing_regions(&evaluation.regions).count() > failing_regions(&open.regions).count();
    let everywhere = evaluation.scope == Some(Scope::Global) && grew;
    let is_total = open.is_rate() && !evaluation.is_rate();
    let is_scattered = evaluation.is_rate() || evaluation.is_in_doubt;
    let is_wider = returns || (everywhere && open.notified != Some(Scope::Global));
    let news = is_total || (is_wider && !is_scattered);
    let flaps = || input.flap.flaps(&input.turns, flap::Turn { at: now, is_outage: true });
    let later = now + input.group_wait_ms;
    let is_worse = finding > Finding::stored(open.verdict, open.scope);
    let (intent, why_silent) = if finding != Finding::Down {
        // What remains of an outage gets its own incident.
        let intent = Intent { kind: NoticeKind::Opened, due_at: later, quiet: true };
        let is_new_rate = evaluation.is_rate() && !open.is_rate();
        let is_new = is_new_rate || (is_worse && (finding.is_outage() || !open.is_outage()));
        let is_news = !open.paged && is_new;
        (is_news.then_some(intent), "it did not get worse")
    } else if open.opening_waits {
        (None, "the notification that waits will include it")
    } else if !open.paged {
        (Some(Intent { kind: NoticeKind::Opened, due_at: later, quiet: false }), "")
    } else if open.widening_waits {
        (None, "the notification that waits will include it")
    } else if !news {
        (None, "people were notified of this before")
    } else if (returns || open.notified.is_none()) && flaps() {
        (None, "it fails and recovers too often to notify people each time")
    } else {
        // Other regions follow within moments, and the same notification covers them.
        let due_at = if returns { later } else { now };
        (Some(Intent { kind: NoticeKind::Widened, due_at, quiet: false }), "")
    };
    // People are notified of an outage that began with the quorum, not with the first region.
    let degrades = finding == Finding::Degraded && intent.is_some() && !open.is_noticed;
    let begins = degrades || (returns && !open.paged && !open.opening_waits);
    let began = evaluation.since.filter(|_| begins);
    let started_at = began.unwrap_or(open.started_at);
    let mut change = change(input, (kind, finding), started_at, intent, why_silent);
    if let Some(before) = began.map(|began| began - open.started_at).filter(|before| *before > 0) {
        let before = elapsed(before);
        change.reasons.push(format!("before that, it failed below its quorum for {before}"));
    }
    change
}

fn change(
    input: &Input,
    (kind, finding): (EventKind, Finding),
    started_at: i64,
    intent: Option<Intent>,
    why_silent: &str,
) -> Change {
    let evaluation = &input.evaluation;
    let (verdict, scope) = (evaluation.verdict, finding.scope(evaluation));
    let cause = match finding {
        Finding::NoData => Finding::missing(evaluation),
        _ => cause(input.open.as_ref(), evaluation),
    };
    Change {
        kind,
        verdict,
        scope,
        severity: with_cause((verdict, scope), cause.as_deref(), &input.labels),
        cause,
        summary: sentence::failure(&input.name, finding, evaluation),
        started_at,
        regions: evaluation.regions.clone(),
        intent,
        reasons: vec![evaluation.arithmetic(), paging(intent, finding, why_silent)],
    }
}

pub(super) fn resolved(
    open: &Open,
    labels: &BTreeMap<String, String>,
    summary: String,
    why: String,
    now: i64,
) -> Change {
    let is_outage = open.paged || open.opening_waits;
    let intent = (is_outage || open.notified_quietly).then_some(Intent {
        kind: NoticeKind::Resolved,
        due_at: now,
        quiet: !is_outage,
    });
    let widest_down = open.widest_down.filter(|_| open.is_outage());
    let verdict = if widest_down.is_some() { Verdict::Down } else { open.verdict };
    // A resolved incident shows its worst verdict and scope.
    let scope = widest_down.unwrap_or(open.scope);
    Change {
        kind: EventKind::Resolved,
        verdict,
        scope,
        severity: with_cause((verdict, scope), open.cause.as_deref(), labels),
        cause: open.cause.clone(),
        summary,
        started_at: open.started_at,
        regions: open.regions.clone(),
        intent,
        reasons: vec![why, paging(intent, Finding::Down, "nobody was notified of its beginning")],
    }
}

fn paging(intent: Option<Intent>, finding: Finding, why_silent: &str) -> String {
    match (intent, finding) {
        (Some(_), Finding::Local) => {
            "below the quorum, only routes with the scope `local` are notified".to_owned()
        }
        (Some(Intent { kind, .. }), _) => format!("a notification is planned ({kind})"),
        (None, _) => why_silent.to_owned(),
    }
}

/// Whether the cause or the failing regions changed. A region that only loses its data, or has data
/// again, is no change.
fn changed(open: &Open, evaluation: &Evaluation, now: i64) -> bool {
    let shares = percent_failing(&open.regions).zip(percent_failing(&evaluation.regions));
    let has_grown = shares.is_some_and(|(before, now)| now >= before + GROWN_PERCENT);
    let reworded = (has_grown || open.cause != cause(Some(open), evaluation))
        && now - open.changed_at >= REWORD_AFTER_MS;
    reworded
        || open.is_rate() != evaluation.is_rate()
        || !failing_regions(&open.regions).eq(failing_regions(&evaluation.regions))
}

/// The most frequent cause. If the regions that are down give none at the moment, the cause stays.
/// An outage never takes the cause of a warning.
fn cause(open: Option<&Open>, evaluation: &Evaluation) -> Option<String> {
    let before = open.and_then(|open| open.cause.clone());
    let is_failure = evaluation.verdict != Verdict::Degraded
        && evaluation.of(RegionState::Down).any(|region| region.reason.is_some());
    match !is_failure && !evaluation.is_rate() && open.is_some_and(Open::is_outage) {
        true => before,
        false => evaluation.cause.clone().or(before.filter(|_| evaluation.down > 0)),
    }
}

/// The share with which the message of a failure rate begins.
fn percent_failing(regions: &[RegionView]) -> Option<u32> {
    let region = regions.iter().find(|region| region.reason.as_deref() == Some(FAILURE_RATE))?;
    region.message.as_deref()?.split(' ').next()?.parse().ok()
}

fn failing_regions(regions: &[RegionView]) -> impl Iterator<Item = (&str, RegionState)> {
    regions
        .iter()
        .filter(|region| matches!(region.state, RegionState::Down | RegionState::Degraded))
        .map(|region| (region.region.as_str(), region.state))
}

//! Tracks a backtest's incidents in memory, mirroring how the database stores them.

use super::{Outage, Page};
use crate::correlation::{Evaluation, RegionState, RegionView, Scope, Verdict};
use crate::ids::IncidentId;
use crate::incident::{Change, Ending, EventKind, Input, Open, OutagePhase, Plan, end, flap, plan};
use crate::notification::NoticeKind;
use crate::paging::{self, Candidate, Send, SuppressionReason, Traits, Waiting};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::{BTreeMap, BTreeSet};

/// Simulates the sequence of incidents for one monitor under one policy.
#[derive(Debug)]
pub(super) struct Line {
    group_wait_ms: TimeDelta,
    name: String,
    labels: BTreeMap<String, String>,
    /// The times at which incidents opened or resolved, used to detect flapping.
    turns: Vec<flap::Turn>,
    /// The earliest time at which the incident may resolve, if the monitor is flapping.
    settle_until: Option<Timestamp>,
    verdict: Verdict,
    notify_after_ms: TimeDelta,
    /// When due notifications were last checked.
    looked_at: Timestamp,
    /// All incidents so far. Verdict changes apply to the most recent open incident.
    incidents: Vec<Incident>,
}

#[derive(Debug)]
struct Incident {
    open: Open,
    /// Sequence number of the latest timeline event.
    event: i64,
    waiting: Vec<Waiting>,
    /// Whether the opening notification is being delayed by `notify_after`.
    is_suppressed: bool,
    /// Whether users have already been notified that the outage is global.
    is_known_global: bool,
    outage: Outage,
}

impl Line {
    pub(super) fn new(group_wait_ms: TimeDelta) -> Self {
        Self {
            group_wait_ms,
            name: String::new(),
            labels: BTreeMap::new(),
            turns: Vec::new(),
            settle_until: None,
            verdict: Verdict::Unknown,
            notify_after_ms: TimeDelta::ZERO,
            looked_at: Timestamp::MIN,
            incidents: Vec::new(),
        }
    }

    pub(super) fn into_outages(self) -> Vec<Outage> {
        self.incidents.into_iter().map(|incident| incident.outage).collect()
    }

    /// Returns when the next notification or delayed resolution is due.
    ///
    /// Overdue notifications are ignored, because they are waiting for the verdict to change.
    pub(super) fn next_due(&self) -> Option<Timestamp> {
        let waiting = self.incidents.iter().flat_map(|incident| &incident.waiting);
        let due = waiting.map(|intent| intent.due_at).chain(self.settle_until);
        due.filter(|at| *at > self.looked_at).min()
    }

    /// Runs the incident planner on `evaluation` and applies the resulting change.
    pub(super) fn decide(&mut self, spec: &MonitorSpec, evaluation: Evaluation, now: Timestamp) {
        if self.name != spec.name || self.labels != spec.labels {
            self.name.clone_from(&spec.name);
            self.labels.clone_from(&spec.labels);
        }

        let first_failing = evaluation.first_failing();
        self.verdict = evaluation.verdict;
        self.notify_after_ms = TimeDelta::from_millis(spec.policy.notify_after_ms());

        // A backtest compares policies, so it ignores incidents about missing data.
        let input = Input {
            open: self.running().map(|incident| incident.open.clone()),
            turns: self.turns.clone(),
            settle_until: self.settle_until,
            ..Input::new(spec, evaluation, self.group_wait_ms)
        };
        let Plan { change, settle_until, turns } = plan(&input, now);
        (self.settle_until, self.turns) = (settle_until, turns);

        let Some(change) = change else { return };
        let is_over = change.kind() == EventKind::Resolved;
        self.apply(change, first_failing, now);
        if is_over && input.open.is_some_and(|open| open.is_outage()) {
            self.decide(spec, input.evaluation, now);
        }
    }

    /// Closes all open incidents because the monitor is no longer being checked.
    pub(super) fn end(&mut self, ending: Ending, now: Timestamp) {
        while let Some(open) = self.running().map(|incident| incident.open.clone()) {
            let Some(change) = end(&self.name, &self.labels, &open, ending, now) else { return };
            self.settle_until = None;
            self.apply(change, None, now);
        }
    }

    /// Sends the notifications that are due, without considering any other monitors.
    pub(super) fn settle(&mut self, now: Timestamp) {
        self.looked_at = now;
        let waits = |incident: &Incident| !incident.waiting.is_empty();
        if !self.incidents.iter().any(waits) {
            return;
        }

        let all = (0u128..).zip(&self.incidents).filter(|(_, incident)| waits(incident));
        let candidates = all.map(|(index, incident)| self.candidate(index, incident)).collect();
        let plan = paging::plan(&paging::Input { candidates, ..paging::Input::default() }, now);
        let at = |id: IncidentId| usize::try_from(id.as_u128()).unwrap_or(usize::MAX);

        for send in &plan.sends {
            let Some(incident) = self.incidents.get_mut(at(send.incident_id)) else { continue };
            incident.settled(|event| event == send.event_number || send.folded.contains(&event));
            incident.tell(send, now);
            incident.note(now);
        }

        for suppressed in &plan.suppressions {
            let Some(incident) = self.incidents.get_mut(at(suppressed.incident_id)) else {
                continue;
            };
            let notify_at = incident.open.started_at + self.notify_after_ms;
            if suppressed.reason == SuppressionReason::NotifyAfter {
                incident.waiting.iter_mut().for_each(|intent| intent.due_at = notify_at);
                incident.is_suppressed = true;
                incident.refresh();
            }
        }

        for fold in &plan.folds {
            let Some(incident) = self.incidents.get_mut(at(fold.incident_id)) else { continue };
            incident.settled(|event| fold.events.contains(&event));
            incident.note(now);
        }
    }

    fn candidate(&self, index: u128, incident: &Incident) -> Candidate {
        let resolved = incident.outage.resolved_at.is_some();
        Candidate {
            incident_id: IncidentId::from_u128(index),
            subject: SubjectKind::Monitor,
            name: self.name.clone(),
            verdict: self.verdict,
            scope: incident.open.scope,
            started_at: incident.open.started_at,
            resolved,
            paged: incident.open.is_announced(),
            is_unheard: false,
            failed_at: None,
            group: None,
            waiting: incident.waiting.clone(),
            traits: Traits::default(),
            parents: Vec::new(),
            interval_ms: TimeDelta::ZERO,
            recheck_ms: TimeDelta::ZERO,
            suppression: None,
            others_healthy_at: None,
            notified_by_region: false,
            before_upgrade: false,
            found_late: false,
            recovers: false,
            is_collected: false,
            was_covered: false,
            severity: None,
            notify_at: (self.notify_after_ms > TimeDelta::ZERO)
                .then(|| incident.open.started_at + self.notify_after_ms),
            ended_at: incident.outage.resolved_at,
        }
    }

    fn running(&self) -> Option<&Incident> {
        self.incidents.iter().rfind(|incident| incident.outage.resolved_at.is_none())
    }

    fn apply(&mut self, change: Change, first_failing: Option<Timestamp>, now: Timestamp) {
        if change.kind() == EventKind::Opened {
            self.incidents.push(Incident::opened(&change, now));
        }
        if let Some(incident) =
            self.incidents.iter_mut().rfind(|it| it.outage.resolved_at.is_none())
        {
            incident.change(change, first_failing, now);
        }
    }
}

impl Incident {
    fn opened(change: &Change, now: Timestamp) -> Self {
        Self {
            open: Open::new(change.verdict, change.scope, change.started_at, now),
            event: 0,
            waiting: Vec::new(),
            is_suppressed: false,
            is_known_global: false,
            outage: Outage {
                opened_at: now,
                resolved_at: None,
                first_failed_at: change.started_at,
                verdict: change.verdict,
                scope: change.scope,
                cause: None,
                regions: Vec::new(),
                summary: String::new(),
                pages: Vec::new(),
                acknowledged: false,
            },
        }
    }

    /// Applies `change` in the same way as the database would.
    fn change(&mut self, change: Change, first_failing: Option<Timestamp>, now: Timestamp) {
        self.open.flaps = change.flaps(self.open.flaps);
        let relapses = self.open.details.relapses;
        self.open.details = change.details().clone();

        let outage = &mut self.outage;
        outage.first_failed_at =
            first_failing.unwrap_or(Timestamp::MAX).min(outage.first_failed_at);
        if change.kind() == EventKind::Resolved {
            outage.resolved_at = Some(now);
        }
        if (badness(change.verdict), change.scope) >= (badness(outage.verdict), outage.scope) {
            (outage.verdict, outage.scope) = (change.verdict, change.scope);
        }
        if change.kind() != EventKind::Resolved {
            let failing: BTreeSet<String> =
                outage.regions.drain(..).chain(failing_regions(&change.regions)).collect();
            outage.regions = failing.into_iter().collect();
        }
        outage.cause.clone_from(&change.cause);
        outage.summary = change.summary;

        (self.open.verdict, self.open.scope) = (change.verdict, change.scope);
        self.open.started_at = change.started_at;
        self.is_known_global &=
            change.verdict == Verdict::Down && self.open.details.relapses == relapses;
        self.open.cause = change.cause;
        self.open.regions = change.regions;

        self.note(now);
        if let Some(intent) = change.intent {
            self.waiting.push(Waiting {
                event_number: self.event,
                kind: intent.kind,
                due_at: intent.due_at,
                quiet: intent.quiet,
            });
        }
        self.refresh();
    }

    fn tell(&mut self, send: &Send, now: Timestamp) {
        // Backtests only compare notifications about outages and failure rates.
        let is_news = match send.kind {
            NoticeKind::Resolved => send.opening_included || !self.outage.pages.is_empty(),
            _ if send.quiet => self.open.is_rate(),
            _ => !self.is_known_global,
        };

        if send.quiet {
            // Backtests have no routes, so failures below the quorum notify nobody.
            self.open.stays_warning |= self.open.verdict == Verdict::Degraded;
        } else {
            self.open.phase = OutagePhase::Announced;
            self.is_known_global |= self.open.scope == Scope::Global;
        }
        if !is_news {
            return;
        }

        self.outage.pages.push(Page {
            at: now,
            kind: send.kind,
            opening_included: send.opening_included,
            scope: self.open.scope,
            regions: failing_regions(&self.open.regions).collect(),
        });
    }

    /// Removes the pending notifications whose event number satisfies `is_handled`.
    fn settled(&mut self, is: impl Fn(i64) -> bool) {
        self.waiting.retain(|intent| !is(intent.event_number));
        self.refresh();
    }

    /// Adds an event to the timeline.
    fn note(&mut self, now: Timestamp) {
        self.event += 1;
        self.open.changed_at = now;
        if self.open.verdict == Verdict::Down {
            self.open.widest_down = self.open.widest_down.max(Some(self.open.scope));
        }
    }

    fn refresh(&mut self) {
        let waits = self.waiting.iter().any(|it| it.kind == NoticeKind::Opened && !it.quiet);
        self.is_suppressed &= waits;
        self.open.phase =
            OutagePhase::new(self.open.is_announced(), waits.then_some(self.is_suppressed));
    }
}

fn badness(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Down => 2,
        Verdict::Degraded => 1,
        Verdict::Up | Verdict::Unknown => 0,
    }
}

fn failing_regions(regions: &[RegionView]) -> impl Iterator<Item = String> + '_ {
    let is_failing =
        |region: &&RegionView| matches!(region.state, RegionState::Down | RegionState::Degraded);
    regions.iter().filter(is_failing).map(|region| region.region.clone())
}

//! Derives what visitors see of a component from the states of its monitors.

use super::{Component, ComponentState};
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::incident::{Incident, Track};
use crate::recovery::Proof;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorHistory, State, Timeline};
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::probes::domain;
use std::ops::Range;

/// An incident that opens this long after its outage started was detected late. This leaves time
/// for a second scheduled check at the default interval and timeout.
const LATE_DETECTION: TimeDelta = TimeDelta::from_secs(75);

/// Warnings about a future expiry. They can last for weeks without affecting visitors.
static EXPIRY_WARNINGS: [Reason; 3] =
    [Reason::CertificateDays, Reason::ChainDays, Reason::Of(&domain::EXPIRING)];

/// The monitor data needed to render a status page.
#[derive(Debug, Clone)]
pub struct StatusMonitorData {
    pub verdict: Verdict,
    /// When the current verdict started.
    pub since: Timestamp,
    pub is_paused: bool,
    /// Whether a job missed its deadline during maintenance, and its next run isn't overdue yet.
    pub is_awaiting_run: bool,
    /// Whether the monitor was deleted, in which case only its history is used.
    pub is_deleted: bool,
    /// The state of each region. Only loaded if the monitor isn't up or has an open incident.
    pub evaluation: Option<Evaluation>,
    pub open_incidents: Vec<Incident>,
    pub history: MonitorHistory,
}

/// The state of one monitor, as far as visitors are concerned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PublicState {
    Paused,
    /// There is no data, and no sign of a failure.
    Unknown,
    Maintenance,
    Up(Proof),
    /// Some checks, addresses or regions are failing, or there is a warning that the component shows.
    Degraded,
    /// The monitor failed, and nothing proves that it is healthy. Unlike `Unknown`, this also
    /// outranks other monitors that are degraded or in maintenance.
    Unresolved,
    Down,
}

/// Returns the state of `component`, given those of its monitors that still exist.
pub(super) fn component_state(
    component: &Component,
    monitors: &[&StatusMonitorData],
    outage_delay: TimeDelta,
    now: Timestamp,
) -> ComponentState {
    let monitor_state =
        |monitor: &&StatusMonitorData| match monitor.public_state(component, outage_delay, now) {
            PublicState::Up(_) if component.show_warnings && monitor.has_service_warning() => {
                PublicState::Degraded
            }
            state => state,
        };
    let states = Vec::from_iter(monitors.iter().map(monitor_state));

    let has_missing_monitor = monitors.len() < component.monitors.len();
    let has_proof = states.iter().any(|state| matches!(state, PublicState::Up(_)));
    if states.contains(&PublicState::Down) {
        ComponentState::Disrupted
    } else if states.contains(&PublicState::Unresolved) {
        ComponentState::Unknown
    } else if states.contains(&PublicState::Degraded) {
        ComponentState::Degraded
    } else if states.contains(&PublicState::Maintenance) {
        ComponentState::Maintenance
    } else if has_missing_monitor || states.is_empty() || states.contains(&PublicState::Unknown) {
        ComponentState::Unknown
    } else if has_proof {
        ComponentState::Up
    } else {
        ComponentState::Paused
    }
}

impl StatusMonitorData {
    /// Returns the history without hidden warnings, and without outages that were too brief to show.
    pub(super) fn public_timeline(
        &self,
        component: &Component,
        outage_delay: TimeDelta,
        now: Timestamp,
    ) -> Timeline {
        let is_brief = |span: &Range<Timestamp>| {
            self.history.verdicts.outages(span.clone()).next().is_some_and(|outage| {
                let is_measured = outage.start <= span.start && span.end <= outage.end;
                is_measured
                    && !self.is_outage_public(outage.start..outage.end.min(now), outage_delay)
            })
        };
        let timeline = self.history.corrected_timeline();
        let spans = timeline.spans(Timestamp::MIN..Timestamp::MAX);
        let changes = spans.map(|(span, state)| match state {
            State::Degraded if !component.show_warnings => (span.start, State::Up),
            State::Down if is_brief(&span) => (span.start, State::Up),
            _ => (span.start, state),
        });
        changes.collect()
    }

    /// Visitors see an outage after `outage_delay`. They see it at once if it outlasts a maintenance
    /// window, or continues an earlier outage.
    fn is_outage_public(&self, outage: Range<Timestamp>, outage_delay: TimeDelta) -> bool {
        let Range { start, end } = outage;
        let previous_state = self.history.verdicts.state_at(start - TimeDelta::MILLISECOND);
        end - start >= outage_delay
            || self.history.maintenance.iter().any(|window| (start..=end).contains(&window.end))
            || matches!(previous_state, State::Down | State::Unresolved)
    }

    fn public_state(
        &self,
        component: &Component,
        outage_delay: TimeDelta,
        now: Timestamp,
    ) -> PublicState {
        if self.is_paused {
            return PublicState::Paused;
        }
        if self.is_awaiting_run
            || self.history.maintenance.iter().any(|window| window.contains(&now))
        {
            return PublicState::Maintenance;
        }

        let state = match self.verdict {
            Verdict::Down => self.outage_state(component, outage_delay, now),
            _ => self.state_without_outage(now),
        };
        let is_partial = self.evaluation.as_ref().is_some_and(Evaluation::is_partial_failure);
        if is_partial && state != PublicState::Down { PublicState::Degraded } else { state }
    }

    /// Returns `true` if the monitor is degraded for a reason other than an upcoming expiry.
    fn has_service_warning(&self) -> bool {
        let cause = self.evaluation.as_ref().and_then(|fresh| fresh.cause.as_deref());
        let is_expiry =
            cause.and_then(Reason::parse).is_some_and(|reason| EXPIRY_WARNINGS.contains(&reason));
        self.verdict == Verdict::Degraded && !is_expiry
    }

    /// Returns the state to show visitors while the monitor's verdict is not `down`.
    fn state_without_outage(&self, now: Timestamp) -> PublicState {
        // After a monitor is edited, its stored verdict is out of date until checks resume, so the
        // fresh evaluation must have data too.
        let has_data = self.verdict != Verdict::Unknown
            && (self.evaluation.as_ref()).is_none_or(|fresh| fresh.verdict != Verdict::Unknown);
        let proof = Proof::from_history(&self.history.verdicts, now).filter(|_| has_data);

        let is_failing =
            |region: &RegionView| matches!(region.state, RegionState::Down | RegionState::Degraded);
        let has_failing_region =
            self.evaluation.iter().flat_map(|fresh| &fresh.regions).any(is_failing);
        let has_down_region = self
            .evaluation
            .iter()
            .flat_map(|fresh| &fresh.regions)
            .any(|region| region.state == RegionState::Down);
        let mut outages = self.open_incidents.iter().filter(|incident| incident.is_visible());
        let has_open_outage = outages.clone().next().is_some();
        let has_recovered = outages.all(|incident| {
            self.evaluation.as_ref().and_then(|fresh| incident.recovery_proof(fresh)).is_some()
        });

        match proof {
            Some(proof) if has_recovered => PublicState::Up(proof),
            Some(_) if has_failing_region => PublicState::Degraded,
            // One healthy region that returns doesn't end an outage that other regions still report.
            _ if !has_recovered || (has_open_outage && has_failing_region) => {
                PublicState::Unresolved
            }
            _ if has_down_region || self.history.verdicts.state_at(now) >= State::Unresolved => {
                PublicState::Unresolved
            }
            _ => PublicState::Unknown,
        }
    }

    /// Returns the state to show visitors while the monitor is down.
    ///
    /// For `outage_delay` after an outage starts, the page keeps showing the previous state.
    fn outage_state(
        &self,
        component: &Component,
        outage_delay: TimeDelta,
        now: Timestamp,
    ) -> PublicState {
        let outages =
            self.open_incidents.iter().filter(|incident| incident.verdict == Verdict::Down);
        let opened_at = outages.clone().map(|incident| incident.opened_at).min();
        let start = outages.map(|incident| incident.started_at).fold(self.since, Timestamp::min);
        let recorded_outage =
            self.history.verdicts.outages(start - TimeDelta::MILLISECOND..start).next();
        let start = recorded_outage.map_or(start, |outage| outage.start);

        if self.is_outage_public(start..now, outage_delay) {
            return PublicState::Down;
        }

        let before_outage = start - TimeDelta::MILLISECOND;
        let is_warning = |incident: &Incident| {
            (incident.track, incident.verdict) == (Track::Verdict, Verdict::Degraded)
                && !incident.is_visible()
        };
        let hides_warning = !component.show_warnings && self.open_incidents.iter().any(is_warning);
        match self.history.verdicts.state_at(before_outage) {
            State::Degraded if !hides_warning => PublicState::Degraded,
            // The page had no data until late results filled the gap, and they mustn't turn it green.
            _ if opened_at.is_some_and(|at| at - start >= LATE_DETECTION) => {
                PublicState::Unresolved
            }
            // Without data from just before the outage, it may have started much earlier.
            _ => Proof::from_history(&self.history.verdicts, before_outage)
                .map_or(PublicState::Unresolved, PublicState::Up),
        }
    }
}

//! A monitor's uptime history: the measured verdicts and users' manual corrections.

use super::{State, Timeline};
use crate::correlation::FAILURE_RATE;
use crate::ids::{CorrectionId, IncidentId};
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
use std::ops::Range;

/// How a manual correction affects uptime.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CorrectionKind {
    Exclude,
    Outage,
}
string_enum!(
    /// How the correction affects uptime. `exclude`: the period counts as neither uptime nor downtime. `outage`: the period counts as downtime.
    CorrectionKind,
    "correction type",
    Exclude = "exclude",
    Outage = "outage"
);

/// A user's adjustment to uptime. Corrections never modify the stored verdict history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManualCorrection {
    pub id: CorrectionId,
    pub kind: CorrectionKind,
    pub time: Range<Timestamp>,
    pub reason: String,
}

/// The share of a monitor's checks that failed during one period of a partial outage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailureShare {
    pub time: Range<Timestamp>,
    pub basis_points: u32,
}

/// An incident during which the monitor was down, or had an unconfirmed or partial outage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutageIncident {
    pub id: IncidentId,
    /// The incident's time range. An open incident ends at `Timestamp::MAX`.
    pub time: Range<Timestamp>,
    pub acknowledged_at: Option<Timestamp>,
    pub resolved_at: Option<Timestamp>,
    pub cause: Option<String>,
    /// A short description of the failure, such as `HTTP 503`.
    pub error: Option<String>,
    /// Whether the relevant channels have been, or are about to be, notified of the incident.
    pub is_notified: bool,
    /// Whether the monitor is still failing or the incident's notification is pending.
    pub is_open: bool,
    /// Whether the incident was closed without a recovery.
    pub is_unrecovered: bool,
}

impl OutageIncident {
    pub fn is_partial(&self) -> bool {
        self.cause.as_deref() == Some(FAILURE_RATE)
    }
}

/// The data from which a monitor's uptime is calculated.
#[derive(Debug, Clone, Default)]
pub struct MonitorHistory {
    pub verdicts: Timeline,
    /// The periods of partial outages, sorted by end time.
    pub failure_shares: Vec<FailureShare>,
    /// Sorted maintenance periods, including the outage tails that extend them (see `tail.rs`).
    pub maintenance: Vec<Range<Timestamp>>,
    /// Manual corrections, sorted by start time.
    pub corrections: Vec<ManualCorrection>,
}

impl MonitorHistory {
    /// Returns the verdict timeline, with the failed share in place of a partial outage's verdict.
    pub fn verdicts_with_shares(&self) -> Timeline {
        let mut changes = Vec::new();
        let mut previous_end = Timestamp::MIN;
        for FailureShare { time, basis_points } in &self.failure_shares {
            // Periods can overlap while a long recalculation is in progress.
            changes.push((time.start.max(previous_end), State::PartlyDown(*basis_points)));
            changes.push((time.end, State::Unchecked));
            previous_end = time.end;
        }
        self.verdicts.zip_with(&Timeline::from_iter(changes), |verdict, share| {
            match (verdict, share) {
                (State::Degraded | State::Down, State::PartlyDown(_)) => share,
                _ => verdict,
            }
        })
    }

    /// Returns the timeline with partial outages and maintenance windows applied.
    pub fn measured_timeline(&self) -> Timeline {
        self.verdicts_with_shares().overlay(&self.maintenance, State::Maintenance)
    }

    /// Returns the timeline with both maintenance and corrections applied. Manually added outages
    /// take precedence over all other states.
    pub fn corrected_timeline(&self) -> Timeline {
        let manual_outages =
            Timeline::from_ranges(&self.correction_ranges(CorrectionKind::Outage), State::Down);
        let measured = self.measured_timeline();
        let mut excluded_ranges = self.correction_ranges(CorrectionKind::Exclude);
        // Users copy an outage's times in whole seconds, which would leave its last milliseconds.
        for range in &mut excluded_ranges {
            let last_instant = range.end - TimeDelta::MILLISECOND..range.end;
            if let Some((outage, State::Down | State::PartlyDown(_))) =
                measured.spans(last_instant).next()
                && outage.end.floor(TimeDelta::from_secs(1)) == range.end
            {
                range.end = outage.end;
            }
        }
        measured.overlay(&excluded_ranges, State::Excluded).zip_with(&manual_outages, Ord::max)
    }

    /// Returns `true` if the monitor was down or degraded at any time in `range`.
    pub fn was_failing(&self, range: Range<Timestamp>) -> bool {
        self.verdicts.spans(range).any(|(_, state)| matches!(state, State::Down | State::Degraded))
    }

    /// Marks a heartbeat monitor's faults as unknown during `downtime`, in which no control plane
    /// could have received the ping that ends them.
    ///
    /// Healthy time is unaffected, because a successful ping is valid until the next deadline.
    pub fn mark_pings_lost(&mut self, downtime: &Range<Timestamp>) {
        let gap = Timeline::from_ranges(std::slice::from_ref(downtime), State::Unknown);
        let verdicts = self.verdicts.zip_with(&gap, |state, gap| match (state, gap) {
            (State::Down | State::Degraded, State::Unknown) => State::Unknown,
            _ => state,
        });
        self.verdicts = verdicts.mark_unresolved_outages();
    }

    /// Returns the time ranges of the corrections of the given `kind`.
    pub fn correction_ranges(&self, kind: CorrectionKind) -> Vec<Range<Timestamp>> {
        self.corrections
            .iter()
            .filter(|correction| correction.kind == kind)
            .map(|correction| correction.time.clone())
            .collect()
    }
}

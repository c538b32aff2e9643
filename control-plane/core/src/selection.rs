//! Selects the monitors that an SLO, report or correction applies to.
//!
//! A name selects the entire history of each monitor that has that name, or had it when deleted.
//! Labels select only the periods during which a monitor had those labels.

use crate::ids::MonitorId;
use crate::notification::coverage::{Identity, periods};
use crate::notification::{Labels, check_labels, has_labels};
use crate::time::Timestamp;
use crate::uptime::{ManualCorrection, joined, overlap};
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;
use std::ops::Range;

/// Maximum number of monitor names in a selection. Use labels to select more monitors.
pub const NAMES: usize = 200;

/// Selects monitors that match both the names and the labels. An empty field matches every monitor.
#[derive(Debug, Clone, Copy)]
pub struct Selection<'a> {
    pub monitors: &'a [String],
    pub labels: &'a Labels,
}

/// A current or deleted monitor.
#[derive(Debug, Clone)]
pub struct KnownMonitor {
    pub id: MonitorId,
    /// The monitor's names and labels over time, oldest first.
    pub identities: Vec<Identity>,
    pub deleted_at: Option<Timestamp>,
}

impl KnownMonitor {
    /// Returns the monitor's current name, or its last name if it was deleted.
    pub fn name(&self) -> Option<&String> {
        self.identities.last().map(|last| &last.name)
    }

    pub fn existed_before(&self, at: Timestamp) -> bool {
        self.identities.first().is_some_and(|first| first.since < at)
    }
}

/// A monitor matched by a [`Selection`].
#[derive(Debug, Clone)]
pub struct Member<'a> {
    pub monitor: &'a KnownMonitor,
    /// The periods during which the monitor is selected, each with its name and labels at the time.
    /// Never empty.
    pub parts: Vec<(Range<Timestamp>, &'a Identity)>,
}

impl<'a> Member<'a> {
    /// Returns the monitor's name and labels in the last selected period.
    pub fn identity(&self) -> &'a Identity {
        self.parts[self.parts.len() - 1].1
    }

    /// Returns `true` if this monitor is selected whenever `other` is.
    pub fn covers(&self, other: &Member<'_>) -> bool {
        let own = self.times();
        other.times().iter().all(|time| own.iter().any(|it| overlap(it, time) == *time))
    }

    /// Groups the selected periods by the value that `label` had at the time.
    pub fn times_by_value(&self, label: &str) -> BTreeMap<&'a str, Vec<Range<Timestamp>>> {
        let mut times: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (time, identity) in &self.parts {
            if let Some(value) = identity.labels.get(label) {
                times.entry(value.as_str()).or_default().push(time.clone());
            }
        }
        times
    }

    /// Returns the time ranges during which the monitor is selected.
    pub fn times(&self) -> Vec<Range<Timestamp>> {
        joined(self.parts.iter().map(|(time, _)| time.clone()).collect())
    }
}

impl ManualCorrection {
    /// Restricts the correction to the periods in `identities` during which the monitor had
    /// `labels`.
    pub fn while_labelled(&self, labels: &Labels, identities: &[Identity]) -> Vec<Self> {
        let labelled = periods(identities).filter(|(_, it)| has_labels(&it.labels, labels));
        let times = joined(labelled.map(|(period, _)| overlap(&period, &self.time)).collect());
        times.into_iter().map(|time| Self { time, ..self.clone() }).collect()
    }
}

impl Selection<'_> {
    /// Returns the monitors that match at any time within `range`.
    pub fn members<'a>(
        &self,
        known: &'a [KnownMonitor],
        range: &Range<Timestamp>,
    ) -> Vec<Member<'a>> {
        let member = |monitor: &'a KnownMonitor| {
            let name = monitor.name()?;
            if !self.monitors.is_empty() && !self.monitors.contains(name) {
                return None;
            }

            let life = range.start..monitor.deleted_at.map_or(range.end, |at| at.min(range.end));
            let parts = periods(&monitor.identities)
                .map(|(period, identity)| (overlap(&period, &life), identity))
                .filter(|(time, it)| !time.is_empty() && has_labels(&it.labels, self.labels));
            Some(Member { monitor, parts: parts.collect() }).filter(|it| !it.parts.is_empty())
        };
        known.iter().filter_map(member).collect()
    }

    /// Returns all validation errors. This doesn't check that the monitors exist.
    pub fn check(&self) -> Vec<FieldProblem> {
        let mut problems = check_labels(self.labels, "labels");
        if self.monitors.len() > NAMES {
            let rule = format!("must be at most {NAMES} monitors; use a label for more");
            problems.push(FieldProblem::new("monitors", rule));
        }

        let wrong = self.monitors.iter().take(NAMES).enumerate().filter(|(_, it)| !is_slug(it));
        problems
            .extend(wrong.map(|(at, _)| FieldProblem::new(format!("monitors[{at}]"), NAME_RULE)));
        problems
    }

    /// Like [`Self::validate`], but also rejects an empty selection.
    pub fn check_required(&self) -> Vec<FieldProblem> {
        match self.monitors.is_empty() && self.labels.is_empty() {
            true => {
                vec![FieldProblem::new("monitors", "must name a monitor, unless `labels` is set")]
            }
            false => self.check(),
        }
    }
}

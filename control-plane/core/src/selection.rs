//! Selects the monitors of an objective, a report or a correction.
//!
//! A name selects the whole past of the monitors that have it, or were deleted with it. Labels
//! select the times in which a monitor had them.

use crate::ids::MonitorId;
use crate::notification::coverage::{Identity, periods};
use crate::notification::{Labels, check_labels, has_labels};
use crate::time::Timestamp;
use crate::uptime::{ManualCorrection, joined, overlap};
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;
use std::ops::Range;

/// Names in one selection. Labels can select more.
pub const NAMES: usize = 200;

/// A monitor must match both fields. An empty one matches every monitor.
#[derive(Debug, Clone, Copy)]
pub struct Selection<'a> {
    pub monitors: &'a [String],
    pub labels: &'a Labels,
}

/// A monitor that exists or existed.
#[derive(Debug, Clone)]
pub struct KnownMonitor {
    pub id: MonitorId,
    /// In order, up to the present one.
    pub identities: Vec<Identity>,
    pub deleted_at: Option<Timestamp>,
}

impl KnownMonitor {
    /// Its present name, or the last one of a deleted monitor.
    pub fn name(&self) -> Option<&String> {
        self.identities.last().map(|last| &last.name)
    }

    pub fn existed_before(&self, at: Timestamp) -> bool {
        self.identities.first().is_some_and(|first| first.since < at)
    }
}

/// A selected monitor.
#[derive(Debug, Clone)]
pub struct Member<'a> {
    pub monitor: &'a KnownMonitor,
    /// The times in which it is selected, each with its name and labels then. Never empty.
    pub parts: Vec<(Range<Timestamp>, &'a Identity)>,
}

impl<'a> Member<'a> {
    /// Its last name and labels while it is selected.
    pub fn identity(&self) -> &'a Identity {
        self.parts[self.parts.len() - 1].1
    }

    /// Whether it is selected at all times at which `other` is.
    pub fn covers(&self, other: &Member<'_>) -> bool {
        let own = self.times();
        other.times().iter().all(|time| own.iter().any(|it| overlap(it, time) == *time))
    }

    /// The times in which it had each value of a label.
    pub fn times_by_value(&self, label: &str) -> BTreeMap<&'a str, Vec<Range<Timestamp>>> {
        let mut times: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (time, identity) in &self.parts {
            if let Some(value) = identity.labels.get(label) {
                times.entry(value.as_str()).or_default().push(time.clone());
            }
        }
        times
    }

    /// The times in which it is selected.
    pub fn times(&self) -> Vec<Range<Timestamp>> {
        joined(self.parts.iter().map(|(time, _)| time.clone()).collect())
    }
}

impl ManualCorrection {
    /// The parts of it in which a monitor with these `identities` had these `labels`.
    pub fn while_labelled(&self, labels: &Labels, identities: &[Identity]) -> Vec<Self> {
        let labelled = periods(identities).filter(|(_, it)| has_labels(&it.labels, labels));
        let times = joined(labelled.map(|(period, _)| overlap(&period, &self.time)).collect());
        times.into_iter().map(|time| Self { time, ..self.clone() }).collect()
    }
}

impl Selection<'_> {
    /// The monitors that are selected at some time within `range`.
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

    /// Every rule that it breaks. Whether its monitors exist is not checked here.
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

    /// Like [`Self::check`], for a selection that must not be empty.
    pub fn check_required(&self) -> Vec<FieldProblem> {
        match self.monitors.is_empty() && self.labels.is_empty() {
            true => {
                vec![FieldProblem::new("monitors", "must name a monitor, unless `labels` is set")]
            }
            false => self.check(),
        }
    }
}

//! Aggregates the scores of many comparison cases.

use super::judge::Score;
use super::kind::Kind;
use super::label::{Due, Label};
use super::punctual::Punctuality;
use serde::Serialize;
use std::collections::BTreeMap;

/// The results of one alerting rule across all cases.
#[derive(Debug, Clone, Serialize)]
pub struct Standing {
    pub name: String,
    /// Describes which of HyperVerge's results the rule was given, or `None` if it ran its own
    /// checks.
    pub saw: Option<&'static str>,
    /// Number of checks that the rule ran or whose results it used.
    pub probes: u64,
    /// Totals over all faults, except those in which faulty agents form a quorum on their own.
    pub total: Tally,
    /// A breakdown of `total` by campaign. Incomplete campaigns are omitted.
    pub campaigns: Vec<Tally>,
    pub kinds: BTreeMap<&'static str, Tally>,
    /// Number of false alerts caused by agent faults.
    pub agents_pages: u64,
    /// Number of false alerts caused by a quorum of faulty agents, which voting can't distinguish
    /// from an outage.
    pub quorum_pages: u64,
    /// Number of false alerts caused by control plane faults.
    pub our_pages: u64,
}

/// The score of one alerting rule in one case.
#[derive(Debug, Clone)]
pub(super) struct Scored {
    pub(super) name: String,
    pub(super) saw: Option<&'static str>,
    pub(super) score: Score,
    /// Number of checks that the rule ran or whose results it used.
    pub(super) probes: u64,
}

/// Alert statistics for a set of cases.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Tally {
    /// Number of faults that require an alert.
    pub due: u64,
    /// Number of required alerts that arrived in time.
    pub paged: u64,
    /// Number of faults that require an alert, but whose first alert arrived too late.
    pub late: u64,
    /// Number of faults that must not trigger an alert.
    pub not_due: u64,
    /// Number of faults of any kind that triggered a false alert.
    pub wronged: u64,
    pub wrong: u64,
    /// Number of faults for which an alert is optional.
    pub between: u64,
    pub between_paged: u64,
    /// Number of correct alerts for the faults counted in `detected`.
    pub right: u64,
    /// Total number of notifications of any kind, across all faults.
    pub notices: u64,
    /// Number of notifications that are warnings about monitors not confirmed down by a quorum.
    pub warnings: u64,
    /// Sorted delays from the start of a fault to its alert, in milliseconds, excluding the group
    /// wait.
    #[serde(skip)]
    pub delays: Vec<i64>,
    #[serde(skip)]
    pub waits: Vec<i64>,
    pub punctuality: Punctuality,
    pub delay_median_ms: Option<i64>,
    pub delay_p95_ms: Option<i64>,
    pub wait_median_ms: Option<i64>,
}

impl Standing {
    pub(super) fn new(of: &Scored) -> Self {
        Self {
            name: of.name.clone(),
            saw: of.saw,
            probes: 0,
            total: Tally::default(),
            campaigns: Vec::new(),
            kinds: BTreeMap::new(),
            agents_pages: 0,
            quorum_pages: 0,
            our_pages: 0,
        }
    }

    /// Adds a case's score. `campaign` is the zero-based index of the case's campaign, or `None` if
    /// that campaign is incomplete.
    pub(super) fn add(
        &mut self,
        kind: Kind,
        label: &Label,
        scored: &Scored,
        campaign: Option<usize>,
    ) {
        let score = &scored.score;
        self.probes += scored.probes;
        self.kinds.entry(kind.name()).or_default().add(label, score);
        if kind.is_quorum_of_agents() {
            self.quorum_pages += score.wrong;
            return;
        }

        self.total.add(label, score);
        if let Some(campaign) = campaign {
            let many = self.campaigns.len().max(campaign + 1);
            self.campaigns.resize(many, Tally::default());
            self.campaigns[campaign].add(label, score);
        }

        if kind.is_agents() {
            self.agents_pages += score.wrong;
        }
        if kind == Kind::Ours {
            self.our_pages += score.wrong;
        }
    }

    pub(super) fn finish(&mut self) {
        self.total.finish();
        self.kinds.values_mut().for_each(Tally::finish);
        self.campaigns.iter_mut().for_each(Tally::finish);
    }
}

impl Tally {
    fn add(&mut self, label: &Label, score: &Score) {
        let came = u64::from(score.found());
        match label.due {
            Due::Page => {
                self.due += 1;
                self.paged += came;
                self.late += u64::from(score.late());
                self.time(label, score);
            }
            Due::NoPage => self.not_due += 1,
            Due::Either => {
                self.between += 1;
                self.between_paged += came;
            }
        }

        self.wronged += u64::from(score.wrong > 0);
        self.wrong += score.wrong;
        self.notices += score.notices;
        self.warnings += score.warnings;
    }

    fn time(&mut self, label: &Label, score: &Score) {
        let Some(delay) = score.delay else { return };
        self.right += score.right;
        self.delays.push(delay);
        self.waits.push(score.waited);
        self.punctuality.add(label, score);
    }

    fn finish(&mut self) {
        self.delays.sort_unstable();
        self.waits.sort_unstable();
        self.punctuality.finish();
        self.delay_median_ms = quantile(&self.delays, 50);
        self.delay_p95_ms = quantile(&self.delays, 95);
        self.wait_median_ms = quantile(&self.waits, 50);
    }

    /// Returns the fraction of alerted faults that required an alert, or `None` if there were no
    /// alerts.
    pub fn precision(&self) -> Option<f64> {
        share(self.paged, self.paged + self.wronged)
    }

    /// Returns the fraction of required alerts that arrived in time.
    pub fn recall(&self) -> Option<f64> {
        share(self.paged, self.due)
    }

    /// Returns the mean number of correct alerts per detected fault.
    pub fn pages_per_fault(&self) -> Option<f64> {
        share(self.right, self.paged)
    }
}

/// Returns the given percentile of `sorted`, using the nearest-rank method.
pub(super) fn quantile(sorted: &[i64], percent: usize) -> Option<i64> {
    let rank = (sorted.len() * percent).div_ceil(100).max(1);
    sorted.get(rank - 1).copied()
}

#[expect(clippy::cast_precision_loss, reason = "counts of cases")]
pub(super) fn share(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_values_that_occurred() {
        assert_eq!(quantile(&[], 50), None);
        assert_eq!(quantile(&[7], 95), Some(7));
        let ten: Vec<i64> = (1..=10).collect();
        assert_eq!((quantile(&ten, 50), quantile(&ten, 95)), (Some(5), Some(10)));
    }
}

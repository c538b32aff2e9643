//! Aggregates the scores of many comparison cases.

use super::kind::Kind;
use super::label::{AlertExpectation, Label};
use super::scoring::Score;
use super::timeliness::Timeliness;
use serde::Serialize;
use std::collections::BTreeMap;

/// The results of one alerting rule across all cases.
#[derive(Debug, Clone, Serialize)]
pub struct RuleSummary {
    pub name: String,
    /// Describes which of HyperVerge's results the rule was given, or `None` if it ran its own
    /// checks.
    #[serde(rename = "saw")]
    pub input_description: Option<&'static str>,
    /// Number of checks that the rule ran or whose results it used.
    pub probes: u64,
    /// Totals over all faults, except those that break enough agents to look like a real outage.
    pub total: Tally,
    /// A breakdown of `total` by seed. Seeds for which only some faults were run are omitted.
    pub campaigns: Vec<Tally>,
    #[serde(rename = "kinds")]
    pub by_kind: BTreeMap<&'static str, Tally>,
    /// Number of false alerts caused by agent faults.
    #[serde(rename = "agents_pages")]
    pub agent_fault_alerts: u64,
    /// Number of false alerts sent when enough agents were faulty to mark a monitor as down.
    /// Counting failing regions can't distinguish this from a real outage.
    #[serde(rename = "quorum_pages")]
    pub faulty_quorum_alerts: u64,
    /// Number of false alerts caused by control plane faults.
    #[serde(rename = "our_pages")]
    pub control_plane_fault_alerts: u64,
}

/// The score of one alerting rule in one case.
#[derive(Debug, Clone)]
pub(super) struct RuleScore {
    pub(super) name: String,
    pub(super) input_description: Option<&'static str>,
    pub(super) score: Score,
    /// Number of checks that the rule ran or whose results it used.
    pub(super) probes: u64,
}

/// Alert statistics for a set of cases.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Tally {
    /// Number of faults that require an alert.
    #[serde(rename = "due")]
    pub alert_required: u64,
    /// Number of required alerts that arrived in time.
    #[serde(rename = "paged")]
    pub detected: u64,
    /// Number of faults that require an alert, but whose first alert arrived too late.
    #[serde(rename = "late")]
    pub detected_late: u64,
    /// Number of faults that must not trigger an alert.
    #[serde(rename = "not_due")]
    pub alert_forbidden: u64,
    /// Number of faults of any kind that triggered a false alert.
    #[serde(rename = "wronged")]
    pub faults_with_false_alerts: u64,
    #[serde(rename = "wrong")]
    pub false_alerts: u64,
    /// Number of faults for which an alert is optional.
    #[serde(rename = "between")]
    pub alert_optional: u64,
    #[serde(rename = "between_paged")]
    pub optional_detected: u64,
    /// Number of correct alerts for the faults counted in `detected`.
    #[serde(rename = "right")]
    pub correct_alerts: u64,
    /// Total number of notifications of any kind, across all faults.
    #[serde(rename = "notices")]
    pub notification_count: u64,
    /// Number of warnings sent about monitors that aren't down in enough regions to confirm an
    /// outage.
    pub warnings: u64,
    /// Sorted delays from the start of a fault to its alert, in milliseconds, excluding the group
    /// wait.
    #[serde(skip)]
    pub delays: Vec<i64>,
    #[serde(skip)]
    pub group_waits: Vec<i64>,
    #[serde(rename = "punctuality")]
    pub timeliness: Timeliness,
    pub delay_median_ms: Option<i64>,
    pub delay_p95_ms: Option<i64>,
    pub wait_median_ms: Option<i64>,
}

impl RuleSummary {
    pub(super) fn new(score: &RuleScore) -> Self {
        Self {
            name: score.name.clone(),
            input_description: score.input_description,
            probes: 0,
            total: Tally::default(),
            campaigns: Vec::new(),
            by_kind: BTreeMap::new(),
            agent_fault_alerts: 0,
            faulty_quorum_alerts: 0,
            control_plane_fault_alerts: 0,
        }
    }

    /// Adds the score for one fault scenario. `campaign` is the zero-based index of the scenario's
    /// seed, or `None` if only some of that seed's faults were run.
    pub(super) fn add(
        &mut self,
        kind: Kind,
        label: &Label,
        rule_score: &RuleScore,
        campaign: Option<usize>,
    ) {
        let score = &rule_score.score;
        self.probes += rule_score.probes;
        self.by_kind.entry(kind.name()).or_default().add(label, score);
        if kind.affects_agent_quorum() {
            self.faulty_quorum_alerts += score.false_alerts;
            return;
        }

        self.total.add(label, score);
        if let Some(campaign) = campaign {
            let len = self.campaigns.len().max(campaign + 1);
            self.campaigns.resize(len, Tally::default());
            self.campaigns[campaign].add(label, score);
        }

        if kind.is_agent_fault() {
            self.agent_fault_alerts += score.false_alerts;
        }
        if kind == Kind::ControlPlane {
            self.control_plane_fault_alerts += score.false_alerts;
        }
    }

    pub(super) fn finish(&mut self) {
        self.total.finish();
        self.by_kind.values_mut().for_each(Tally::finish);
        self.campaigns.iter_mut().for_each(Tally::finish);
    }
}

impl Tally {
    fn add(&mut self, label: &Label, score: &Score) {
        let detected = u64::from(score.is_detected());
        match label.expectation {
            AlertExpectation::Required => {
                self.alert_required += 1;
                self.detected += detected;
                self.detected_late += u64::from(score.is_late());
                self.record_delay(label, score);
            }
            AlertExpectation::Forbidden => self.alert_forbidden += 1,
            AlertExpectation::Optional => {
                self.alert_optional += 1;
                self.optional_detected += detected;
            }
        }

        self.faults_with_false_alerts += u64::from(score.false_alerts > 0);
        self.false_alerts += score.false_alerts;
        self.notification_count += score.notification_count;
        self.warnings += score.warnings;
    }

    fn record_delay(&mut self, label: &Label, score: &Score) {
        let Some(delay) = score.delay else { return };
        self.correct_alerts += score.correct_alerts;
        self.delays.push(delay);
        self.group_waits.push(score.group_wait_ms);
        self.timeliness.add(label, score);
    }

    fn finish(&mut self) {
        self.delays.sort_unstable();
        self.group_waits.sort_unstable();
        self.timeliness.finish();
        self.delay_median_ms = quantile(&self.delays, 50);
        self.delay_p95_ms = quantile(&self.delays, 95);
        self.wait_median_ms = quantile(&self.group_waits, 50);
    }

    /// Returns the fraction of alerted faults that required an alert, or `None` if there were no
    /// alerts.
    pub fn precision(&self) -> Option<f64> {
        ratio(self.detected, self.detected + self.faults_with_false_alerts)
    }

    /// Returns the fraction of required alerts that arrived in time.
    pub fn recall(&self) -> Option<f64> {
        ratio(self.detected, self.alert_required)
    }

    /// Returns the mean number of correct alerts per detected fault.
    pub fn alerts_per_fault(&self) -> Option<f64> {
        ratio(self.correct_alerts, self.detected)
    }
}

/// Returns the given percentile of `sorted`, using the nearest-rank method.
pub(super) fn quantile(sorted: &[i64], percent: usize) -> Option<i64> {
    let rank = (sorted.len() * percent).div_ceil(100).max(1);
    sorted.get(rank - 1).copied()
}

#[expect(clippy::cast_precision_loss, reason = "counts of cases")]
pub(super) fn ratio(part: u64, total: u64) -> Option<f64> {
    (total > 0).then(|| part as f64 / total as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantile_uses_nearest_rank() {
        assert_eq!(quantile(&[], 50), None);
        assert_eq!(quantile(&[7], 95), Some(7));
        let values: Vec<i64> = (1..=10).collect();
        assert_eq!((quantile(&values, 50), quantile(&values, 95)), (Some(5), Some(10)));
    }
}

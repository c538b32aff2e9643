//! A typical Prometheus rule for `blackbox_exporter`, with notifications sent through Alertmanager.
//!
//! Based on `dist/rules/blackbox/blackbox-exporter.yml` in awesome-prometheus-alerts at a853318:
//! `expr: probe_success == 0` and `for: 1m`, with one series per target and prober. Each check
//! counts as a scrape. Rules are evaluated every 15 seconds, as in the configuration shipped with
//! Prometheus (the built-in default is one minute). A series disappears after five minutes without
//! a sample.

use super::alertmanager::{AlertGroup, Labels};
use super::counts_as_failure;
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RuleAlert};
use hyperverge_control_core::notification::NoticeKind;
use std::collections::{BTreeMap, BTreeSet};

const PENDING_PERIOD_MS: i64 = 60_000;
const EVALUATION_INTERVAL_MS: i64 = 15_000;
const LOOKBACK_MS: i64 = 300_000;

/// Alerts when a probe has been failing for one minute.
#[derive(Debug, Default)]
pub struct Prometheus {
    /// The latest sample of each series: its time and whether the probe failed.
    samples: BTreeMap<Labels, (i64, bool)>,
    /// When the alert expression became true for each series.
    pending_since: BTreeMap<Labels, i64>,
    /// When each alert started firing.
    firing_since: BTreeMap<Labels, i64>,
    evaluated_at: i64,
    group: AlertGroup,
}

impl Prometheus {
    fn evaluate(&mut self, now: i64) {
        self.evaluated_at = now;
        let failing_series: BTreeSet<Labels> = self
            .samples
            .iter()
            .filter(|(_, (at, is_failure))| *is_failure && now - at < LOOKBACK_MS)
            .map(|(labels, _)| *labels)
            .collect();

        self.pending_since.retain(|labels, _| failing_series.contains(labels));
        self.firing_since.retain(|labels, _| failing_series.contains(labels));
        for labels in failing_series {
            let since = *self.pending_since.entry(labels).or_insert(now);
            if now - since >= PENDING_PERIOD_MS {
                self.firing_since.entry(labels).or_insert(now);
            }
        }
    }
}

impl Rule for Prometheus {
    fn name(&self) -> &'static str {
        "Prometheus and Alertmanager"
    }

    fn observe(&mut self, result: &StoredResult, _: &Fleet<'_>, now: i64, _: &mut Vec<RuleAlert>) {
        let Some(is_failure) = counts_as_failure(result, now) else { return };
        self.samples.insert((result.monitor, result.agent), (now, is_failure));
    }

    fn tick(&mut self, _: &Fleet<'_>, now: i64, alerts: &mut Vec<RuleAlert>) {
        if now - self.evaluated_at >= EVALUATION_INTERVAL_MS {
            self.evaluate(now);
        }

        let Some(flush) = self.group.update(self.firing_since.clone(), now) else { return };
        if flush.resolved {
            alerts.push(RuleAlert {
                kind: NoticeKind::Resolved,
                monitors: Vec::new(),
                group_wait_ms: 0,
            });
        }

        // The failure was detected when the first alert fired, so the time since then counts as
        // group wait.
        let Some(first_fired_at) = flush.new_alerts.iter().map(|(_, since)| *since).min() else {
            return;
        };
        let monitors: BTreeSet<_> =
            flush.new_alerts.iter().map(|((monitor, _), _)| *monitor).collect();
        alerts.push(RuleAlert {
            kind: NoticeKind::Opened,
            monitors: monitors.into_iter().collect(),
            group_wait_ms: now - first_fired_at,
        });
    }
}

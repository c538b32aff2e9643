//! Converts Prometheus scrape intervals and timeouts to monitor settings.

use super::relabel::Labels;
use crate::draft::{Draft, DurationValue};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::TIMEOUT_MIN;
use serde::Deserialize;
use std::time::Duration;

/// The default `scrape_timeout` in Prometheus, which matches our default monitor timeout.
const DEFAULT_SCRAPE_TIMEOUT: Duration = Duration::from_secs(10);
/// The margin that the exporter subtracts from the scrape timeout to get the probe timeout.
const TIMEOUT_OFFSET: Duration = Duration::from_millis(500);

#[derive(Default, Clone, Deserialize)]
#[serde(default)]
pub(super) struct ScrapeTiming {
    pub(super) scrape_interval: Option<DurationValue>,
    pub(super) scrape_timeout: Option<DurationValue>,
}

impl ScrapeTiming {
    pub(super) fn from_labels(labels: &Labels) -> Self {
        let parse_label = |label: &str| labels.get(label)?.parse().ok().map(DurationValue::Literal);
        Self {
            scrape_interval: parse_label("__scrape_interval__"),
            scrape_timeout: parse_label("__scrape_timeout__"),
        }
    }

    pub(super) fn with_defaults(self, defaults: &Self) -> Self {
        Self {
            scrape_interval: self.scrape_interval.or_else(|| defaults.scrape_interval.clone()),
            scrape_timeout: self.scrape_timeout.or_else(|| defaults.scrape_timeout.clone()),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.scrape_interval.is_none() && self.scrape_timeout.is_none()
    }

    /// Sets the monitor's interval and timeout. The timeout is the shorter of the module timeout
    /// and the scrape timeout.
    pub(super) fn apply_to(self, draft: &mut Draft) {
        let module_timeout = draft.spec.timeout;
        draft.set_interval_and_timeout(self.scrape_interval, self.scrape_timeout);
        let scrape_timeout = draft
            .spec
            .timeout
            .map_or(DEFAULT_SCRAPE_TIMEOUT, |span| span.0)
            .min(draft.spec.interval.0);
        let max_timeout = Span(scrape_timeout.saturating_sub(TIMEOUT_OFFSET).max(TIMEOUT_MIN));
        draft.spec.timeout = match module_timeout.filter(|timeout| *timeout < max_timeout) {
            None if scrape_timeout == DEFAULT_SCRAPE_TIMEOUT => None,
            shorter_timeout => shorter_timeout.or(Some(max_timeout)),
        };
    }
}

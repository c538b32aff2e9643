//! Converts Prometheus scrape intervals and timeouts to monitor settings.

use super::relabel::Labels;
use crate::draft::{Draft, Period};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::TIMEOUT_MIN;
use serde::Deserialize;
use std::time::Duration;

/// The default `scrape_timeout` in Prometheus, which matches our default monitor timeout.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The margin that the exporter subtracts from the scrape timeout to get the probe timeout.
const TIMEOUT_OFFSET: Duration = Duration::from_millis(500);

#[derive(Default, Clone, Deserialize)]
#[serde(default)]
pub(super) struct Periods {
    pub(super) scrape_interval: Option<Period>,
    pub(super) scrape_timeout: Option<Period>,
}

impl Periods {
    pub(super) fn of(labels: &Labels) -> Self {
        let period = |label: &str| labels.get(label)?.parse().ok().map(Period::Known);
        Self {
            scrape_interval: period("__scrape_interval__"),
            scrape_timeout: period("__scrape_timeout__"),
        }
    }

    pub(super) fn or(self, defaults: &Self) -> Self {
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
    pub(super) fn set(self, draft: &mut Draft) {
        let of_module = draft.spec.timeout;
        draft.set_periods(self.scrape_interval, self.scrape_timeout);
        let scrape = draft.spec.timeout.map_or(TIMEOUT, |span| span.0).min(draft.spec.interval.0);
        let longest = Span(scrape.saturating_sub(TIMEOUT_OFFSET).max(TIMEOUT_MIN));
        draft.spec.timeout = match of_module.filter(|timeout| *timeout < longest) {
            None if scrape == TIMEOUT => None,
            shorter => shorter.or(Some(longest)),
        };
    }
}

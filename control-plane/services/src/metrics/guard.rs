//! A drop guard for gauges that count work in progress.
//!
//! A future can be cancelled at any `await`, which would skip a manual decrement and leave the
//! gauge too high until the process restarts. Use [`GaugeGuard`] instead of `inc` and `dec`.

use prometheus::IntGauge;

/// Adds one to a gauge until the guard is dropped.
#[derive(Debug)]
#[must_use = "the gauge is decremented as soon as the guard is dropped"]
pub struct GaugeGuard(IntGauge);

impl GaugeGuard {
    pub fn new(gauge: &IntGauge) -> Self {
        gauge.inc();
        Self(gauge.clone())
    }
}

impl Drop for GaugeGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}

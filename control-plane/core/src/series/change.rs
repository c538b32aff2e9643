//! Measures a monitor's slowdown relative to its baseline. Regions are compared separately, because
//! a median across regions would hide a single slow region.

use crate::time::Micros;

/// Microseconds added to both sides of the ratio, so that a change from 1 ms to 3 ms isn't a large
/// slowdown.
const NOISE_FLOOR_US: f64 = 5_000.0;

/// Returns the worst slowdown in any region for each time step. A slowdown is the region's response
/// time divided by its 25th percentile.
///
/// Unlike the median, this baseline stays low even if a slowdown lasts for half of the period.
pub fn max_slowdown_ratios(regions: &[Vec<Option<Micros>>]) -> Vec<Option<f64>> {
    let mut ratios: Vec<Option<f64>> = vec![None; regions.first().map_or(0, Vec::len)];
    for durations in regions {
        let mut sorted_durations: Vec<Micros> = durations.iter().flatten().copied().collect();
        sorted_durations.sort_unstable();
        let Some(&baseline) = sorted_durations.get(sorted_durations.len() / 4) else { continue };
        for (max_ratio, duration) in ratios.iter_mut().zip(durations) {
            let Some(response_time) = *duration else { continue };
            let ratio = (response_time.as_micros() as f64 + NOISE_FLOOR_US)
                / (baseline.as_micros() as f64 + NOISE_FLOOR_US);
            *max_ratio = Some(((ratio * 100.0).round() / 100.0).max(max_ratio.unwrap_or(0.0)));
        }
    }
    ratios
}

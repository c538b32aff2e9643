//! How much slower than usual a monitor was. A median over all regions would hide one slow region.

use crate::time::Micros;

/// Is added to both durations, so that 3 ms in place of 1 ms is no great change, µs.
const NOISE_US: f64 = 5_000.0;

/// For each step, the greatest ratio of a region's duration to its own lower quartile.
/// Unlike the median, the quartile stays low through a slowdown of half the time.
pub fn greatest_change(regions: &[Vec<Option<Micros>>]) -> Vec<Option<f64>> {
    let mut changes: Vec<Option<f64>> = vec![None; regions.first().map_or(0, Vec::len)];
    for durations in regions {
        let mut known: Vec<Micros> = durations.iter().flatten().copied().collect();
        known.sort_unstable();
        let Some(&usual) = known.get(known.len() / 4) else { continue };
        for (change, duration) in changes.iter_mut().zip(durations) {
            let Some(us) = *duration else { continue };
            let ratio = (us.as_micros() as f64 + NOISE_US) / (usual.as_micros() as f64 + NOISE_US);
            *change = Some(((ratio * 100.0).round() / 100.0).max(change.unwrap_or(0.0)));
        }
    }
    changes
}

//! Draws one monitor's regions side by side, as bars of request phases on a shared scale.

use crate::print::{self, display_or_empty, row};
use crate::times;
use hyperverge_api_types::{Phases, RegionStats};

/// The length of the slowest region's bar, in characters.
const BAR_WIDTH: f64 = 36.0;
/// The column headings, which double as the legend. Adjacent symbols contrast without colour.
const PHASES: [(char, &str); 5] =
    [('▚', "DNS"), ('░', "CONNECT"), ('▒', "TLS"), ('█', "TTFB"), ('▄', "TRANSFER")];

/// Prints the median of each phase in each region, unless no phases were measured.
pub(super) fn print(regions: &[RegionStats]) {
    let total_ms = |stats: &RegionStats| durations(&stats.phases).iter().flatten().sum::<f64>();
    let scale_ms = regions.iter().map(total_ms).fold(0.0, f64::max);
    if scale_ms <= 0.0 {
        return;
    }

    let legend = PHASES.map(|(symbol, name)| format!("{symbol} {name}"));
    let mut header = vec!["REGION"];
    header.extend(legend.iter().map(String::as_str));
    header.push("");

    let rows: Vec<_> = regions.iter().map(|stats| format_row(stats, scale_ms)).collect();
    print::line("");
    print::table(&header, &rows);
}

fn format_row(stats: &RegionStats, scale_ms: f64) -> Vec<String> {
    let durations = durations(&stats.phases);
    let mut cells = row![stats.region];
    cells.extend(durations.map(|ms| display_or_empty(&ms.map(times::display_latency))));
    cells.push(draw_bar(durations, scale_ms));
    cells
}

fn durations(phases: &Phases) -> [Option<f64>; 5] {
    [phases.resolve, phases.connect, phases.tls, phases.processing, phases.transfer]
}

fn draw_bar(durations: [Option<f64>; 5], scale_ms: f64) -> String {
    let mut bar = Vec::new();
    let mut elapsed_ms = 0.0;
    for (duration, (symbol, _)) in durations.into_iter().zip(PHASES) {
        // Round each phase's end rather than its length, so that errors don't accumulate.
        elapsed_ms += duration.unwrap_or(0.0);
        let end = (elapsed_ms / scale_ms).min(1.0) * BAR_WIDTH;
        bar.resize(end.round() as usize, symbol);
    }

    if bar.is_empty() && elapsed_ms > 0.0 {
        bar.push('▏');
    }
    bar.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_share_a_scale() {
        let draw = |connect, processing| draw_bar([None, connect, None, processing, None], 360.0);
        assert_eq!(draw(Some(20.0), Some(30.0)), "░░███");
        assert_eq!(draw(Some(175.0), Some(185.0)).chars().count(), 36);
        assert_eq!(draw(Some(0.1), Some(0.2)), "▏");
        assert_eq!(draw(None, None), "");
    }
}

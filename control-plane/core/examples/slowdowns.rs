//! Prints the checks at which the detector reports a slowdown. Used by the `latency` test campaign.
//!
//! Reads one check per line from standard input: the start time in Unix seconds and the response
//! time in milliseconds. The arguments are the check kind (`icmp` or `http`), the interval in
//! seconds, and the detector settings to try (`shipped` or `RATIO,CHECKS`). Prints one line of
//! check indices for each setting.

use hyperverge_control_core::latency::{Detector, DetectorConfig, Sample};
use hyperverge_control_core::time::TimeDelta;
use std::error::Error;
use std::io::Write;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [kind, interval, settings @ ..] = &arguments[..] else {
        return Err("needs a kind and an interval".into());
    };
    let default_config = DetectorConfig::new(
        serde_json::from_value(kind.as_str().into())?,
        TimeDelta::from_secs(interval.parse()?),
    );

    let mut samples = Vec::new();
    for line in std::io::read_to_string(std::io::stdin())?.lines() {
        let (seconds, response_time_ms) = line.split_once(' ').ok_or("a line needs two numbers")?;
        let total = (response_time_ms.parse::<f64>()? * 1e3).round() as i64;
        samples.push(Sample { at: seconds.parse::<i64>()? * 1_000, total, phases: Vec::new() });
    }

    for setting in settings {
        let config = match setting.split_once(',') {
            Some((ratio, checks)) => DetectorConfig {
                ratio: ratio.parse()?,
                slow_checks: checks.parse()?,
                ..default_config
            },
            None => default_config,
        };
        let mut detector = Detector::default();
        let mut previous_start = None;
        let mut slowdown_indices = Vec::new();
        for (index, sample) in samples.iter().enumerate() {
            detector.observe(sample.clone(), &config);
            let start = detector.slowdown(&config).map(|slowdown| slowdown.started_at);
            if start.is_some() && start != previous_start {
                slowdown_indices.push(index.to_string());
            }
            previous_start = start;
        }
        writeln!(std::io::stdout(), "{}", slowdown_indices.join(" "))?;
    }
    Ok(())
}

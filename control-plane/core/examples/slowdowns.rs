//! Prints the checks at which the detector reports a slowdown. Used by the `latency` test campaign.
//!
//! Reads one check per line from standard input: the start time in Unix seconds and the response
//! time in milliseconds. The arguments are the check kind (`icmp` or `http`), the interval in
//! seconds, and the detector settings to try (`shipped` or `RATIO,CHECKS`). Prints one line of
//! check indices for each setting.

use hyperverge_control_core::latency::{Detector, Rule, Sample};
use hyperverge_control_core::time::TimeDelta;
use std::error::Error;
use std::io::Write;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [kind, interval, settings @ ..] = &arguments[..] else {
        return Err("needs a kind and an interval".into());
    };
    let shipped = Rule::of(
        serde_json::from_value(kind.as_str().into())?,
        TimeDelta::from_secs(interval.parse()?),
    );

    let mut samples = Vec::new();
    for line in std::io::read_to_string(std::io::stdin())?.lines() {
        let (seconds, ms) = line.split_once(' ').ok_or("a line needs two numbers")?;
        let total = (ms.parse::<f64>()? * 1e3).round() as i64;
        samples.push(Sample { at: seconds.parse::<i64>()? * 1_000, total, phases: Vec::new() });
    }

    for setting in settings {
        let rule = match setting.split_once(',') {
            Some((ratio, checks)) => {
                Rule { ratio: ratio.parse()?, slow_checks: checks.parse()?, ..shipped }
            }
            None => shipped,
        };
        let (mut detector, mut known, mut reports) = (Detector::default(), None, Vec::new());
        for (number, sample) in samples.iter().enumerate() {
            detector.observe(sample.clone(), &rule);
            let start = detector.slowdown(&rule).map(|slowdown| slowdown.started_at);
            if start.is_some() && start != known {
                reports.push(number.to_string());
            }
            known = start;
        }
        writeln!(std::io::stdout(), "{}", reports.join(" "))?;
    }
    Ok(())
}

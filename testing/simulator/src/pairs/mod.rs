//! Runs a scenario with and without its interruptions, and checks that the outcome is the same.
//!
//! An interruption takes away the control plane, its database or the agents' links. The agents keep
//! checking, so it may delay a notification, but must not drop or invent one.

mod differences;
mod outcome;

use crate::report::{Report, build_report};
use crate::scenario::{FaultKind, Scenario};
use crate::world::{Options, World};
use outcome::MonitorOutcome;

/// Returns the report of the interrupted run. Its violations include those of the other run, and
/// the differences between the two.
pub fn simulate_pair(scenario: &Scenario, seed: u64) -> Report {
    let mut baseline = scenario.clone();
    baseline.faults.retain(|fault| !is_interruption(fault.kind));
    let [baseline, interrupted] = [&baseline, scenario].map(|scenario| {
        let mut world = World::new(scenario, Options { seed, alerting_enabled: true });
        world.run();
        world
    });

    let mut violations = Vec::new();
    for (monitor, config) in interrupted.topology.monitors.iter().enumerate() {
        let expected = MonitorOutcome::new(&baseline, monitor);
        let actual = MonitorOutcome::new(&interrupted, monitor);
        let problems = differences::find(&interrupted, monitor, &expected, &actual);
        violations.extend(problems.iter().map(|problem| format!("{}: {problem}", config.name())));
    }

    let mut report = build_report(&interrupted);
    violations.append(&mut report.violations);
    violations.extend(
        baseline.reference.violations.iter().map(|text| format!("without interruptions, {text}")),
    );
    Report { ok: report.ok && violations.is_empty(), violations, ..report }
}

fn is_interruption(kind: FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::ControlCrash
            | FaultKind::ControlPause
            | FaultKind::Database
            | FaultKind::Partition
    )
}

//! Prints each result as it arrives.

use super::report::{Counts, Report, State, reasons, word};
use crate::print;
use crate::session::Output;
use hyperverge_api_types::TestedMonitor;

#[derive(Debug, Clone, Copy)]
pub(super) struct Progress {
    pub(super) output: Output,
}

impl Progress {
    /// Prints the result that comes next in `report`. After the first round, it prints only failures.
    pub(super) fn monitor(self, report: &Report, total: usize, item: &TestedMonitor) {
        if report.rounds > 1 && State::of(item) != State::Failed {
            return;
        }
        let (number, width) = (report.items.len() + 1, total.to_string().len());
        let TestedMonitor { name, target, .. } = item;
        self.line(
            format!("[{number:width$}/{total}] {:8}  {name}  {target}", word(item)).trim_end(),
        );
        for reason in reasons(item) {
            self.line(&format!("    {reason}"));
        }
    }

    pub(super) fn round(self, report: &Report) {
        let Counts { up, failed, skipped } = report.counts();
        let result = if report.passed { "passed" } else { "failed" };
        let round = report.rounds;
        self.line(&format!("Round {round} {result}: {up} up, {failed} not up, {skipped} skipped"));
    }

    /// With JSON or YAML, standard output has only the report.
    fn line(self, text: &str) {
        if self.output.is_table() { print::line(text) } else { print::aside(text) }
    }
}

//! The results of one discovery run.

use crate::print;
use crate::session::Output;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeSet;

const EXIT_FAILED: u8 = 1;
const EXIT_REJECTED: u8 = 5;
const EXIT_HAS_CHANGES: u8 = 7;

#[derive(Debug, Default, Serialize)]
pub(super) struct Report {
    pub(super) dry_run: bool,
    pub(super) created: Vec<String>,
    pub(super) changed: Vec<String>,
    pub(super) paused: Vec<String>,
    pub(super) deleted: Vec<String>,
    pub(super) unchanged: u32,
    /// Informational messages, for example about a wildcard host.
    pub(super) notes: Vec<String>,
    /// Targets whose monitors couldn't be created or updated.
    pub(super) skipped: Vec<String>,
    /// Errors that may have left the target list incomplete.
    pub(super) failures: Vec<String>,
}

impl Report {
    fn changes(&self) -> [(&str, &[String]); 4] {
        [
            ("created", &self.created),
            ("changed", &self.changed),
            ("paused", &self.paused),
            ("deleted", &self.deleted),
        ]
    }

    pub(super) fn has_changes(&self) -> bool {
        self.changes().iter().any(|(_, names)| !names.is_empty())
    }

    pub(super) fn messages(&self) -> BTreeSet<String> {
        let kinds = [("note", &self.notes), ("skipped", &self.skipped), ("failed", &self.failures)];
        let lines = kinds
            .map(|(kind, messages)| messages.iter().map(move |text| format!("{kind}: {text}")));
        lines.into_iter().flatten().collect()
    }

    pub(super) fn print(&self, output: Output) {
        self.print_new(output, &BTreeSet::new());
    }

    /// Prints the report, omitting messages that were already printed.
    pub(super) fn print_new(&self, output: Output, already_printed: &BTreeSet<String>) {
        if output.print_if_structured(&json!(self)) {
            return;
        }
        for message in self.messages().difference(already_printed) {
            print::stderr_line(message);
        }

        let prefix = if self.dry_run { "would be " } else { "" };
        let mut counts = String::new();
        for (action, names) in self.changes().into_iter().filter(|(_, names)| !names.is_empty()) {
            names.iter().for_each(|name| print::line(&format!("{prefix}{action}: {name}")));
            counts += &format!("{} {prefix}{action}, ", names.len());
        }
        print::line(&format!(
            "{counts}{} unchanged, {} skipped.",
            self.unchanged,
            self.skipped.len()
        ));
    }

    pub(super) fn exit_code(&self) -> u8 {
        if !self.failures.is_empty() {
            EXIT_FAILED
        } else if !self.skipped.is_empty() {
            EXIT_REJECTED
        } else if self.dry_run && self.has_changes() {
            EXIT_HAS_CHANGES
        } else {
            0
        }
    }
}

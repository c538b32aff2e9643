//! Terminal output for the demo. Write errors are ignored, so that a closed pipe doesn't stop the
//! demo.

use crate::print::sanitise_multiline;
use std::io::Write;

pub(super) fn print_line(line: &str) {
    writeln!(std::io::stdout(), "{}", sanitise_multiline(line)).ok();
}

/// Prints an indented event, such as a received notification.
pub(super) fn print_event(line: &str) {
    print_line(&format!("      >> {line}"));
}

pub(super) fn print_heading(line: &str) {
    print_line("");
    print_line(&format!("== {line}"));
}

/// Prints a prompt without a trailing newline.
pub(super) fn print_prompt(prompt: &str) {
    let mut out = std::io::stdout();
    write!(out, "{prompt}").ok();
    out.flush().ok();
}

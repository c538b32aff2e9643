//! Terminal output for the demo. Write errors are ignored, so that a closed pipe doesn't stop the
//! demo.

use crate::print::plain_lines;
use std::io::Write;

pub(super) fn say(line: &str) {
    writeln!(std::io::stdout(), "{}", plain_lines(line)).ok();
}

/// Prints an indented event, such as a received notification.
pub(super) fn note(line: &str) {
    say(&format!("      >> {line}"));
}

pub(super) fn heading(line: &str) {
    say("");
    say(&format!("== {line}"));
}

/// Prints a prompt without a trailing newline.
pub(super) fn ask(question: &str) {
    let mut out = std::io::stdout();
    write!(out, "{question}").ok();
    out.flush().ok();
}

//! Detects which shell a command was written for, and splits the command into words.

use super::{CurlError, bash, cmd};

/// The warning recorded for a second command, a pipe or a redirection.
pub(super) const TRAILING_INPUT_WARNING: &str = "everything after the first command";

#[derive(Debug, Default)]
pub(super) struct SplitCommand {
    pub(super) words: Vec<String>,
    pub(super) omissions: Vec<String>,
}

/// Returns the words after `curl`.
pub(super) fn split(command: &str) -> Result<SplitCommand, CurlError> {
    let command = command.trim();
    // Strip the shell prompt that documentation often puts before a command.
    let command = command.strip_prefix("$ ").unwrap_or(command).trim_start();
    let (program, rest) = command.split_once(char::is_whitespace).unwrap_or((command, ""));
    let program = program.rsplit(['/', '\\']).next().unwrap_or(program).to_ascii_lowercase();
    let is_windows = match program.as_str() {
        "curl" => false,
        "curl.exe" => true,
        _ => return Err(CurlError::NotCurl),
    };

    if has_cmd_quoting(rest).unwrap_or(is_windows) { cmd::split(rest) } else { bash::split(rest) }
}

/// Returns whether the command uses `cmd.exe` quoting, based on the first escape outside double
/// quotes. Returns `None` if there is no such escape.
fn has_cmd_quoting(command: &str) -> Option<bool> {
    let mut chars = command.chars();
    let mut is_quoted = false;
    while let Some(c) = chars.next() {
        match (c, is_quoted) {
            ('"', _) => is_quoted = !is_quoted,
            ('\\', true) => drop(chars.next()),
            ('\'' | '\\' | '`' | '‘' | '“', false) => return Some(false),
            ('^', false) if chars.as_str().starts_with(['"', '\r', '\n']) => return Some(true),
            _ => {}
        }
    }
    None
}

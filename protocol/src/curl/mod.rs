//! Converts a curl command to a monitor, for the CLI and the web console.
//!
//! The command is only parsed. It is never executed, and files that it refers to are never opened.
//!
//! | Step | Modules |
//! |---|---|
//! | Split the command into words | `shell`, using `bash` or `cmd` |
//! | Pair each option with its value | `options` |
//! | Apply the options to a request | `request`, `body` |
//! | Build the monitor | `monitor`, `headers`, `auth` |
//!
//! To support a new option, add it to the table in `options` and handle it in `request`.

mod auth;
mod bash;
mod body;
mod cmd;
mod headers;
mod monitor;
mod options;
mod request;
mod shell;
#[cfg(test)]
mod tests;

use crate::monitor::MonitorSpec;
use request::Request;

/// Maximum length of a command, which allows for the largest request body after escaping.
pub const COMMAND_BYTES: usize = 256 * 1024;
/// Maximum number of options and URLs in a command.
const ARGUMENTS: usize = 512;

/// A valid monitor, along with the parts of the command that couldn't be converted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    pub monitor: MonitorSpec,
    /// Describes the omitted options and headers. Their values are never included, because they may
    /// be secrets.
    pub left_out: Vec<String>,
}

/// The reason a command was rejected. The message is written to follow the words "the command".
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CurlRule {
    #[error("must be at most {COMMAND_BYTES} bytes")]
    Length,
    #[error("must have at most {ARGUMENTS} options")]
    Arguments,
    #[error("must begin with curl. In a browser, choose \"Copy as cURL\"")]
    NotCurl,
    #[error("must close each quote that it opens")]
    Quote,
    #[error("must have a value after `{0}`")]
    NoValue(String),
    #[error("must have a number after `{0}`")]
    NoNumber(String),
    #[error("must have an http or https URL")]
    Url,
    #[error("must use the method GET, HEAD, POST, PUT, PATCH, DELETE or OPTIONS")]
    Method,
    /// The resulting monitor is invalid. Contains the validation errors.
    #[error("must give a valid monitor: {0}")]
    Monitor(String),
}

/// Converts a curl command written for bash or the Windows command prompt to a monitor.
pub fn convert(command: &str) -> Result<Conversion, CurlRule> {
    if command.len() > COMMAND_BYTES {
        return Err(CurlRule::Length);
    }
    let shell::Words { words, left_out } = shell::split(command)?;
    let mut request = Request { left_out, ..Request::default() };
    for argument in options::read(&words)? {
        request.add(argument)?;
    }
    monitor::build(request)
}

/// Adds `description` to the list of omitted items, unless it is already present.
fn report(left_out: &mut Vec<String>, what: impl Into<String>) {
    let what = what.into();
    if !left_out.contains(&what) {
        left_out.push(what);
    }
}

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
const MAX_ARGUMENTS: usize = 512;

/// A valid monitor, along with the parts of the command that couldn't be converted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    pub monitor: MonitorSpec,
    /// Describes the omitted options and headers. Their values are never included, because they may
    /// be secrets.
    pub left_out: Vec<String>,
}

/// The reason a curl command was rejected. The error message completes the sentence "the command
/// …".
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CurlError {
    #[error("must be at most {COMMAND_BYTES} bytes")]
    Length,
    #[error("must have at most {MAX_ARGUMENTS} options")]
    Arguments,
    #[error("must start with curl. In your browser's developer tools, choose \"Copy as cURL\"")]
    NotCurl,
    #[error("has an unclosed quote")]
    Quote,
    #[error("is missing a value after `{0}`")]
    NoValue(String),
    #[error("must have a number after `{0}`")]
    NoNumber(String),
    #[error("must include an http or https URL")]
    Url,
    #[error("must use the method GET, HEAD, POST, PUT, PATCH, DELETE or OPTIONS")]
    Method,
    /// The resulting monitor is invalid. Contains the validation errors.
    #[error("does not produce a valid monitor: {0}")]
    Monitor(String),
}

/// Converts a curl command written for bash or the Windows command prompt to a monitor.
pub fn convert(command: &str) -> Result<Conversion, CurlError> {
    if command.len() > COMMAND_BYTES {
        return Err(CurlError::Length);
    }
    let shell::SplitCommand { words, omissions } = shell::split(command)?;
    let mut request = Request { omissions, ..Request::default() };
    for argument in options::parse(&words)? {
        request.apply_argument(argument)?;
    }
    monitor::build(request)
}

/// Adds `description` to the list of omitted items, unless it is already present.
fn record_omission(omissions: &mut Vec<String>, description: impl Into<String>) {
    let description = description.into();
    if !omissions.contains(&description) {
        omissions.push(description);
    }
}

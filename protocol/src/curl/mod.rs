//! Converts a curl command to a monitor, for the command line and the console.
//!
//! The command is only read. Nothing runs, and no file that it names is opened.
//!
//! | step | module |
//! |---|---|
//! | split the command into words | `shell`, with `bash` or `cmd` |
//! | pair each option with its value | `options` |
//! | collect what the options say | `request`, `body` |
//! | build the monitor | `monitor`, `headers`, `auth` |
//!
//! To convert one more option, add it to the table in `options`, and use it in `request`.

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

/// The longest command. It has room for the largest body with its escapes.
pub const COMMAND_BYTES: usize = 256 * 1024;
/// The most options and URLs of a command.
const ARGUMENTS: usize = 512;

/// A valid monitor, and what it lacks of its command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    pub monitor: MonitorSpec,
    /// Names options and headers, but never their values, which may be secrets.
    pub left_out: Vec<String>,
}

/// Why a command is refused. The text continues a sentence that begins with "the command".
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
    /// Has the rules that the monitor breaks.
    #[error("must give a valid monitor: {0}")]
    Monitor(String),
}

/// Converts a command as it is written for bash or for the Windows command prompt.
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

/// Adds a line to a report, unless it is there already.
fn report(left_out: &mut Vec<String>, what: impl Into<String>) {
    let what = what.into();
    if !left_out.contains(&what) {
        left_out.push(what);
    }
}

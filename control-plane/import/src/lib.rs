//! Converts configuration from other monitoring tools, API descriptions, URL lists and curl
//! commands into resources for `apply`.
//!
//! Start with `disk` (used by the CLI) or `upload` (used by the API). An import has five steps:
//!
//! | Step | Modules |
//! |---|---|
//! | Read the files and locate the configuration | `detect`, `disk` or `upload`, `file`, `documents` |
//! | Deserialise each entry, recording unused keys | `lenient` |
//! | Build a `MonitorSpec` | The format's own module, and `draft` |
//! | Fix or remove invalid settings | `sanitize` |
//! | Name the resource and serialise it without defaults | `imported`, `resource`, `report` |
//!
//! To support another option, add a field to the format's struct and handle it in the conversion.

mod api;
mod blackbox;
mod channel;
pub mod curl;
pub mod detect;
pub mod disk;
mod documents;
mod draft;
mod encoding;
mod file;
mod gatus;
mod host;
mod imported;
mod json_path;
mod lenient;
pub mod minimal;
pub mod name;
mod oauth2;
pub mod openapi;
mod openstatus;
pub mod postman;
pub mod report;
mod resource;
mod sanitize;
mod side_effects;
#[cfg(test)]
mod tests;
pub mod upload;
mod uptime_kuma;
pub mod urls;
mod values;
pub mod variables;

pub use api::ImportedMonitor;
pub use draft::for_each_string;
pub use file::numbers::quote_numbers;
pub use file::{Json, format_yaml_error, normalise_spaces};
pub use imported::ImportOutput;

//! Converts monitors of other programs, descriptions of APIs, lists of URLs and curl commands to
//! resources for `apply`.
//!
//! | step | module |
//! |---|---|
//! | read files, and find the configuration in them | `disk` or `upload`, `file`, `documents` |
//! | read one entry into a struct, and list the keys that are left over | `loose` |
//! | build its `MonitorSpec` | the module of its format, with `draft` |
//! | make it valid | `valid` |
//! | name it, and write it without defaults | `imported`, `resource` |
//!
//! To convert one more option, add its field to the format's struct, and use it.

mod api;
mod blackbox;
mod channel;
pub mod curl;
pub mod disk;
mod documents;
mod draft;
mod effects;
mod file;
mod gatus;
mod host;
mod imported;
mod loose;
pub mod minimal;
pub mod name;
mod oauth2;
pub mod openapi;
mod openstatus;
pub mod postman;
mod resource;
#[cfg(test)]
mod tests;
pub mod upload;
mod uptime_kuma;
pub mod urls;
mod valid;
mod values;
pub mod variables;

pub use api::ImportedMonitor;
pub use draft::each_text;
pub use file::{Json, decoded, yaml_message};
pub use imported::Imported;

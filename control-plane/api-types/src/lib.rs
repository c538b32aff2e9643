//! REST API request and response types shared by the control plane and the CLI.
//!
//! Sharing the structs lets the compiler catch any mismatch between the two. Types used only by the
//! control plane live next to their handlers. The `openapi` feature adds OpenAPI schemas.
//!
//! There is roughly one module per resource. Start with `monitors` or `incidents`; `page` and
//! `problem` define pagination and errors.
//!
//! The CLI must be able to read responses from newer control planes, and from those back to the
//! minimum version, so response fields follow these conventions:
//!
//! | Field | Representation |
//! |---|---|
//! | Enum with a fixed set of values | [`OpenEnum`], with the enum as its `value_type` |
//! | Enum that will gain values | `String` in the schema, so that generated clients keep working |
//! | Type that rejects unknown fields | [`Embedded`] |
//! | Absent from a supported version | `Option` or `#[serde(default)]` |

/// Implements `Debug` without printing any fields, for types that contain secrets.
macro_rules! debug_without_fields {
    ($type:ident) => {
        impl std::fmt::Debug for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_struct(stringify!($type)).finish_non_exhaustive()
            }
        }
    };
}

mod agents;
mod api_tokens;
mod apply;
mod audit;
mod auth;
mod backtests;
mod board;
mod channels;
mod checks;
mod corrections;
mod dead_letters;
mod embedded;
mod evidence;
mod explain;
mod fallback;
mod follow_ups;
mod gates;
mod heartbeats;
mod incidents;
#[cfg(feature = "openapi")]
pub mod inputs;
mod monitors;
mod objectives;
mod open_enum;
mod page;
mod paths;
mod people;
mod problem;
mod readiness;
mod regions;
mod report_schedules;
mod reviews;
mod routes;
mod secrets;
mod smtp;
mod sources;
mod status_pages;
mod status_posts;
mod suppressions;
pub mod timestamp;

pub use agents::*;
pub use api_tokens::*;
pub use apply::*;
pub use auth::*;
pub use backtests::*;
pub use board::*;
pub use channels::*;
pub use checks::*;
pub use corrections::*;
pub use dead_letters::*;
pub use embedded::*;
pub use evidence::*;
pub use explain::*;
pub use fallback::*;
pub use follow_ups::*;
pub use gates::*;
pub use heartbeats::*;
pub use incidents::*;
pub use monitors::*;
pub use objectives::*;
pub use open_enum::*;
pub use page::*;
pub use paths::*;
pub use people::*;
pub use problem::*;
pub use readiness::*;
pub use regions::*;
pub use report_schedules::*;
pub use reviews::*;
pub use routes::*;
pub use secrets::*;
pub use smtp::*;
pub use sources::*;
pub use status_pages::*;
pub use status_posts::*;
pub use suppressions::*;
pub use timestamp::Timestamp;

/// The response header that tells a client on plain HTTP where to send its credentials instead.
pub const HTTPS_URL_HEADER: &str = "hyperverge-https-url";

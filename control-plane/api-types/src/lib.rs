//! The requests and answers of the REST API that the control plane and the command line share.
//!
//! Both use the same structs, so the compiler finds a field that only one of them knows. Types that
//! only the control plane uses stay beside their handlers. The feature `openapi` adds the schemas.
//!
//! A command line must read the answers of older and newer control planes. So in an answer:
//!
//! | a field with | has |
//! |---|---|
//! | a word of a closed list | a [`Word`], and the enum as its `value_type` |
//! | a word of a list that will grow | a `String` in the schema, so that generated clients keep working |
//! | a type that refuses unknown fields | an [`Embedded`] |
//! | no value in a released version | an `Option`, or `#[serde(default)]` |

/// Implements `Debug` for a type with a secret.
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
mod follow_ups;
mod gates;
mod heartbeats;
mod incidents;
#[cfg(feature = "openapi")]
pub mod inputs;
mod monitors;
mod objectives;
mod page;
mod paths;
mod people;
mod problem;
mod regions;
mod report_schedules;
mod routes;
mod secrets;
mod sources;
mod status_pages;
mod status_posts;
mod suppressions;
pub mod timestamp;
mod word;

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
pub use follow_ups::*;
pub use gates::*;
pub use heartbeats::*;
pub use incidents::*;
pub use monitors::*;
pub use objectives::*;
pub use page::*;
pub use paths::*;
pub use people::*;
pub use problem::*;
pub use regions::*;
pub use report_schedules::*;
pub use routes::*;
pub use secrets::*;
pub use sources::*;
pub use status_pages::*;
pub use status_posts::*;
pub use suppressions::*;
pub use timestamp::Timestamp;
pub use word::*;

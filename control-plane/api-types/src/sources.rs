//! Sources: the origins of resources that files describe.

use serde::{Deserialize, Serialize};

/// A source, such as a Git repository.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Source {
    pub name: String,
    /// How many resources it owns.
    pub resources: i64,
}

/// Gives all resources of a source to a new name.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct SourceRename {
    pub from: String,
    /// No other source may have it.
    pub to: String,
}

//! Sources, which identify where resources managed as code are defined.

use serde::{Deserialize, Serialize};

/// A source of resources managed as code, such as a Git repository.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Source {
    pub name: String,
    /// The number of resources that the source manages.
    pub resources: i64,
}

/// A request to rename a source, which updates all of its resources.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct SourceRename {
    pub from: String,
    /// The new name, which must not be used by another source.
    pub to: String,
}

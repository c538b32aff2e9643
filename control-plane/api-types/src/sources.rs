//! Sources, which identify where resources managed as code are defined.

use serde::{Deserialize, Serialize};

/// A configuration source, such as a Git repository, whose files define monitors and other
/// resources.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Source {
    pub name: String,
    /// The number of resources managed by this configuration source.
    pub resources: i64,
    /// The files and directories that the resources were applied from, if the client sent them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub paths: Vec<String>,
}

/// A request to rename a configuration source, such as a Git repository. All resources that it
/// manages are updated.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct SourceRename {
    pub from: String,
    /// The new name, which must not be used by another configuration source.
    pub to: String,
}

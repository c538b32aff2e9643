//! The production readiness checklist.

use serde::{Deserialize, Serialize};

/// Whether the installation is ready for production.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Readiness {
    /// Whether every item is ready.
    pub ready: bool,
    pub items: Vec<ReadinessItem>,
}

/// One item of the readiness checklist.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReadinessItem {
    /// `https`, `backup`, `channel`, `fallback`, `regions`, `agent_versions` or `enrollment_tokens`.
    /// More items may be added.
    pub id: String,
    pub title: String,
    pub ready: bool,
    /// The current state.
    pub summary: String,
    /// What to do, with commands and settings in backticks. Null if the item is ready.
    pub fix: Option<String>,
    /// The console or manual page for this item, relative to the control plane's URL.
    #[cfg_attr(feature = "openapi", schema(example = "/ui/regions"))]
    pub link: String,
}

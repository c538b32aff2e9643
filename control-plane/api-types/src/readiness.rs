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
    /// `https`, `backup`, `backup_passphrase`, `backup_copy`, `channel`, `fallback`, `regions`,
    /// `email`, `agent_versions` or `enrollment_tokens`. More items may be added.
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

/// The generated passphrase that restores scheduled backups.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BackupPassphrase {
    pub passphrase: String,
}
debug_without_fields!(BackupPassphrase);

/// Confirms a precaution that the control plane can't verify.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct BackupConfirmation {
    pub precaution: BackupPrecaution,
}

/// `passphrase`: the generated passphrase is stored outside the host. `copy`: backups are regularly
/// copied to another host.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum BackupPrecaution {
    Passphrase,
    Copy,
}

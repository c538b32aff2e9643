//! Named secrets, which monitors and channels share.

use crate::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A named secret. No answer has its value. Monitors and channels use it as `{{secret.NAME}}`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Secret {
    pub id: Uuid,
    pub name: String,
    /// The hosts and origins that may receive it.
    pub hosts: Vec<String>,
    /// Where a secret manager keeps the value. Null: somebody entered it.
    pub source: Option<String>,
    /// How many monitors and channels use it.
    pub uses: i64,
    /// The first 200 of them.
    pub used_by: Vec<SecretUse>,
    pub value_changed_at: Timestamp,
    /// When the source was last read.
    pub refreshed_at: Option<Timestamp>,
    /// Since when the source cannot be read. The last value stays in use.
    pub failing_since: Option<Timestamp>,
    /// Why the source cannot be read.
    pub failure: Option<String>,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

/// A monitor or channel that uses a secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SecretUse {
    /// `monitor` or `channel`.
    pub kind: String,
    pub id: Uuid,
    pub name: String,
}

/// A secret to create. It needs either `value` or `source`.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewNamedSecret {
    /// Letters, digits, `_`, `-` and `.`. Case does not matter.
    #[cfg_attr(
        feature = "openapi",
        schema(pattern = "^\\s*[A-Za-z0-9_][A-Za-z0-9_.-]{0,62}\\s*$", example = "SHOP_TOKEN")
    )]
    pub name: String,
    /// The hosts that may receive it: `api.example.com`, `*.example.com`, `db.example.com:5432` or
    /// `https://api.example.com`.
    #[cfg_attr(feature = "openapi", schema(min_items = 1, max_items = 100, example = json!(["https://api.example.com"])))]
    pub hosts: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// `file:/PATH`, `vault:PATH#KEY` or `aws:NAME#KEY`. The operator must allow the path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

debug_without_fields!(NewNamedSecret);

//! Corrections, with which people change uptime.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Timestamp, Word};
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::uptime::{CorrectionKind, ManualCorrection};
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// A new correction.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewCorrection {
    pub kind: CorrectionKind,
    /// The names of its monitors, also of deleted ones. Set this, `labels`, or both.
    #[serde(default, deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::Slug>))]
    pub monitors: Vec<String>,
    /// Selects the monitors that had all of these labels at that time.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Labels))]
    pub labels: Labels,
    pub starts_at: Timestamp,
    /// It must be in the past.
    pub ends_at: Timestamp,
    /// Status pages and reports show it, so write it for your customers.
    #[serde(deserialize_with = "trimmed")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Line))]
    pub reason: String,
}

/// A correction. It stays with its monitors, whatever names and labels they get.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Correction {
    #[serde(flatten)]
    pub span: CorrectedSpan,
    /// As in the request.
    pub monitors: Vec<String>,
    /// As in the request.
    pub labels: BTreeMap<String, String>,
    /// How many monitors it corrects.
    pub monitor_count: i64,
    pub created_by: Uuid,
    pub created_at: Timestamp,
}

/// The time that a correction changes, and why.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CorrectedSpan {
    pub id: Uuid,
    #[cfg_attr(feature = "openapi", schema(value_type = CorrectionKind))]
    pub kind: Word<CorrectionKind>,
    pub starts_at: Timestamp,
    pub ends_at: Timestamp,
    pub reason: String,
}

impl From<&ManualCorrection> for CorrectedSpan {
    fn from(correction: &ManualCorrection) -> Self {
        Self {
            id: correction.id.as_uuid(),
            kind: correction.kind.into(),
            starts_at: correction.time.start.into(),
            ends_at: correction.time.end.into(),
            reason: correction.reason.clone(),
        }
    }
}

//! Manual corrections to uptime history.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{OpenEnum, Timestamp};
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::notification::Selector;
use hyperverge_control_core::uptime::{CorrectionKind, ManualCorrection};
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// A request to correct uptime history.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewCorrection {
    pub kind: CorrectionKind,
    /// The names of the monitors to correct, which may include deleted monitors. Set this,
    /// `labels`, or both.
    #[serde(default, deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::Slug>))]
    pub monitors: Vec<String>,
    /// Selects the monitors that had all of these labels during the corrected period.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Labels))]
    pub labels: Labels,
    /// A label selector that must also match, such as `env!=staging,tier in (1,2)`. Its plain
    /// conditions, such as `team=shop`, are stored in `labels`.
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, example = "env!=staging"))]
    pub selector: Selector,
    pub starts_at: Timestamp,
    /// The end of the corrected period, which must be in the past.
    pub ends_at: Timestamp,
    /// The reason for the correction. Your customers see it on status pages and in reports.
    #[serde(deserialize_with = "trimmed")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Line))]
    pub reason: String,
}

/// An uptime correction. It continues to apply to the same monitors if their names or labels
/// change.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Correction {
    #[serde(flatten)]
    pub span: CorrectedSpan,
    /// The current names of the corrected monitors, if they were selected by name.
    pub monitors: Vec<String>,
    /// The labels given when the correction was created.
    pub labels: BTreeMap<String, String>,
    /// The conditions that `labels` can't express, such as `env!=staging`. Omitted if there are none.
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = String, required = false))]
    pub selector: Selector,
    /// The number of monitors that the correction applies to.
    pub monitor_count: i64,
    pub created_by: Uuid,
    pub created_at: Timestamp,
}

/// The time range of a manual uptime correction, and the reason for it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CorrectedSpan {
    pub id: Uuid,
    #[cfg_attr(feature = "openapi", schema(value_type = CorrectionKind))]
    pub kind: OpenEnum<CorrectionKind>,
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

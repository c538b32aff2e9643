//! Deployment gates: `POST /tests` checks many monitors now, and stores nothing.

use crate::Check;
use hyperverge_control_core::notification::Labels;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The most monitors of one test.
pub const TESTED_MONITORS: usize = 1_000;

/// The monitors to check. It needs one of `monitors`, `labels` and `specs`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields, default)]
pub struct NewTest {
    /// Stored monitors, by name or id.
    pub monitors: Vec<String>,
    /// Also the stored monitors that have all these labels.
    #[cfg_attr(feature = "openapi", schema(value_type = crate::inputs::Labels))]
    pub labels: Labels,
    /// Monitors that need not be stored, as `POST /monitors` takes them. `__redacted__` stands for a
    /// secret of the stored monitor with the same name.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<Object>))]
    pub specs: Vec<Value>,
    /// Named secrets for this test, which need not be stored. One without a value or a source of its
    /// own, or with `__redacted__`, stands for the stored secret of that name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<crate::NewNamedSecret>,
    /// Replaces scheme, host and port of each target that is a URL. Its path comes before theirs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base_url: Option<String>,
}

/// The results of a test.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TestResult {
    /// How many monitors the test has.
    pub total: usize,
    /// In the order in which they ended.
    pub items: Vec<TestedMonitor>,
}

/// The result of one monitor. It has one of `check`, `errors` and `skipped`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TestedMonitor {
    pub name: String,
    /// What was checked, without secrets.
    pub target: String,
    pub check: Option<Check>,
    /// Why it cannot be checked. A gate must fail then.
    pub errors: Vec<FieldProblem>,
    /// Why it needs no check: it is paused, or a job.
    pub skipped: Option<String>,
}

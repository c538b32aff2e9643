//! Builds the response to `POST /apply`, limiting the number of errors and the size of the diffs.

use super::request::RawResource;
use super::{ResourceKind, UpsertOutcome};
use crate::Problem;
use crate::admission::RequestMemory;
use crate::limits::{MAX_APPLY_DIFF_BYTES, MAX_BULK_ERRORS};
use crate::problem::truncate_name;
use axum::response::{IntoResponse, Response};
use http::header::CONTENT_TYPE;
use hyperverge_api_types::{AppliedChange, ApplyAction, ApplyResult};
use hyperverge_control_store::audit::Changes;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::value::{RawValue, to_raw_value};

/// Accumulates the response. Items are kept as serialised JSON, which uses a tenth of the memory.
pub(super) struct ResponseBuilder {
    unchanged_count: u32,
    items: Vec<Box<RawValue>>,
    error_count: usize,
    items_bytes: usize,
    memory: RequestMemory,
}

impl ResponseBuilder {
    pub(super) fn new(memory: RequestMemory) -> Self {
        Self { unchanged_count: 0, items: Vec::new(), error_count: 0, items_bytes: 0, memory }
    }

    pub(super) fn has_errors(&self) -> bool {
        self.error_count > 0
    }

    /// Returns `true` if the error limit has been reached, so there is no point in processing more
    /// resources.
    pub(super) fn is_at_error_limit(&self) -> bool {
        self.error_count >= MAX_BULK_ERRORS
    }

    pub(super) fn add_upserted(
        &mut self,
        index: usize,
        kind: ResourceKind,
        outcome: UpsertOutcome,
    ) -> Result<(), Problem> {
        if !outcome.is_new && outcome.changes.is_empty() {
            self.unchanged_count += 1;
            return Ok(());
        }

        let action = if outcome.is_new { ApplyAction::Created } else { ApplyAction::Changed };
        let changes =
            if self.items_bytes < MAX_APPLY_DIFF_BYTES { outcome.changes } else { Changes::new() };
        self.push_item(AppliedChange {
            changes,
            ..new_item(Some(index), kind.as_ref(), outcome.name, action)
        })
    }

    pub(super) fn add_rejected(
        &mut self,
        index: usize,
        resource: &RawResource,
        errors: Vec<FieldProblem>,
    ) -> Result<(), Problem> {
        let item = new_item(
            Some(index),
            &resource.kind,
            truncate_name(&resource.name),
            ApplyAction::Refused,
        );
        self.push_item(AppliedChange { errors, ..item })
    }

    /// Records a resource that was deleted by `prune`.
    pub(super) fn add_pruned(
        &mut self,
        kind: ResourceKind,
        name: String,
        warnings: Vec<String>,
    ) -> Result<(), Problem> {
        let warnings = if self.items_bytes < MAX_APPLY_DIFF_BYTES { warnings } else { Vec::new() };
        self.push_item(AppliedChange {
            warnings,
            ..new_item(None, kind.as_ref(), name, ApplyAction::Ended)
        })
    }

    /// Records a resource that `prune` could not delete.
    pub(super) fn add_prune_failure(
        &mut self,
        kind: ResourceKind,
        name: String,
        errors: Vec<FieldProblem>,
    ) -> Result<(), Problem> {
        self.push_item(AppliedChange {
            errors,
            ..new_item(None, kind.as_ref(), name, ApplyAction::Refused)
        })
    }

    fn push_item(&mut self, mut item: AppliedChange) -> Result<(), Problem> {
        if self.is_at_error_limit() {
            return Ok(());
        }
        item.errors.truncate(MAX_BULK_ERRORS - self.error_count);
        self.error_count += item.errors.len();

        let json = to_raw_value(&item).map_err(Problem::internal)?;
        // Reserve twice the size, because the item is later copied into the response body.
        self.memory.reserve(2 * json.get().len())?;
        self.items_bytes += json.get().len() + ",".len();
        self.items.push(json);
        Ok(())
    }

    pub(super) fn finish(self, applied: bool) -> Result<Response, Problem> {
        /// Upper bound on the size of the JSON surrounding `items`.
        const ENVELOPE_BYTES: usize = 128;

        let truncated = self.is_at_error_limit();
        let result =
            ApplyResult { applied, unchanged: self.unchanged_count, items: self.items, truncated };
        let mut json = Vec::with_capacity(self.items_bytes + ENVELOPE_BYTES);
        serde_json::to_writer(&mut json, &result).map_err(Problem::internal)?;
        Ok(([(CONTENT_TYPE, "application/json")], self.memory.hold_until_sent(json))
            .into_response())
    }
}

fn new_item(index: Option<usize>, kind: &str, name: String, action: ApplyAction) -> AppliedChange {
    let kind = kind.to_owned();
    let changes = Changes::new();
    AppliedChange {
        index,
        kind,
        name,
        action: action.into(),
        changes,
        errors: Vec::new(),
        warnings: Vec::new(),
    }
}

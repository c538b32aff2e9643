//! Builds the response to `POST /apply`, limiting the number of errors and the size of the diffs.

use super::request::Resource;
use super::{Kind, Put};
use crate::Problem;
use crate::admission::Memory;
use crate::limits::{APPLY_CHANGES_BYTES, BULK_ERRORS};
use crate::problem::shortened;
use axum::response::{IntoResponse, Response};
use http::header::CONTENT_TYPE;
use hyperverge_api_types::{AppliedChange, ApplyAction, ApplyResult};
use hyperverge_control_store::audit::Changes;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::value::{RawValue, to_raw_value};

/// Accumulates the response. Items are kept as serialised JSON, which uses a tenth of the memory.
pub(super) struct Answer {
    unchanged: u32,
    items: Vec<Box<RawValue>>,
    errors: usize,
    bytes: usize,
    memory: Memory,
}

impl Answer {
    pub(super) fn new(memory: Memory) -> Self {
        Self { unchanged: 0, items: Vec::new(), errors: 0, bytes: 0, memory }
    }

    pub(super) fn is_refused(&self) -> bool {
        self.errors > 0
    }

    /// Returns `true` if the error limit has been reached, so there is no point in processing more
    /// resources.
    pub(super) fn is_full(&self) -> bool {
        self.errors >= BULK_ERRORS
    }

    pub(super) fn put(&mut self, index: usize, kind: Kind, put: Put) -> Result<(), Problem> {
        if !put.is_new && put.changes.is_empty() {
            self.unchanged += 1;
            return Ok(());
        }

        let action = if put.is_new { ApplyAction::Created } else { ApplyAction::Changed };
        let changes = if self.bytes < APPLY_CHANGES_BYTES { put.changes } else { Changes::new() };
        self.add(AppliedChange { changes, ..change(Some(index), kind.as_ref(), put.name, action) })
    }

    pub(super) fn refuse(
        &mut self,
        index: usize,
        resource: &Resource,
        errors: Vec<FieldProblem>,
    ) -> Result<(), Problem> {
        let item =
            change(Some(index), &resource.kind, shortened(&resource.name), ApplyAction::Refused);
        self.add(AppliedChange { errors, ..item })
    }

    /// Records a resource that was deleted by `prune`.
    pub(super) fn prune(
        &mut self,
        kind: Kind,
        name: String,
        warnings: Vec<String>,
    ) -> Result<(), Problem> {
        let warnings = if self.bytes < APPLY_CHANGES_BYTES { warnings } else { Vec::new() };
        self.add(AppliedChange {
            warnings,
            ..change(None, kind.as_ref(), name, ApplyAction::Ended)
        })
    }

    /// Records a resource that `prune` could not delete.
    pub(super) fn refuse_prune(
        &mut self,
        kind: Kind,
        name: String,
        errors: Vec<FieldProblem>,
    ) -> Result<(), Problem> {
        self.add(AppliedChange {
            errors,
            ..change(None, kind.as_ref(), name, ApplyAction::Refused)
        })
    }

    fn add(&mut self, mut item: AppliedChange) -> Result<(), Problem> {
        if self.is_full() {
            return Ok(());
        }
        item.errors.truncate(BULK_ERRORS - self.errors);
        self.errors += item.errors.len();

        let text = to_raw_value(&item).map_err(Problem::internal)?;
        // Reserve twice the size, because the item is later copied into the response body.
        self.memory.reserve(2 * text.get().len())?;
        self.bytes += text.get().len() + ",".len();
        self.items.push(text);
        Ok(())
    }

    pub(super) fn finish(self, applied: bool) -> Result<Response, Problem> {
        /// Upper bound on the size of the JSON surrounding `items`.
        const FRAME_BYTES: usize = 128;

        let truncated = self.is_full();
        let result =
            ApplyResult { applied, unchanged: self.unchanged, items: self.items, truncated };
        let mut json = Vec::with_capacity(self.bytes + FRAME_BYTES);
        serde_json::to_writer(&mut json, &result).map_err(Problem::internal)?;
        Ok(([(CONTENT_TYPE, "application/json")], self.memory.until_sent(json)).into_response())
    }
}

fn change(index: Option<usize>, kind: &str, name: String, action: ApplyAction) -> AppliedChange {
    let (kind, changes) = (kind.to_owned(), Changes::new());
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

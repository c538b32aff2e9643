//! Documents parameters that are common to many operations.

use crate::id::{NAMED, is_named};
use utoipa::openapi::path::{Operation, Parameter};
use utoipa::openapi::{RefOr, Schema};

/// Adds details to an operation's `id` and `Idempotency-Key` parameters.
pub(super) fn finish(path: &str, operation: &mut Operation) {
    for parameter in operation.parameters.iter_mut().flatten() {
        let RefOr::T(Parameter {
            name,
            description,
            schema: Some(RefOr::T(Schema::Object(text))),
            ..
        }) = parameter
        else {
            continue;
        };

        if name == "id" && NAMED.iter().any(|(before, ..)| is_named(path, before)) {
            text.format = None;
            description.get_or_insert_default().push_str(", by id or name");
        }
        if name == "Idempotency-Key" {
            text.min_length = Some(1);
            text.max_length = Some(255);
            text.pattern = Some("^[\\t -~]+$".to_owned());
        }
    }
}

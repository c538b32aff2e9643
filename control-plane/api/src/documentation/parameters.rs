//! Documents parameters that are common to many operations.

use crate::id::{NAMED_RESOURCES, id_follows_prefix};
use utoipa::openapi::path::{Operation, Parameter};
use utoipa::openapi::{RefOr, Schema};

/// Adds details to an operation's `id` and `Idempotency-Key` parameters.
pub(super) fn complete_parameters(path: &str, operation: &mut Operation) {
    for parameter in operation.parameters.iter_mut().flatten() {
        let RefOr::T(Parameter {
            name,
            description,
            schema: Some(RefOr::T(Schema::Object(param_schema))),
            ..
        }) = parameter
        else {
            continue;
        };

        if name == "id"
            && NAMED_RESOURCES.iter().any(|(prefix, ..)| id_follows_prefix(path, prefix))
        {
            param_schema.format = None;
            description.get_or_insert_default().push_str(", by id or name");
        }
        if name == "Idempotency-Key" {
            param_schema.min_length = Some(1);
            param_schema.max_length = Some(255);
            param_schema.pattern = Some("^[\\t -~]+$".to_owned());
        }
    }
}

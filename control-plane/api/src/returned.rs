//! Support for read-modify-write requests.
//!
//! A client can fetch a resource, modify it and send it back without removing the read-only fields.

use super::Problem;
use super::input::{JsonBody, body_error};
use hyperverge_control_core::ids::Id;
use hyperverge_protocol::json::{Document, Draft};
use hyperverge_protocol::monitor::normalise;
use hyperverge_protocol::problem::FieldProblem;
use serde::de::DeserializeOwned;
use uuid::Uuid;

/// Describes how requests for one kind of resource are preprocessed.
#[derive(Debug, Clone, Copy)]
pub struct RequestShape {
    /// The names of the OpenAPI request schemas that this applies to.
    pub(super) schema_names: &'static [&'static str],
    /// Read-only fields other than `id` and `revision`. They are accepted in requests but ignored.
    pub(super) read_only_fields: &'static [&'static str],
    /// Moves values that were given in an alternative field to their canonical field.
    pub(super) normalise: fn(&mut Document),
}

fn no_normalisation(_: &mut Document) {}

pub const MONITOR: RequestShape = RequestShape {
    schema_names: &["MonitorSpec"],
    read_only_fields: &["source", "created_at", "updated_at", "state", "warnings"],
    normalise,
};
pub const CHANNEL: RequestShape = RequestShape {
    schema_names: &["NewChannel", "ChannelChange"],
    read_only_fields: &[
        "source",
        "created_at",
        "disabled_reason",
        "failing_since",
        "old_secret_until",
        "public_key",
    ],
    normalise: no_normalisation,
};
pub const ROUTE: RequestShape = RequestShape {
    schema_names: &["NewRoute", "RouteChange"],
    read_only_fields: &["source", "created_at", "updated_at"],
    normalise: no_normalisation,
};
/// The request shape shared by SLOs and report schedules.
pub const DEFINITION: RequestShape = RequestShape {
    schema_names: &["NewObjective", "NewReportSchedule"],
    read_only_fields: &["source", "created_at", "updated_at", "state"],
    normalise: no_normalisation,
};
pub const SILENCE: RequestShape = RequestShape {
    schema_names: &["NewSilence", "SilenceChange"],
    read_only_fields: &["created_at", "created_by", "state", "unknown_monitors"],
    normalise: no_normalisation,
};
pub const MAINTENANCE_WINDOW: RequestShape = RequestShape {
    schema_names: &["NewMaintenanceWindow", "MaintenanceWindowChange"],
    read_only_fields: &[
        "source",
        "created_at",
        "created_by",
        "state",
        "unknown_monitors",
        "next_starts_at",
    ],
    normalise: no_normalisation,
};

pub const STATUS_PAGE: RequestShape = RequestShape {
    schema_names: &["NewStatusPage", "StatusPageChange"],
    read_only_fields: &[
        "source",
        "created_at",
        "updated_at",
        "unknown_monitors",
        "password_changed_at",
    ],
    normalise: no_normalisation,
};
pub const STATUS_POST: RequestShape = RequestShape {
    schema_names: &["NewStatusPost", "StatusPostChange"],
    read_only_fields: &["created_at", "updated_at", "from_window"],
    normalise: no_normalisation,
};

pub const SECRET: RequestShape = RequestShape {
    schema_names: &["NewNamedSecret", "SecretChange"],
    read_only_fields: &[
        "created_at",
        "updated_at",
        "uses",
        "used_by",
        "value_changed_at",
        "refreshed_at",
        "failing_since",
        "failure",
    ],
    normalise: no_normalisation,
};

pub(super) const ALL: [RequestShape; 9] = [
    DEFINITION,
    SECRET,
    MONITOR,
    CHANNEL,
    ROUTE,
    SILENCE,
    MAINTENANCE_WINDOW,
    STATUS_PAGE,
    STATUS_POST,
];

/// The `revision` that the client included in the request body, if any.
#[derive(Debug, Clone, Copy)]
pub struct ClientRevision(Option<i64>);

impl ClientRevision {
    /// Fails with HTTP 412 if the client's revision is not `revision`.
    pub fn require(self, revision: i64) -> Result<(), Problem> {
        match self.0 {
            Some(client_revision) if client_revision != revision => {
                Err(Problem::precondition_failed(format!("the present revision is {revision}")))
            }
            _ => Ok(()),
        }
    }
}

impl JsonBody {
    /// Parses a create request, whose body may have been copied from an existing resource.
    pub fn parse_create<T: DeserializeOwned>(
        &self,
        shape: &RequestShape,
    ) -> Result<Draft<T>, Problem> {
        Ok(self.parse_create_with_id(shape)?.1)
    }

    /// Like `parse_create`, but also returns the ID of the resource that the body was copied from.
    pub fn parse_create_with_id<T: DeserializeOwned>(
        &self,
        shape: &RequestShape,
    ) -> Result<(Option<Uuid>, Draft<T>), Problem> {
        let mut document = self.parse_document()?;
        let mut problems = Vec::new();
        let id = take_field(&mut document, "id", &mut problems);
        take_field::<i64>(&mut document, "revision", &mut problems);
        Ok((id, parse_writable_fields(document, shape, problems)?))
    }

    /// Parses an update request for the resource `id`.
    pub fn parse_update<T: DeserializeOwned>(
        &self,
        shape: &RequestShape,
        id: impl Id,
    ) -> Result<(ClientRevision, Draft<T>), Problem> {
        let mut document = self.parse_document()?;
        let mut problems = Vec::new();
        let body_id: Option<Uuid> = take_field(&mut document, "id", &mut problems);
        if body_id.is_some_and(|body_id| body_id != id.as_uuid()) {
            problems.push(FieldProblem::new("id", "must be the id in the path, or absent"));
        }
        let revision = take_field(&mut document, "revision", &mut problems);
        Ok((ClientRevision(revision), parse_writable_fields(document, shape, problems)?))
    }
}

/// Parses a document, ignoring its read-only fields. The draft's errors are appended to `problems`.
fn parse_writable_fields<T: DeserializeOwned>(
    mut document: Document,
    shape: &RequestShape,
    mut problems: Vec<FieldProblem>,
) -> Result<Draft<T>, Problem> {
    for field in shape.read_only_fields {
        document.take(field);
    }
    (shape.normalise)(&mut document);

    let mut draft: Draft<T> = document.draft().map_err(body_error)?;
    problems.append(&mut draft.problems);
    Ok(Draft { problems, ..draft })
}

/// Removes `field` from the document and parses it, appending any errors to `problems`.
fn take_field<T: DeserializeOwned>(
    document: &mut Document,
    field: &str,
    problems: &mut Vec<FieldProblem>,
) -> Option<T> {
    let parsed = document.take(field)?.draft::<T>();
    match parsed.and_then(|draft| draft.into_result(Vec::new())) {
        Ok(value) => Some(value),
        Err(errors) => {
            problems.extend(errors.into_iter().map(|error| FieldProblem::new(field, error.rule)));
            None
        }
    }
}

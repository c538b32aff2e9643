//! Support for read-modify-write requests.
//!
//! A client can fetch a resource, modify it and send it back without removing the read-only fields.

use super::Problem;
use super::input::{JsonBody, refused};
use hyperverge_control_core::ids::Id;
use hyperverge_protocol::json::{Document, Draft};
use hyperverge_protocol::monitor::normalise;
use hyperverge_protocol::problem::FieldProblem;
use serde::de::DeserializeOwned;
use uuid::Uuid;

/// Describes how requests for one kind of resource are preprocessed.
#[derive(Debug, Clone, Copy)]
pub struct Resource {
    /// The names of the OpenAPI request schemas that this applies to.
    pub(super) requests: &'static [&'static str],
    /// Read-only fields other than `id` and `revision`. They are accepted in requests but ignored.
    pub(super) fields: &'static [&'static str],
    /// Moves values that were given in an alternative field to their canonical field.
    pub(super) sort: fn(&mut Document),
}

fn as_sent(_: &mut Document) {}

pub const MONITOR: Resource = Resource {
    requests: &["MonitorSpec"],
    fields: &["source", "created_at", "updated_at", "state", "warnings"],
    sort: normalise,
};
pub const CHANNEL: Resource = Resource {
    requests: &["NewChannel", "ChannelChange"],
    fields: &[
        "source",
        "created_at",
        "disabled_reason",
        "failing_since",
        "old_secret_until",
        "public_key",
    ],
    sort: as_sent,
};
pub const ROUTE: Resource = Resource {
    requests: &["NewRoute", "RouteChange"],
    fields: &["source", "created_at", "updated_at"],
    sort: as_sent,
};
pub const DEFINITION: Resource = Resource {
    requests: &["NewObjective", "NewReportSchedule"],
    fields: &["source", "created_at", "updated_at", "state"],
    sort: as_sent,
};
pub const SILENCE: Resource = Resource {
    requests: &["NewSilence", "SilenceChange"],
    fields: &["created_at", "created_by", "state", "unknown_monitors"],
    sort: as_sent,
};
pub const MAINTENANCE_WINDOW: Resource = Resource {
    requests: &["NewMaintenanceWindow", "MaintenanceWindowChange"],
    fields: &["source", "created_at", "created_by", "state", "unknown_monitors", "next_starts_at"],
    sort: as_sent,
};

pub const STATUS_PAGE: Resource = Resource {
    requests: &["NewStatusPage", "StatusPageChange"],
    fields: &["source", "created_at", "updated_at", "unknown_monitors", "password_changed_at"],
    sort: as_sent,
};
pub const STATUS_POST: Resource = Resource {
    requests: &["NewStatusPost", "StatusPostChange"],
    fields: &["created_at", "updated_at", "from_window"],
    sort: as_sent,
};

pub const SECRET: Resource = Resource {
    requests: &["NewNamedSecret", "SecretChange"],
    fields: &[
        "created_at",
        "updated_at",
        "uses",
        "used_by",
        "value_changed_at",
        "refreshed_at",
        "failing_since",
        "failure",
    ],
    sort: as_sent,
};

pub(super) const ALL: [Resource; 9] = [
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
            Some(seen) if seen != revision => {
                Err(Problem::precondition_failed(format!("the present revision is {revision}")))
            }
            _ => Ok(()),
        }
    }
}

impl JsonBody {
    /// Parses a create request, whose body may have been copied from an existing resource.
    pub fn copied<T: DeserializeOwned>(&self, resource: &Resource) -> Result<Draft<T>, Problem> {
        Ok(self.copied_from(resource)?.1)
    }

    /// Like `parse_create`, but also returns the ID of the resource that the body was copied from.
    pub fn copied_from<T: DeserializeOwned>(
        &self,
        resource: &Resource,
    ) -> Result<(Option<Uuid>, Draft<T>), Problem> {
        let mut document = self.document()?;
        let mut problems = Vec::new();
        let id = repeated(&mut document, "id", &mut problems);
        repeated::<i64>(&mut document, "revision", &mut problems);
        Ok((id, read(document, resource, problems)?))
    }

    /// Parses an update request for the resource `id`.
    pub fn returned<T: DeserializeOwned>(
        &self,
        resource: &Resource,
        id: impl Id,
    ) -> Result<(ClientRevision, Draft<T>), Problem> {
        let mut document = self.document()?;
        let mut problems = Vec::new();
        let sent: Option<Uuid> = repeated(&mut document, "id", &mut problems);
        if sent.is_some_and(|sent| sent != id.as_uuid()) {
            problems.push(FieldProblem::new("id", "must be the id in the path, or absent"));
        }
        let revision = repeated(&mut document, "revision", &mut problems);
        Ok((ClientRevision(revision), read(document, resource, problems)?))
    }
}

/// Parses a document, ignoring its read-only fields. The draft's errors are appended to `problems`.
fn read<T: DeserializeOwned>(
    mut document: Document,
    resource: &Resource,
    mut problems: Vec<FieldProblem>,
) -> Result<Draft<T>, Problem> {
    for field in resource.fields {
        document.take(field);
    }
    (resource.sort)(&mut document);

    let mut draft: Draft<T> = document.draft().map_err(refused)?;
    problems.append(&mut draft.problems);
    Ok(Draft { problems, ..draft })
}

/// Removes `field` from the document and parses it, appending any errors to `problems`.
fn repeated<T: DeserializeOwned>(
    document: &mut Document,
    field: &str,
    problems: &mut Vec<FieldProblem>,
) -> Option<T> {
    let read = document.take(field)?.draft::<T>();
    match read.and_then(|draft| draft.into_result(Vec::new())) {
        Ok(value) => Some(value),
        Err(found) => {
            problems.extend(found.into_iter().map(|one| FieldProblem::new(field, one.rule)));
            None
        }
    }
}

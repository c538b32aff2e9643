//! Requests that repeat an answer. A client can read a resource, change it, and send it back with the
//! fields that only the server sets.

use super::Problem;
use super::input::{JsonBody, refused};
use hyperverge_control_core::ids::Id;
use hyperverge_protocol::json::{Document, Draft};
use hyperverge_protocol::monitor::normalise;
use hyperverge_protocol::problem::FieldProblem;
use serde::de::DeserializeOwned;
use uuid::Uuid;

/// A kind of resource, and the fields that its requests may repeat.
#[derive(Debug, Clone, Copy)]
pub struct Resource {
    /// The schemas of its requests.
    pub(super) requests: &'static [&'static str],
    /// Read-only fields besides `id` and `revision`. Requests may have them, and they are ignored.
    pub(super) fields: &'static [&'static str],
    /// Moves values to the fields that store them, for values that can be written in another one.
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

/// The `revision` in the body of a request.
#[derive(Debug, Clone, Copy)]
pub struct ClientRevision(Option<i64>);

impl ClientRevision {
    /// Returns 412 if the client has read another revision.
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
    /// Parses a new resource, which may be a copy of another one.
    pub fn copied<T: DeserializeOwned>(&self, resource: &Resource) -> Result<Draft<T>, Problem> {
        Ok(self.copied_from(resource)?.1)
    }

    /// The same, and returns the id of the other one.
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

    /// Parses a change of the resource `id`.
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

/// Parses the rest of a document, and adds its errors to `problems`.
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

/// Removes a field from the document, and parses it.
fn repeated<T: DeserializeOwned>(
    document: &mut Document,
    field: &str,
    problems: &mut Vec<FieldProblem>,
) -> Option<T> {
    let read = document.take(field)?.draft::<T>();
    match read.and_then(|draft| draft.judge(Vec::new())) {
        Ok(value) => Some(value),
        Err(found) => {
            problems.extend(found.into_iter().map(|one| FieldProblem::new(field, one.rule)));
            None
        }
    }
}

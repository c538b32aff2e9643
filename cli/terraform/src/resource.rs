//! Creates, reads, updates, deletes and imports one resource.
//!
//! Each operation updates an [`Instance`] in place. Terraform saves the instance even if the
//! operation fails, so that the next run can find a resource whose response was lost.

use crate::backend::{ApiError, Backend};
use crate::convert::{to_request, to_state};
use crate::drift::{self, Snapshot};
use crate::exceptions::{
    self, CHANNEL, ID, MONITOR, PING_URL, REVISION, SECRET, SIGNING_SECRET, VALUE_VERSION,
};
use crate::remote::{Remote, to_apply_format};
use crate::schema::ResourceType;
use anyhow::Context;
use http::StatusCode;
use hyperverge_api_types::NEW_REVISION;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// What Terraform saves about a resource.
#[derive(Default)]
pub(crate) struct Instance {
    /// Null if the resource doesn't exist.
    pub state: Value,
    pub private: Private,
}

/// Terraform's private state, which plans don't show. New fields need a default.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Private {
    /// The latest response. `None` for a window that ended before it was created.
    snapshot: Option<Snapshot>,
    /// The source of the latest write. `None` after an import.
    source: Option<String>,
    unconfirmed: Option<UnconfirmedWrite>,
    /// Whether the resource needs an update even if its state matches the configuration.
    pub has_hidden_drift: bool,
}

impl Private {
    pub(crate) fn decode(bytes: &[u8]) -> anyhow::Result<Self> {
        serde_json::from_slice(bytes).context(
            "the resource's private state is damaged; remove it from the state and import it",
        )
    }
}

/// A write without a response, which may have created a resource.
#[derive(Serialize, Deserialize)]
struct UnconfirmedWrite {
    name: String,
    /// The resource that had this name before the write, and so wasn't created by it.
    namesake_id: Option<String>,
}

pub(crate) struct Resource<'a, B> {
    pub remote: &'a Remote<B>,
    pub resource_type: &'a ResourceType,
}

impl<B: Backend> Resource<'_, B> {
    pub(crate) async fn import(&self, name_or_id: &str) -> Result<Option<Instance>, ApiError> {
        let ResourceType { kind, attributes } = self.resource_type;
        let Some(response) = self.remote.get(*kind, name_or_id).await? else { return Ok(None) };
        let snapshot = Some(Snapshot::new(attributes, &response));
        // Terraform reads the resource next, which sets the outputs.
        let state = to_state(attributes, &B::minimal_settings(*kind, response));
        Ok(Some(Instance { state, private: Private { snapshot, ..Private::default() } }))
    }

    pub(crate) async fn read(&self, instance: &mut Instance) -> Result<(), ApiError> {
        let ResourceType { kind, attributes } = self.resource_type;
        let Instance { state, private } = instance;
        // A window that is over stays in the state, or else every plan would create it again.
        let is_over = private.snapshot.as_ref().is_none_or(|snapshot| snapshot.is_expired);
        if is_over && private.unconfirmed.is_none() {
            return Ok(());
        }
        let Some(response) = self.find(private).await? else {
            *state = Value::Null;
            return Ok(());
        };

        let new = Snapshot::new(attributes, &response);
        if let Some(old) = &private.snapshot
            && (old.revision != new.revision || old.settings != new.settings)
        {
            let minimal = B::minimal_settings(*kind, response);
            private.has_hidden_drift |=
                drift::merge(self.resource_type, state, old, &new, &minimal);
        }
        state[ID] = json!(new.id);
        state[REVISION] = json!(new.revision);
        private.unconfirmed = None;
        self.read_ping_url(state, private.snapshot.insert(new)).await
    }

    /// Returns the stored resource, or `None` if it was deleted.
    async fn find(&self, private: &Private) -> Result<Option<Value>, ApiError> {
        let kind = self.resource_type.kind;
        let Some(snapshot) = private.snapshot.as_ref().filter(|snapshot| !snapshot.is_expired)
        else {
            return self.find_unconfirmed(private).await;
        };
        let Some(response) = self.remote.get(kind, &snapshot.id).await? else { return Ok(None) };
        let current = Snapshot::new(&self.resource_type.attributes, &response);
        if !current.is_expired || current.settings == snapshot.settings {
            return Ok(Some(response));
        }

        // The window was ended early: it was either deleted, or replaced by a new schedule, which
        // continues its revisions.
        if let Some(replacement) = self.find_unconfirmed(private).await? {
            return Ok(Some(replacement));
        }
        let windows = self.remote.find_owned(kind, snapshot.name()).await?;
        Ok(windows.into_iter().find(|window| window["revision"].as_i64() > Some(snapshot.revision)))
    }

    async fn find_unconfirmed(&self, private: &Private) -> Result<Option<Value>, ApiError> {
        let Some(write) = &private.unconfirmed else { return Ok(None) };
        let owned = self.remote.find_owned(self.resource_type.kind, &write.name).await?;
        Ok(owned.into_iter().find(|found| found["id"].as_str() != write.namesake_id.as_deref()))
    }

    async fn read_ping_url(&self, state: &mut Value, snapshot: &Snapshot) -> Result<(), ApiError> {
        if self.resource_type.kind.name != MONITOR {
            return Ok(());
        }
        if snapshot.settings["kind"] != "heartbeat" {
            state[PING_URL] = Value::Null;
        } else if let url @ Value::String(_) = self.remote.ping_url(&snapshot.id).await? {
            state[PING_URL] = url;
        }
        Ok(())
    }

    /// Creates or updates the resource, and returns the control plane's warnings. Unlike `planned`,
    /// `config` includes write-only values.
    pub(crate) async fn write(
        &self,
        instance: &mut Instance,
        planned: Value,
        config: &Value,
    ) -> Result<Vec<String>, ApiError> {
        let ResourceType { kind, attributes } = self.resource_type;
        let request = self.build_request(instance, config)?;
        let Instance { state, private } = instance;
        let is_new = request[REVISION] == NEW_REVISION;
        let source = self.remote.source().await?;
        // Importing a resource, or changing the provider's source, is a request to take it over.
        let take_over = !is_new && private.source.as_deref() != Some(source);

        let name = config["name"].as_str().unwrap_or_default().to_owned();
        let may_create = is_new || kind.name == exceptions::WINDOW;
        let namesake = if may_create { self.remote.get(*kind, &name).await? } else { None };
        let namesake_id = namesake.and_then(|namesake| namesake["id"].as_str().map(str::to_owned));

        let written = match self.remote.write(request, take_over).await {
            Ok(written) => written,
            Err(error @ ApiError::Failed(_)) if may_create => {
                private.unconfirmed = Some(UnconfirmedWrite { name, namesake_id });
                // Terraform marks a new resource as tainted, so the next run replaces it if it exists.
                if state.is_null() {
                    *state = planned;
                }
                return Err(error);
            }
            Err(error) => return Err(explain_name_conflict(error)),
        };

        let has_new_kind = state.is_null() || state["kind"] != planned["kind"];
        let snapshot = written.resource.as_ref().map(|stored| Snapshot::new(attributes, stored));
        *private = Private { snapshot, source: Some(source.to_owned()), ..Private::default() };
        *state = planned;
        if let (Some(snapshot), Some(response)) = (&private.snapshot, &written.resource) {
            state[ID] = json!(snapshot.id);
            state[REVISION] = json!(snapshot.revision);
            if is_new && kind.name == CHANNEL {
                state[SIGNING_SECRET] = response["secret"].clone();
            }
            if has_new_kind {
                self.read_ping_url(state, snapshot).await?;
            }
        }
        Ok(written.warnings)
    }

    fn build_request(&self, instance: &Instance, config: &Value) -> Result<Value, ApiError> {
        let ResourceType { kind, attributes } = self.resource_type;
        let prior = &instance.state;
        let mut body = to_request(attributes, config).map_err(rejection)?;
        let stored = instance.private.snapshot.as_ref().filter(|snapshot| !snapshot.is_expired);
        let Some(snapshot) = stored else {
            body[REVISION] = json!(NEW_REVISION);
            return Ok(to_apply_format(*kind, body));
        };

        // Don't send the revision, because renaming a channel in the same run changes it.
        body[ID] = json!(snapshot.id);
        if config["name"] != snapshot.name() {
            body["renamed_from"] = json!(snapshot.name());
        }
        exceptions::reset_removed_fields(kind.name, prior, &mut body);
        let needs_value = instance.private.has_hidden_drift
            || [VALUE_VERSION, "source"].iter().any(|name| prior[name] != config[name]);
        if kind.name == SECRET && !needs_value {
            body["value"] = Value::Null;
        }
        Ok(to_apply_format(*kind, body))
    }

    pub(crate) async fn delete(&self, instance: &mut Instance) -> Result<(), ApiError> {
        if instance.private.unconfirmed.is_some() {
            self.read(instance).await?;
        }
        if let Some(id) = instance.state[ID].as_str() {
            self.remote
                .delete(self.resource_type.kind, id)
                .await
                .map_err(explain_deletion_order)?;
        }
        *instance = Instance::default();
        Ok(())
    }
}

fn rejection(problem: FieldProblem) -> ApiError {
    let status = StatusCode::UNPROCESSABLE_ENTITY;
    ApiError::Rejected { status, detail: problem.to_string(), errors: vec![problem] }
}

/// Replaces the API's advice about names, which refers to options that the provider doesn't have.
fn explain_name_conflict(error: ApiError) -> ApiError {
    let ApiError::Rejected { status, errors, .. } = &error else { return error };
    let name_error = errors.iter().find(|problem| problem.field.ends_with("].name"));
    let rule = match (*status, name_error) {
        (StatusCode::CONFLICT, Some(problem)) => {
            let reason = problem.rule.split(';').next().unwrap_or_default();
            format!("{reason}; choose another name, or import the existing resource")
        }
        (StatusCode::PRECONDITION_FAILED, _) => {
            "is used by another resource, or this resource has changed since the plan; choose \
             another name, or plan again"
                .to_owned()
        }
        _ => return error,
    };
    rejection(FieldProblem::new("name", rule))
}

fn explain_deletion_order(mut error: ApiError) -> ApiError {
    if let ApiError::Rejected { status: StatusCode::CONFLICT, detail, .. } = &mut error {
        detail.push_str(
            "\n\nTerraform deletes a resource before it updates those that referred to it. Remove the \
             references in one apply, and the resource in the next. To replace a resource, give it a \
             new name and set `create_before_destroy`.",
        );
    }
    error
}

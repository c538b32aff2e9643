//! Creates, reads, updates, deletes and imports one resource.
//!
//! Each operation updates an [`Instance`] in place. Terraform saves the instance even if the
//! operation fails, so that the next run can find a resource whose response was lost.

use crate::backend::{ApiError, Backend};
use crate::convert::{to_request, to_state, without_secrets};
use crate::drift::{Drift, Snapshot, Versions};
use crate::exceptions::{
    self, CHANNEL, ID, MONITOR, PAGE, PING_URL, REVISION, SECRET, SIGNING_SECRET, VALUE_VERSION,
    WINDOW,
};
use crate::messages::Encoded;
use crate::remote::{Remote, Written, to_apply_format};
use crate::schema::{ResourceType, Role};
use crate::update;
use anyhow::Context;
use http::StatusCode;
use hyperverge_api_types::NEW_REVISION;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::redaction::fields::MARKER;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// What Terraform saves about a resource.
#[derive(Default, Clone)]
pub(crate) struct Instance {
    /// Null if the resource doesn't exist.
    pub state: Value,
    pub private: Private,
}

impl Instance {
    pub(crate) fn decode(state: &Encoded, private: &[u8]) -> anyhow::Result<Self> {
        let state = state.to_json()?;
        // A replacement can inherit the private state of its predecessor, which is then deleted
        // without it.
        if state.is_null() || private.is_empty() {
            return Ok(Self { state, private: Private::default() });
        }
        let private = serde_json::from_slice(private).context(
            "the resource's private state is damaged; remove it from the state and import it",
        )?;
        Ok(Self { state, private })
    }

    /// Returns the state, with the stored values that it doesn't show.
    pub(crate) fn complete_state<B: Backend>(&self, resource_type: &ResourceType) -> Value {
        let ResourceType { kind, attributes } = resource_type;
        let mut state = self.state.clone();
        if let Some(snapshot) = &self.private.snapshot {
            let stored =
                to_state(attributes, &B::minimal_settings(*kind, snapshot.settings.clone()));
            update::complete(attributes, &mut state, &stored, self.private.is_imported);
        }
        state
    }
}

/// Terraform's private state, which plans don't show.
#[derive(Default, Clone, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Private {
    /// The latest response. `None` for a window that ended before it was created.
    pub snapshot: Option<Snapshot>,
    /// The source of the latest write. `None` after an import.
    source: Option<String>,
    unconfirmed: Option<UnconfirmedWrite>,
    /// An imported resource keeps the secrets that its configuration has never set.
    is_imported: bool,
    /// Whether a secret was replaced, and the state doesn't show that yet.
    has_changed_secret: bool,
    /// Whether the plan has no write-only value. Only a plan's configuration reflects
    /// `ignore_changes`.
    pub keeps_value: bool,
}

/// A write without a response, which may have created a resource.
#[derive(Clone, Serialize, Deserialize)]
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
        let stored = to_state(attributes, &B::minimal_settings(*kind, response));
        // A generated configuration has null for every sensitive attribute, which must not be a
        // change. Terraform reads the resource next, which sets the outputs.
        let state = attributes
            .iter()
            .map(|(name, attribute)| (name, without_secrets(attribute, &stored[name])))
            .collect();
        let private = Private { snapshot, is_imported: true, ..Private::default() };
        Ok(Some(Instance { state, private }))
    }

    pub(crate) async fn read(&self, instance: &mut Instance) -> Result<(), ApiError> {
        self.refresh(instance).await?;
        instance.private.has_changed_secret = false;
        self.read_ping_url(instance).await
    }

    async fn refresh(&self, instance: &mut Instance) -> Result<(), ApiError> {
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
        if let Some(old) = &private.snapshot {
            private.has_changed_secret |= self.has_changed_secret(old, &new).await?;
            let Private { has_changed_secret, is_imported, .. } = *private;
            if has_changed_secret || old.settings != new.settings {
                let minimal = &B::minimal_settings(*kind, response);
                let versions = Versions { old: &old.settings, new: &new.settings, minimal };
                let drift = Drift { has_changed_secret, is_imported };
                drift.merge(attributes, state, versions, kind.name);
            }
            let is_managed = !is_imported || !state[VALUE_VERSION].is_null();
            if kind.name == SECRET && has_changed_secret && is_managed {
                state[VALUE_VERSION] = json!("changed outside Terraform");
            }
            if old.public_key != new.public_key {
                state[SIGNING_SECRET] = Value::Null;
            }
        }
        state[ID] = json!(new.id);
        state[REVISION] = json!(new.revision);
        private.unconfirmed = None;
        private.snapshot = Some(new);
        Ok(())
    }

    async fn has_changed_secret(&self, old: &Snapshot, new: &Snapshot) -> Result<bool, ApiError> {
        let kind = self.resource_type.kind;
        if ![MONITOR, CHANNEL].contains(&kind.name) {
            return Ok(old.value_changed_at != new.value_changed_at);
        }
        let edits = usize::try_from(new.revision - old.revision).unwrap_or_default();
        if edits == 0 || !new.settings.to_string().contains(MARKER) {
            return Ok(false);
        }
        // Without the history, assume that an edit with no visible effect replaced a secret.
        let looks_unchanged = old.settings == new.settings && old.public_key == new.public_key;
        Ok(self.remote.has_replaced_secret(kind, &new.id, edits).await?.unwrap_or(looks_unchanged))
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

    async fn read_ping_url(&self, instance: &mut Instance) -> Result<(), ApiError> {
        let Instance { state, private } = instance;
        let is_monitor = self.resource_type.kind.name == MONITOR && !state.is_null();
        let Some(snapshot) = private.snapshot.as_ref().filter(|_| is_monitor) else {
            return Ok(());
        };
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
        let mut current = instance.clone();
        self.refresh(&mut current).await?;
        let request = self.build_request(instance, &current, &planned, config)?;
        let written = self.send(instance, request, &planned).await?;

        let Instance { state, private } = instance;
        let is_new = state.is_null();
        let has_new_kind = is_new || state["kind"] != planned["kind"];
        let mut snapshot =
            written.resource.as_ref().map(|stored| Snapshot::new(attributes, stored));
        // The state must match the plan, so leave edits made since then for the next refresh to find.
        if let (Some(old), Some(before), Some(after)) =
            (&private.snapshot, &current.private.snapshot, &mut snapshot)
        {
            let merged = update::merge(state, &planned, &current.state);
            for (name, attribute) in attributes {
                if let Role::Field(field) = &attribute.role
                    && merged[name] != planned[name]
                {
                    let [old, before] = [old, before].map(|snapshot| &snapshot.settings[field]);
                    after.settings[field] = update::merge(before, &after.settings[field], old);
                }
            }
        }
        let source = Some(self.remote.source().await?.to_owned());
        *private = Private { snapshot, source, unconfirmed: None, ..current.private };

        *state = planned;
        if let Some(response) = &written.resource {
            state[ID] = response[ID].clone();
            state[REVISION] = response[REVISION].clone();
            if is_new && kind.name == CHANNEL {
                state[SIGNING_SECRET] = response["secret"].clone();
            }
        }
        if has_new_kind {
            self.read_ping_url(instance).await?;
        }
        Ok(written.warnings)
    }

    async fn send(
        &self,
        Instance { state, private }: &mut Instance,
        mut request: Value,
        planned: &Value,
    ) -> Result<Written, ApiError> {
        let kind = self.resource_type.kind;
        let is_new = request[REVISION] == NEW_REVISION;
        // Importing a resource, or changing the provider's source, is a request to take it over.
        let take_over = private.source.as_deref() != Some(self.remote.source().await?) && !is_new;

        let name = request["name"].as_str().unwrap_or_default().to_owned();
        let may_create = is_new || kind.name == WINDOW;
        let namesake = if kind.name == WINDOW {
            // The API rejects a name that several windows share.
            self.remote.find_owned(kind, &name).await?.into_iter().next()
        } else if is_new {
            self.remote.get(kind, &name).await?
        } else {
            None
        };
        let namesake_id = namesake.and_then(|namesake| namesake["id"].as_str().map(str::to_owned));

        match self.remote.write(request.clone(), take_over).await {
            Err(error @ ApiError::Failed(_)) if may_create => {
                private.unconfirmed = Some(UnconfirmedWrite { name, namesake_id });
                // Terraform marks a new resource as tainted, so the next run replaces it if it exists.
                if state.is_null() {
                    *state = planned.clone();
                }
                Err(error)
            }
            // A window that moves to the past no longer matches the stored one, which must end.
            Err(error)
                if kind.name == WINDOW && error.has_status(StatusCode::PRECONDITION_FAILED) =>
            {
                let id = request[ID].take();
                request[REVISION] = json!(NEW_REVISION);
                let written = self.remote.write(request, false).await?;
                self.remote.delete(kind, id.as_str().unwrap_or_default()).await?;
                Ok(written)
            }
            other => other.map_err(explain_name_conflict),
        }
    }

    /// Adds the differences between `prior` and `planned` to `current`, which was just refreshed.
    fn build_request(
        &self,
        prior: &Instance,
        current: &Instance,
        planned: &Value,
        config: &Value,
    ) -> Result<Value, ApiError> {
        let ResourceType { kind, attributes } = self.resource_type;
        if current.state.is_null() && !prior.state.is_null() {
            return Err(conflict("this resource was deleted after the plan; plan again".into()));
        }
        let actual = current.complete_state::<B>(self.resource_type);
        let mut desired = update::merge(&prior.state, planned, &actual);
        let is_changed = |name: &str| prior.state[name] != planned[name];
        let has_new_value = is_changed(VALUE_VERSION) || is_changed("source");
        if prior.state.is_null() || (has_new_value && !prior.private.keeps_value) {
            desired["value"] = config["value"].clone();
        }

        let mut body = to_request(attributes, &desired).map_err(rejection)?;
        let stored = current.private.snapshot.as_ref().filter(|snapshot| !snapshot.is_expired);
        let Some(snapshot) = stored else {
            body[REVISION] = json!(NEW_REVISION);
            return Ok(to_apply_format(*kind, body));
        };

        // Don't send the revision, because renaming a channel in the same run changes it.
        body[ID] = json!(snapshot.id);
        if body["name"] != snapshot.name() {
            body["renamed_from"] = json!(snapshot.name());
        }
        exceptions::reset_removed_fields(kind.name, &prior.state, &mut body);
        Ok(to_apply_format(*kind, body))
    }

    pub(crate) async fn delete(&self, instance: &mut Instance) -> Result<(), ApiError> {
        let kind = self.resource_type.kind;
        if instance.private.unconfirmed.is_some() {
            self.read(instance).await?;
        }
        if let Some(id) = instance.state[ID].as_str() {
            if kind.name == PAGE {
                self.ensure_page_is_replaceable(id).await?;
            }
            self.remote.delete(kind, id).await.map_err(explain_deletion_order)?;
        }
        *instance = Instance::default();
        Ok(())
    }

    /// Protects the records that no configuration can recreate, as `apply --prune` does.
    async fn ensure_page_is_replaceable(&self, id: &str) -> Result<(), ApiError> {
        let Some(page) = self.remote.get(self.resource_type.kind, id).await? else { return Ok(()) };
        let name = page["name"].as_str().unwrap_or_default();
        let posts = self.remote.count_written_posts(name).await?;
        let subscribers = page["subscribers"]["total"].as_u64().unwrap_or_default();
        if posts == 0 && subscribers == 0 {
            return Ok(());
        }
        Err(conflict(format!(
            "deleting the page would lose its posts ({posts}) and subscribers ({subscribers}); if \
             you renamed its block, add a `moved` block, or else run `hyperverge status-pages \
             delete {name}` first"
        )))
    }
}

fn conflict(detail: String) -> ApiError {
    ApiError::Rejected { status: StatusCode::CONFLICT, detail, errors: Vec::new() }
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
            format!(
                "{reason}; choose another name, or import the existing resource. If you renamed its \
                 block, add a `moved` block"
            )
        }
        (StatusCode::PRECONDITION_FAILED, _) => {
            "is used by another resource; choose another name. To swap two names, first apply a \
             temporary name for one of them"
                .to_owned()
        }
        _ => return error,
    };
    rejection(FieldProblem::new("name", rule))
}

fn explain_deletion_order(mut error: ApiError) -> ApiError {
    if let ApiError::Rejected { status: StatusCode::CONFLICT, detail, .. } = &mut error {
        *detail = detail.replace("depends_on", "needs");
        detail.push_str(
            "\n\nTerraform deletes a resource before it updates those that referred to it. Remove the \
             references in one apply, and the resource in the next. To replace a resource, give it a \
             new name and set `create_before_destroy`.",
        );
    }
    error
}

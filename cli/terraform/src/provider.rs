//! Implements the calls of Terraform's plugin protocol 6.

use crate::backend::{ApiError, Backend, Kind};
use crate::convert::{is_known, unpacked_json};
use crate::diagnostics::{from_api_error, split_path};
use crate::exceptions::SIGNING_SECRET;
use crate::messages::{
    ApplyResponse, ChangeRequest, ConfigureRequest, Diagnostic, DiagnosticsResponse, Encoded,
    ImportRequest, ImportResponse, ImportedResource, PlanResponse, ReadRequest, ReadResponse,
    SchemaResponse, UpgradeRequest, ValidateRequest,
};
use crate::plan::{plan, validate};
use crate::remote::Remote;
use crate::resource::{Instance, Resource};
use crate::schema::{self, Attribute, Attributes, ResourceType, Role, Type};
use anyhow::{Context, Result};
use hyperverge_protocol::problem::FieldProblem;
use prost::Message;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::OnceLock;

#[derive(Clone, Copy)]
pub(crate) enum Call {
    Schema,
    Configure,
    Validate,
    Upgrade,
    Read,
    Plan,
    Apply,
    Import,
    /// A call that needs only an empty response.
    Ignored,
}

impl Call {
    pub(crate) fn from_path(path: &str) -> Option<Self> {
        Some(match path.strip_prefix("/tfplugin6.Provider/")? {
            "GetProviderSchema" => Self::Schema,
            "ConfigureProvider" => Self::Configure,
            "ValidateResourceConfig" => Self::Validate,
            "UpgradeResourceState" => Self::Upgrade,
            "ReadResource" => Self::Read,
            "PlanResourceChange" => Self::Plan,
            "ApplyResourceChange" => Self::Apply,
            "ImportResourceState" => Self::Import,
            // Requests in progress aren't stopped, because their results must reach the state.
            "ValidateProviderConfig" | "StopProvider" => Self::Ignored,
            _ => return None,
        })
    }
}

pub(crate) struct Provider<B> {
    resource_types: BTreeMap<String, ResourceType>,
    /// Unset while the provider block depends on values that are known only after apply.
    remote: OnceLock<Remote<B>>,
}

impl<B: Backend> Provider<B> {
    pub(crate) fn new(openapi: &Value, kinds: &[Kind]) -> Result<Self> {
        let mut resource_types = BTreeMap::new();
        for kind in kinds {
            let resource_type = ResourceType::derive(openapi, *kind)?;
            resource_types.insert(resource_type.name(), resource_type);
        }
        Ok(Self { resource_types, remote: OnceLock::new() })
    }

    /// Returns the encoded response. Errors that a user can fix are diagnostics in that response.
    pub(crate) async fn handle(&self, call: Call, request: &[u8]) -> Result<Vec<u8>> {
        let error = match self.dispatch(call, request).await {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };
        let diagnostics = vec![Diagnostic::error("The provider failed", format!("{error:#}"))];
        match call {
            Call::Read => Ok(ReadResponse { diagnostics, ..Default::default() }.encode_to_vec()),
            Call::Plan => Ok(PlanResponse { diagnostics, ..Default::default() }.encode_to_vec()),
            Call::Import => {
                Ok(ImportResponse { diagnostics, ..Default::default() }.encode_to_vec())
            }
            _ => Err(error),
        }
    }

    async fn dispatch(&self, call: Call, request: &[u8]) -> Result<Vec<u8>> {
        Ok(match call {
            Call::Schema => self.schema().encode_to_vec(),
            Call::Configure => self.configure(&Message::decode(request)?)?.encode_to_vec(),
            Call::Validate => self.validate(&Message::decode(request)?)?.encode_to_vec(),
            Call::Upgrade => {
                // Terraform adds and removes attributes itself.
                let json = UpgradeRequest::decode(request)?.state.json;
                let state = Encoded { json, msgpack: Vec::new() };
                ReadResponse { state, ..Default::default() }.encode_to_vec()
            }
            Call::Read => self.read(Message::decode(request)?).await?.encode_to_vec(),
            Call::Plan => {
                let request = ChangeRequest::decode(request)?;
                plan::<B>(self.resource_type(&request.type_name)?, request)?.encode_to_vec()
            }
            Call::Apply => self.apply(Message::decode(request)?).await?.encode_to_vec(),
            Call::Import => self.import(Message::decode(request)?).await?.encode_to_vec(),
            Call::Ignored => Vec::new(),
        })
    }

    fn resource_type(&self, name: &str) -> Result<&ResourceType> {
        self.resource_types.get(name).with_context(|| format!("unknown resource type {name}"))
    }

    fn resource(&self, type_name: &str) -> Result<Resource<'_, B>> {
        let remote = self.remote.get().context(
            "the provider block depends on values that aren't known yet; apply their resources first",
        )?;
        Ok(Resource { remote, resource_type: self.resource_type(type_name)? })
    }

    fn schema(&self) -> SchemaResponse {
        let setting = |description| Attribute::new(Type::String, Role::Local, description);
        let settings = Attributes::from([
            ("url".into(), setting("The control plane's URL. Defaults to `HYPERVERGE_URL`.")),
            ("token".into(), setting("An API token. Defaults to `HYPERVERGE_TOKEN`.").sensitive()),
            // Terraform reserves the name `source`.
            ("source_name".into(), setting("The source that owns the resources.")),
        ]);
        let mut resources = BTreeMap::new();
        for (name, resource_type) in &self.resource_types {
            resources.insert(name.clone(), schema::to_message(&resource_type.attributes));
        }
        SchemaResponse { provider: schema::to_message(&settings), resources }
    }

    fn configure(&self, request: &ConfigureRequest) -> Result<DiagnosticsResponse> {
        let config = request.config.unpack()?;
        let mut diagnostics = Vec::new();
        // An unknown URL must not fall back to the environment, which may be another installation.
        if !is_known(&config) {
            return Ok(DiagnosticsResponse { diagnostics });
        }

        let setting = |name: &str| config[name].as_str();
        match B::connect(setting("url").unwrap_or_default(), setting("token").unwrap_or_default()) {
            Ok(backend) => {
                let source = setting("source_name").map(str::to_owned);
                self.remote.get_or_init(|| Remote::new(backend, source));
            }
            Err(error) => {
                diagnostics
                    .push(Diagnostic::error("Invalid provider settings", format!("{error:#}")));
            }
        }
        Ok(DiagnosticsResponse { diagnostics })
    }

    /// Terraform repeats this call during the plan and the apply, as values become known.
    fn validate(&self, request: &ValidateRequest) -> Result<DiagnosticsResponse> {
        let resource_type = self.resource_type(&request.type_name)?;
        let attributes = &resource_type.attributes;
        let config = request.config.unpack()?;
        let mut problems = Vec::new();
        for (name, attribute) in attributes {
            let is_set = !config[name.as_str()].is_nil();
            if attribute.is_write_only && is_set && !request.client.supports_write_only {
                let rule = "is write-only, which requires Terraform or OpenTofu 1.11 or newer";
                problems.push(FieldProblem::new(name, rule));
            }
        }
        if is_known(&config) {
            // The plan validates the rest, because an imported resource may omit required secrets.
            let is_deferred = |problem: &FieldProblem| {
                let attribute = attributes.get(split_path(problem).0);
                attribute.is_some_and(|attribute| attribute.value_type.has_secrets())
            };
            let found = validate::<B>(resource_type, &unpacked_json(&config));
            problems.extend(found.into_iter().filter(|problem| !is_deferred(problem)));
        }

        let to_diagnostic = |problem| Diagnostic::invalid_value(attributes, problem);
        Ok(DiagnosticsResponse { diagnostics: problems.iter().map(to_diagnostic).collect() })
    }

    async fn read(&self, request: ReadRequest) -> Result<ReadResponse> {
        let resource = self.resource(&request.type_name)?;
        let mut instance = Instance::decode(&request.state, &request.private)?;
        let had_secret = instance.state[SIGNING_SECRET].is_string();
        let result = resource.read(&mut instance).await;
        let is_lost = had_secret && instance.state.get(SIGNING_SECRET) == Some(&Value::Null);
        let warning = "The channel's signing secret was replaced outside Terraform, and the API \
                       shows it only once. `signing_secret` is null until you replace the channel.";
        let result = result.map(|()| Vec::from_iter(is_lost.then(|| warning.to_owned())));
        Ok(ReadResponse {
            state: Encoded::from_json(&instance.state),
            private: serde_json::to_vec(&instance.private)?,
            diagnostics: to_diagnostics(resource.resource_type, result),
        })
    }

    async fn apply(&self, request: ChangeRequest) -> Result<ApplyResponse> {
        let resource = self.resource(&request.type_name)?;
        let mut instance = Instance::decode(&request.prior, &request.private)?;
        let planned = request.planned.to_json()?;
        let result = if planned.is_null() {
            resource.delete(&mut instance).await.map(|()| Vec::new())
        } else {
            resource.write(&mut instance, planned, &request.config.to_json()?).await
        };
        Ok(ApplyResponse {
            state: Encoded::from_json(&instance.state),
            private: serde_json::to_vec(&instance.private)?,
            diagnostics: to_diagnostics(resource.resource_type, result),
        })
    }

    async fn import(&self, request: ImportRequest) -> Result<ImportResponse> {
        let ImportRequest { type_name, name_or_id } = request;
        let resource = self.resource(&type_name)?;
        let mut response = ImportResponse::default();
        match resource.import(&name_or_id).await {
            Ok(Some(Instance { state, private })) => response.resources.push(ImportedResource {
                type_name,
                state: Encoded::from_json(&state),
                private: serde_json::to_vec(&private)?,
            }),
            Ok(None) => {
                let detail = format!("There is no {type_name} with the name or ID {name_or_id}.");
                response.diagnostics.push(Diagnostic::error("Nothing to import", detail));
            }
            Err(error) => response.diagnostics = to_diagnostics(resource.resource_type, Err(error)),
        }
        Ok(response)
    }
}

fn to_diagnostics(
    resource_type: &ResourceType,
    warnings: Result<Vec<String>, ApiError>,
) -> Vec<Diagnostic> {
    match warnings {
        Ok(warnings) => warnings.into_iter().map(Diagnostic::warning).collect(),
        Err(error) => from_api_error(&resource_type.attributes, &error),
    }
}

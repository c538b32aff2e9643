//! Templates for the monitors created for each discovered target.

use super::endpoint::Scheme;
use super::placeholder::{self, FieldContext};
use super::target::Target;
use crate::code::kind::Kind;
use crate::code::read;
use crate::code::rules::to_api_document;
use anyhow::{Context, Result, anyhow, ensure};
use hyperverge_control_core::secrets::inline_credential_fields;
use hyperverge_import::{for_each_string, name};
use hyperverge_protocol::json::Document;
use hyperverge_protocol::limits::{MAX_LABELS, MAX_NAME_BYTES};
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Map, Value};
use std::path::Path;

/// Maximum number of monitors per target.
const MAX_MONITORS_PER_TARGET: usize = 10;

#[derive(Debug)]
pub(super) struct Template {
    pub(super) monitors: Vec<MonitorTemplate>,
}

/// The template for one monitor. Fields are stored as JSON, so those unknown to this version are
/// preserved.
#[derive(Debug)]
pub(super) struct MonitorTemplate {
    name: String,
    fields: Map<String, Value>,
}

impl Template {
    pub(super) fn read(file: Option<&Path>) -> Result<Self> {
        let Some(file) = file else {
            let monitor = MonitorTemplate::new(Map::new()).map_err(|error| anyhow!(error))?;
            return Ok(Self { monitors: vec![monitor] });
        };

        let mut monitors: Vec<MonitorTemplate> = Vec::new();
        let resources = read::load_resources(&[file.to_owned()])
            .context("could not read the template (values that start with `{{` must be quoted)")?;
        for read::Resource { location, fields } in resources {
            let fields = fields.as_object().cloned().unwrap_or_default();
            let monitor =
                MonitorTemplate::new(fields).map_err(|error| anyhow!("{location}: {error}"))?;
            let has_unique_name = monitors.iter().all(|other| other.name != monitor.name);
            ensure!(
                has_unique_name,
                "{location}: each monitor needs a unique `name`, such as \"{{{{target.name}}}}-tls\""
            );
            monitors.push(monitor);
        }

        let count = monitors.len();
        ensure!(
            (1..=MAX_MONITORS_PER_TARGET).contains(&count),
            "{} must contain 1 to {MAX_MONITORS_PER_TARGET} monitors",
            file.display()
        );
        Ok(Self { monitors })
    }
}

impl MonitorTemplate {
    fn new(mut fields: Map<String, Value>) -> Result<Self, String> {
        let kind = fields.insert("kind".to_owned(), "Monitor".into());
        if kind.is_some_and(|kind| !kind.as_str().unwrap_or("").eq_ignore_ascii_case("monitor")) {
            return Err("`kind` must be Monitor. Use `type` to set the check type".to_owned());
        }

        if let Some(url) = fields.remove("url") {
            fields.entry("target").or_insert(url);
        }
        fields.values().try_for_each(validate_placeholders)?;
        reject_inline_credentials(&fields)?;

        let name = match fields.remove("name") {
            None => "{{target.name}}".to_owned(),
            Some(Value::String(name)) if name.contains("{{") => name,
            Some(_) => {
                return Err(
                    "`name` needs a placeholder in quotes, such as \"{{target.name}}\"".to_owned()
                );
            }
        };
        Ok(Self { name, fields })
    }

    pub(super) fn render_name(&self, target: &Target) -> Result<String, String> {
        let text = placeholder::expand(&self.name, FieldContext::Plain, target)?;
        let slug = name::slugify_address(&text);
        Ok(if text.len() <= name::MAX_NAME_LEN {
            slug
        } else {
            name::with_hash_suffix(&slug, &text)
        })
    }

    /// Renders the monitor for `target` as a resource for `POST /apply`.
    pub(super) fn render(&self, name: &str, target: &Target) -> Result<Value, String> {
        let endpoint = target.endpoint.as_ref()?;
        let mut fields = Map::new();
        for (field, value) in &self.fields {
            let context = match field.as_str() {
                "labels" => FieldContext::Plain,
                "target" | "runbook" | "trace_url" => FieldContext::Url,
                _ => FieldContext::Other,
            };
            fields
                .extend(expand_value(value, context, target)?.map(|value| (field.clone(), value)));
        }

        fields.insert("name".to_owned(), name.into());
        if !fields.contains_key("target") {
            let default_kind = if endpoint.scheme == Scheme::Tcp { "tcp" } else { "http" };
            let kind = fields
                .entry("type")
                .or_insert(default_kind.into())
                .as_str()
                .unwrap_or(default_kind);
            let address = match kind.to_lowercase().as_str() {
                "http" | "flow" => endpoint.url.to_string(),
                "icmp" | "dns" | "domain" => endpoint.host_name(),
                _ => endpoint.address(),
            };
            if address.contains("{{") {
                return Err("the target URL must not contain `{{`".to_owned());
            }
            fields.insert("target".to_owned(), address.into());
        }

        if let Value::Object(labels) = fields.entry("labels").or_insert(Map::new().into()) {
            add_labels(labels, target);
        }
        Ok(fields.into())
    }
}

/// Any user who can add a target could send the template's credentials to their own host. Named
/// secrets are safe, because they are only sent to their allowed hosts.
fn reject_inline_credentials(fields: &Map<String, Value>) -> Result<(), String> {
    let mut resource = Value::from(fields.clone());
    for_each_string(&mut resource, &mut |text| *text = placeholder::literal_text(text));
    resource["name"] = "template".into();
    if resource["target"].is_null() {
        resource["target"] = "".into();
    }

    // A draft leaves out invalid fields, which the control plane reports later.
    let draft = to_api_document(Kind::Monitor, &resource).map_err(|problem| vec![problem]);
    let spec: MonitorSpec = match draft.and_then(Document::draft) {
        Ok(draft) => draft.value,
        Err(problems) => return Err(problems.first().map(ToString::to_string).unwrap_or_default()),
    };
    let Some(field) = inline_credential_fields(&spec).into_iter().next() else { return Ok(()) };
    Err(format!(
        "`{field}` contains a credential, which anyone who can add a target could have sent to \
         their own host. Store it with `hyperverge secrets create NAME --host HOST`, and write \
         \"{{{{secret.NAME}}}}\" instead"
    ))
}

/// Copies the target's labels, skipping any that aren't valid on a monitor.
fn add_labels(labels: &mut Map<String, Value>, target: &Target) {
    let is_valid = |text: &str| {
        (1..=MAX_NAME_BYTES).contains(&text.len())
            && !text.contains(char::is_control)
            && !text.contains("{{")
    };
    for (name, value) in target.monitor_labels.iter() {
        if labels.len() < MAX_LABELS && is_valid(name) && is_valid(value) {
            labels.entry(name).or_insert(value.as_str().into());
        }
    }
}

fn validate_placeholders(value: &Value) -> Result<(), String> {
    match value {
        Value::String(text) => placeholder::validate(text),
        Value::Array(items) => items.iter().try_for_each(validate_placeholders),
        Value::Object(fields) => fields.values().try_for_each(validate_placeholders),
        _ => Ok(()),
    }
}

/// Recursively expands placeholders in `value`. Returns `None` if a string expands to nothing.
fn expand_value(
    value: &Value,
    context: FieldContext,
    target: &Target,
) -> Result<Option<Value>, String> {
    Ok(match value {
        Value::String(text) if !text.is_empty() => {
            Some(placeholder::expand(text, context, target)?)
                .filter(|text| !text.is_empty())
                .map(Value::from)
        }
        Value::Array(items) => {
            let items =
                items.iter().filter_map(|item| expand_value(item, context, target).transpose());
            Some(Value::Array(items.collect::<Result<_, _>>()?))
        }
        Value::Object(fields) => {
            let mut expanded_fields = Map::new();
            for (name, value) in fields {
                let is_url = matches!(name.as_str(), "url" | "path" | "token_url");
                let context = if is_url && context == FieldContext::Other {
                    FieldContext::Url
                } else {
                    context
                };
                expanded_fields.extend(
                    expand_value(value, context, target)?.map(|value| (name.clone(), value)),
                );
            }
            Some(expanded_fields.into())
        }
        other => Some(other.clone()),
    })
}

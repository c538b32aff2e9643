//! Splits the body of `POST /apply` into individual resources, and enforces limits on their number
//! and size.
//!
//! Each resource is kept as raw JSON until it is applied, because parsing them all at once could
//! take gigabytes.

use super::{ApplyOptions, ResourceKind};
use crate::Problem;
use crate::admission::RequestMemory;
use crate::input::JsonBody;
use crate::limits::MAX_APPLY_RESOURCE_BYTES;
use crate::problem::truncate_name;
use crate::resource::Kind;
use crate::weight;
use bytes::Bytes;
use hyperverge_api_types::MAX_PREVIOUS_NAMES;
use hyperverge_control_base::settings::LimitsSettings;
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_TEXT_CHARS;
use hyperverge_protocol::json::{Draft, read};
use hyperverge_protocol::limits::MAX_DEPENDENCIES;
use serde::Deserialize;
use serde::de::{DeserializeOwned, Deserializer, Error, SeqAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fmt;
use strum::VariantArray;
use uuid::Uuid;

/// Parses `renamed_from`, which is a name, a list of names or null.
fn parse_previous_names(json: &str) -> Option<Vec<String>> {
    if let Ok(name) = serde_json::from_str::<Option<String>>(json) {
        return Some(Vec::from_iter(name));
    }
    // Count the items first, which allocates nothing.
    let items: Vec<serde::de::IgnoredAny> = serde_json::from_str(json).ok()?;
    (items.len() <= MAX_PREVIOUS_NAMES).then(|| serde_json::from_str(json).ok()).flatten()
}

/// A resource as raw JSON, plus the fields needed to determine the order in which to apply it.
pub(super) struct RawResource {
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) renamed_from: Vec<String>,
    pub(super) depends_on: Vec<String>,
    /// For a secret, its `source` field.
    pub(super) secret_source: Option<String>,
    pub(super) id: Option<Uuid>,
    pub(super) revision: Option<i64>,
    json: Bytes,
}

/// Locates the `resources` list in a request body without parsing its contents.
#[derive(Deserialize)]
struct ResourcesField<'a> {
    #[serde(borrow)]
    resources: Option<&'a RawValue>,
}

/// Parses a request body, and reserves enough memory to process its largest resource.
pub(super) fn parse(
    body: &Bytes,
    limits: &LimitsSettings,
    memory: &RequestMemory,
) -> Result<(ApplyOptions, Vec<RawResource>), Problem> {
    let list = match serde_json::from_slice::<ResourcesField>(body) {
        Ok(parsed) => parsed.resources.map(RawValue::get).filter(|list| list.starts_with('[')),
        // Fall through to the regular parser, which gives better error messages.
        Err(_) if estimate_resource_memory(body).is_ok() => None,
        Err(error) if error.is_data() => None,
        Err(error) => return Err(invalid_json_error(&error)),
    };
    let options = parse_options(body, list, memory)?;

    // Require an actual array. The regular parser accepts a single string as a list, and treating
    // that as empty would prune everything.
    let list = list.ok_or_else(|| Problem::invalid_field("resources", "must be a list"))?;
    let max_resources =
        ResourceKind::VARIANTS.iter().map(|kind| kind.max_per_request(limits)).sum();
    let mut deserializer = serde_json::Deserializer::from_str(list);
    // The list is known to be valid JSON, so this can only fail if it is too long.
    let items = deserializer
        .deserialize_seq(BoundedListVisitor(max_resources))
        .map_err(|_| too_many_error(max_resources, "resources"))?;

    let mut resources = Vec::new();
    let mut peak_memory = 0;
    for (index, item) in items.into_iter().enumerate() {
        let invalid_resource =
            |message: String| Problem::invalid_field(format!("resources[{index}]"), message);
        let json = body.slice_ref(item.get().as_bytes());
        peak_memory = peak_memory.max(estimate_resource_memory(&json).map_err(invalid_resource)?);
        let resource =
            RawResource::new(json).map_err(|message| invalid_resource(message.to_owned()))?;
        memory.reserve(resource.memory_overhead())?;
        resources.push(resource);
    }

    for kind in ResourceKind::VARIANTS {
        if resources.iter().filter(|resource| resource.kind == kind.as_ref()).count()
            > kind.max_per_request(limits)
        {
            return Err(too_many_error(
                kind.max_per_request(limits),
                &format!("{} resources", kind.as_ref()),
            ));
        }
    }
    memory.reserve(peak_memory)?;
    Ok((options, resources))
}

/// Parses the request's options by substituting `[]` for `list`, which must be a subslice of
/// `body`.
fn parse_options(
    body: &[u8],
    list: Option<&str>,
    memory: &RequestMemory,
) -> Result<ApplyOptions, Problem> {
    let parts = list.map_or([body, &[], &[]], |list| {
        let start = list.as_ptr().addr() - body.as_ptr().addr();
        [&body[..start], b"[]", &body[start + list.len()..]]
    });
    let too_large =
        |message| Problem::too_large(format!("the request body, excluding `resources`, {message}"));
    check_size(parts.iter().map(|part| part.len()).sum()).map_err(too_large)?;
    let options_body = JsonBody(parts.concat().into());
    memory.reserve(weight::estimate_memory(&options_body.0).map_err(too_large)?)?;
    options_body.parse()
}

fn estimate_resource_memory(json: &[u8]) -> Result<usize, String> {
    check_size(json.len()).and_then(|()| weight::estimate_memory(json))
}

fn check_size(bytes: usize) -> Result<(), String> {
    if bytes <= MAX_APPLY_RESOURCE_BYTES {
        Ok(())
    } else {
        Err(format!("must be at most {MAX_APPLY_RESOURCE_BYTES} bytes"))
    }
}

fn too_many_error(max: usize, noun: &str) -> Problem {
    Problem::invalid_field("resources", format!("must contain at most {max} {noun}"))
}

fn invalid_json_error(error: &serde_json::Error) -> Problem {
    Problem::malformed(format!("the request body must be valid JSON: {error}"))
}

impl RawResource {
    /// Extracts the ordering fields from a resource's JSON, or returns a validation message.
    fn new(json: Bytes) -> Result<Self, &'static str> {
        let fields: BTreeMap<String, &RawValue> =
            serde_json::from_slice(&json).map_err(|_| "must be an object")?;
        if fields.is_empty() {
            return Err("must have a kind and a name");
        }
        let parse_truncated = |value: &RawValue| {
            serde_json::from_str::<String>(value.get()).ok().map(|text| truncate_name(&text))
        };
        let truncated_field =
            |name| fields.get(name).and_then(|value| parse_truncated(value)).unwrap_or_default();

        let parents = fields.get("depends_on").map(|list| serde_json::from_str(list.get()));
        let parents: Vec<&RawValue> = parents.and_then(Result::ok).unwrap_or_default();
        let depends_on =
            parents.into_iter().filter_map(parse_truncated).take(MAX_DEPENDENCIES).collect();
        let kind = ResourceKind::parse_lenient(&truncated_field("kind"))
            .map_or_else(|| truncated_field("kind"), |kind| kind.as_ref().to_owned());

        let string_field = |name| {
            fields.get(name).and_then(|value| serde_json::from_str::<String>(value.get()).ok())
        };
        let cap_length =
            |name: String| name.chars().take(MAX_SUPPRESSION_TEXT_CHARS + 1).collect::<String>();
        let name = string_field("name").map(cap_length).unwrap_or_default();
        let previous_names =
            fields.get("renamed_from").and_then(|json| parse_previous_names(json.get()));
        let renamed_from = previous_names.into_iter().flatten().map(cap_length).collect();
        let source =
            if kind == ResourceKind::Secret.as_ref() { fields.get("source") } else { None };
        let secret_source = source.and_then(|source| serde_json::from_str(source.get()).ok());
        let revision = fields.get("revision").and_then(|value| read(value.get().as_bytes()).ok());
        Ok(Self {
            kind,
            name,
            renamed_from,
            depends_on,
            secret_source,
            id: string_field("id").and_then(|id| id.parse().ok()),
            revision,
            json: json.clone(),
        })
    }

    /// Returns the names that the stored resource may have, in order of precedence.
    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        [&self.name].into_iter().chain(&self.renamed_from)
    }

    /// Returns the length of the resource's JSON in bytes.
    pub(super) fn json_len(&self) -> usize {
        self.json.len()
    }

    /// Returns the memory used in addition to the shared request body.
    fn memory_overhead(&self) -> usize {
        let strings = [&self.kind, &self.name]
            .into_iter()
            .chain(&self.depends_on)
            .chain(&self.secret_source)
            .chain(&self.renamed_from);
        size_of::<Self>() + strings.map(|text| size_of::<String>() + text.len()).sum::<usize>()
    }

    pub(super) fn parse<T: DeserializeOwned>(&self, kind: &Kind) -> Result<Draft<T>, Problem> {
        Ok(kind.parse(&JsonBody(self.to_json()?.to_string().into()))?.draft)
    }

    /// Converts the resource into the body of its kind's `POST` request, in which `type` is called
    /// `kind`.
    pub(super) fn to_json(&self) -> Result<Value, Problem> {
        let mut body: Map<String, Value> =
            serde_json::from_slice(&self.json).map_err(|error| invalid_json_error(&error))?;
        body.remove("kind");
        if let Some(resource_type) = body.remove("type") {
            body.insert("kind".to_owned(), resource_type);
        }
        if body
            .remove("renamed_from")
            .is_some_and(|value| parse_previous_names(&value.to_string()).is_none())
        {
            return Err(Problem::invalid_field(
                "renamed_from",
                format!(
                    "must be the resource's previous name, or up to {MAX_PREVIOUS_NAMES} names"
                ),
            ));
        }

        let mut body = Value::Object(body);
        // Convert label values to strings, because YAML parses `tier: 1` as a number.
        for pointer in ["/labels", "/match/labels", "/matchers/labels"] {
            let labels =
                body.pointer_mut(pointer).and_then(Value::as_object_mut).into_iter().flatten();
            for (_, value) in labels.filter(|(_, value)| value.is_number() || value.is_boolean()) {
                *value = value.to_string().into();
            }
        }
        Ok(body)
    }
}

/// Collects a list's elements as raw JSON, failing if there are more than the given number.
struct BoundedListVisitor(usize);

impl<'de> Visitor<'de> for BoundedListVisitor {
    type Value = Vec<&'de RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element()? {
            if items.len() == self.0 {
                return Err(A::Error::custom("too many items"));
            }
            items.push(item);
        }
        Ok(items)
    }
}

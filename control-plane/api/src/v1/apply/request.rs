//! Splits the body of `POST /apply` into individual resources, and enforces limits on their number
//! and size.
//!
//! Each resource is kept as raw JSON until it is applied, because parsing them all at once could
//! take gigabytes.

use super::{ApplyOptions, Kind};
use crate::Problem;
use crate::admission::Memory;
use crate::input::JsonBody;
use crate::limits::APPLY_RESOURCE_BYTES;
use crate::problem::shortened;
use crate::weight::{self, BYTE_ORDER_MARK};
use bytes::Bytes;
use hyperverge_control_base::settings::LimitsSettings;
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_TEXT_CHARS;
use hyperverge_protocol::limits::MAX_DEPENDENCIES;
use serde::Deserialize;
use serde::de::{Deserializer, Error, SeqAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fmt;
use strum::VariantArray;

/// A resource as raw JSON, plus the fields needed to determine the order in which to apply it.
pub(super) struct Resource {
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) renamed_from: Option<String>,
    pub(super) depends_on: Vec<String>,
    /// For a secret, its `source` field.
    pub(super) secret_source: Option<String>,
    json: Bytes,
}

/// Locates the `resources` list in a request body without parsing its contents.
#[derive(Deserialize)]
struct Outline<'a> {
    #[serde(borrow)]
    resources: Option<&'a RawValue>,
}

/// Parses a request body, and reserves enough memory to process its largest resource.
pub(super) fn read(
    body: &Bytes,
    limits: &LimitsSettings,
    memory: &Memory,
) -> Result<(ApplyOptions, Vec<Resource>), Problem> {
    let json = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body);
    let list = match serde_json::from_slice::<Outline>(json) {
        Ok(outline) => outline.resources.map(RawValue::get).filter(|list| list.starts_with('[')),
        // Fall through to the regular parser, which gives better error messages.
        Err(_) if weigh(json).is_ok() => None,
        Err(error) if error.is_data() => None,
        Err(error) => return Err(not_json(&error)),
    };
    let wanted = settings(body, list, memory)?;

    // Require an actual array. The regular parser accepts a single string as a list, and treating
    // that as empty would prune everything.
    let list = list.ok_or_else(|| Problem::field("resources", "must be a list"))?;
    let most = Kind::VARIANTS.iter().map(|kind| kind.most(limits)).sum();
    let mut list = serde_json::Deserializer::from_str(list);
    // The list is known to be valid JSON, so this can only fail if it is too long.
    let items = list.deserialize_seq(Items(most)).map_err(|_| too_many(most, "resources"))?;

    let (mut resources, mut heaviest) = (Vec::new(), 0);
    for (index, item) in items.into_iter().enumerate() {
        let refused = |rule: String| Problem::field(format!("resources[{index}]"), rule);
        let json = body.slice_ref(item.get().as_bytes());
        heaviest = heaviest.max(weigh(&json).map_err(refused)?);
        let resource = Resource::new(json).map_err(|rule| refused(rule.to_owned()))?;
        memory.reserve(resource.bytes())?;
        resources.push(resource);
    }

    for kind in Kind::VARIANTS {
        if resources.iter().filter(|one| one.kind == kind.as_ref()).count() > kind.most(limits) {
            return Err(too_many(kind.most(limits), &format!("of the kind {}", kind.as_ref())));
        }
    }
    memory.reserve(heaviest)?;
    Ok((wanted, resources))
}

/// Parses the request's options by substituting `[]` for `list`, which must be a subslice of
/// `body`.
fn settings(body: &[u8], list: Option<&str>, memory: &Memory) -> Result<ApplyOptions, Problem> {
    let parts = list.map_or([body, &[], &[]], |list| {
        let start = list.as_ptr().addr() - body.as_ptr().addr();
        [&body[..start], b"[]", &body[start + list.len()..]]
    });
    let refused = |rule| Problem::too_large(format!("the body without `resources` {rule}"));
    check_size(parts.iter().map(|part| part.len()).sum()).map_err(refused)?;
    let rest = JsonBody(parts.concat().into());
    memory.reserve(weight::of(&rest.0).map_err(refused)?)?;
    rest.read()
}

fn weigh(json: &[u8]) -> Result<usize, String> {
    check_size(json.len()).and_then(|()| weight::of(json))
}

fn check_size(bytes: usize) -> Result<(), String> {
    match bytes <= APPLY_RESOURCE_BYTES {
        true => Ok(()),
        false => Err(format!("must be at most {APPLY_RESOURCE_BYTES} bytes")),
    }
}

fn too_many(most: usize, what: &str) -> Problem {
    Problem::field("resources", format!("must have at most {most} {what}"))
}

fn not_json(error: &serde_json::Error) -> Problem {
    Problem::malformed(format!("the body must be JSON: {error}"))
}

impl Resource {
    /// Extracts the ordering fields from a resource's JSON, or returns a validation message.
    fn new(json: Bytes) -> Result<Self, &'static str> {
        let fields: BTreeMap<String, &RawValue> =
            serde_json::from_slice(&json).map_err(|_| "must be an object")?;
        if fields.is_empty() {
            return Err("must have a kind and a name");
        }
        let parse_truncated = |value: &RawValue| {
            serde_json::from_str::<String>(value.get()).ok().map(|text| shortened(&text))
        };
        let truncated_field =
            |name| fields.get(name).and_then(|value| parse_truncated(value)).unwrap_or_default();

        let parents = fields.get("depends_on").map(|list| serde_json::from_str(list.get()));
        let parents: Vec<&RawValue> = parents.and_then(Result::ok).unwrap_or_default();
        let depends_on = parents.into_iter().filter_map(parse_truncated).take(MAX_DEPENDENCIES).collect();
        let kind = Kind::written(&truncated_field("kind"))
            .map_or_else(|| truncated_field("kind"), |kind| kind.as_ref().to_owned());

        let whole =
            |name| fields.get(name).and_then(|it| serde_json::from_str::<String>(it.get()).ok());
        let bounded =
            |name: String| name.chars().take(MAX_SUPPRESSION_TEXT_CHARS + 1).collect::<String>();
        let (name, renamed_from) =
            (whole("name").map(bounded).unwrap_or_default(), whole("renamed_from").map(bounded));
        let source = if kind == Kind::Secret.as_ref() { fields.get("source") } else { None };
        let secret_source = source.and_then(|source| serde_json::from_str(source.get()).ok());
        Ok(Self { kind, name, renamed_from, depends_on, secret_source, json: json.clone() })
    }

    /// Returns the length of the resource's JSON in bytes.
    pub(super) fn size(&self) -> usize {
        self.json.len()
    }

    /// Returns the memory used in addition to the shared request body.
    fn bytes(&self) -> usize {
        let texts = [&self.kind, &self.name]
            .into_iter()
            .chain(&self.depends_on)
            .chain(&self.secret_source)
            .chain(&self.renamed_from);
        size_of::<Self>() + texts.map(|text| size_of::<String>() + text.len()).sum::<usize>()
    }

    /// Converts the resource into the body of its kind's `POST` request, in which `type` is called
    /// `kind`.
    pub(super) fn body(&self) -> Result<JsonBody, Problem> {
        let mut body: Map<String, Value> =
            serde_json::from_slice(&self.json).map_err(|error| not_json(&error))?;
        body.remove("kind");
        if let Some(inner) = body.remove("type") {
            body.insert("kind".to_owned(), inner);
        }
        if body.remove("renamed_from").is_some_and(|it| !it.is_string() && !it.is_null()) {
            return Err(Problem::field("renamed_from", "must be the former name"));
        }

        let mut body = Value::Object(body);
        // Convert label values to strings, because YAML parses `tier: 1` as a number.
        for place in ["/labels", "/match/labels", "/matchers/labels"] {
            let labels =
                body.pointer_mut(place).and_then(Value::as_object_mut).into_iter().flatten();
            for (_, value) in labels.filter(|(_, value)| value.is_number() || value.is_boolean()) {
                *value = value.to_string().into();
            }
        }
        Ok(JsonBody(body.to_string().into()))
    }
}

/// Collects a list's elements as raw JSON, failing if there are more than the given number.
struct Items(usize);

impl<'de> Visitor<'de> for Items {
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

//! Derives a resource's attributes from the OpenAPI schema of its `POST` request.
//!
//! Attributes have no defaults, so that the control plane's defaults apply. A Terraform attribute
//! has exactly one type, so a field with several forms gets the most general form.

use crate::backend::Kind;
use crate::exceptions::{self, CHANNEL, INTERNAL_FIELDS, MONITOR, QUORUM, SECRET, SENSITIVE_PATHS};
use crate::limits::MAX_SCHEMA_DEPTH;
use crate::messages::{
    Block, NESTING_LIST, NESTING_MAP, NESTING_SINGLE, NestedAttributes, Schema, SchemaAttribute,
};
use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Attributes by their name in Terraform.
pub(crate) type Attributes = BTreeMap<String, Attribute>;

#[derive(Debug)]
pub(crate) enum Type {
    String,
    Number,
    Bool,
    /// A free-form object, written with `jsonencode`.
    Json,
    /// See [`QUORUM`].
    Quorum,
    List(Box<Self>),
    Map(Box<Self>),
    Object(Attributes),
}

impl Type {
    /// Returns the attributes of an object, or of a list's objects.
    pub(crate) fn attributes(&self) -> Option<&Attributes> {
        match self {
            Self::Object(attributes) => Some(attributes),
            Self::List(element) => element.attributes(),
            _ => None,
        }
    }

    pub(crate) fn has_secrets(&self) -> bool {
        let mut attributes = self.attributes().into_iter().flat_map(Attributes::values);
        attributes.any(|attribute| attribute.is_sensitive || attribute.value_type.has_secrets())
    }
}

#[derive(Debug, PartialEq)]
pub(crate) enum Role {
    /// An argument for the API field with this name.
    Field(String),
    /// A Boolean that stands for a scalar form of its object. If it equals `when`, the whole object
    /// is sent as `scalar`: `{ starttls = true }` as `"starttls"`, and `{ enabled = false }` as `false`.
    Switch { when: bool, scalar: Value },
    /// An argument that is never sent.
    Local,
    /// A value that the provider computes.
    Output,
}

#[derive(Debug)]
pub(crate) struct Attribute {
    pub value_type: Type,
    pub role: Role,
    pub description: String,
    pub is_required: bool,
    pub is_sensitive: bool,
    pub is_write_only: bool,
}

impl Attribute {
    pub(crate) fn new(value_type: Type, role: Role, description: &str) -> Self {
        Self {
            value_type,
            role,
            description: description.to_owned(),
            is_required: false,
            is_sensitive: false,
            is_write_only: false,
        }
    }

    pub(crate) fn sensitive(self) -> Self {
        Self { is_sensitive: true, ..self }
    }
}

/// One resource type, such as `hyperverge_monitor`.
#[derive(Debug)]
pub(crate) struct ResourceType {
    pub kind: Kind,
    pub attributes: Attributes,
}

impl ResourceType {
    pub(crate) fn derive(document: &Value, kind: Kind) -> Result<Self> {
        let operation = &document["paths"][format!("/api/v1/{}", kind.path)]["post"];
        let body = &operation["requestBody"]["content"]["application/json"]["schema"];
        let request = *forms(document, body).first().context("a request has no schema")?;

        let mut attributes = Attributes::new();
        for (field, mut attribute) in derive_attributes(document, &[request], kind.name)? {
            let mut required_fields = request["required"].as_array().into_iter().flatten();
            attribute.is_required = required_fields.any(|required| *required == field);
            if !INTERNAL_FIELDS.contains(&field.as_str()) {
                attributes.insert(exceptions::attribute_name(&field).to_owned(), attribute);
            }
        }

        add_change_markers(&mut attributes);
        let output = |description| Attribute::new(Type::String, Role::Output, description);
        attributes.insert(exceptions::ID.into(), output("The resource's ID."));
        let revision = Attribute::new(Type::Number, Role::Output, "The resource's revision.");
        attributes.insert(exceptions::REVISION.into(), revision);
        let (name, extra) = match kind.name {
            MONITOR => (exceptions::PING_URL, output("A heartbeat's ping URL.").sensitive()),
            CHANNEL => (exceptions::SIGNING_SECRET, output("A webhook's secret.").sensitive()),
            SECRET => {
                let description = "Change this to send a new `value`.";
                (exceptions::VALUE_VERSION, Attribute::new(Type::String, Role::Local, description))
            }
            _ => return Ok(Self { kind, attributes }),
        };
        attributes.insert(name.into(), extra);
        Ok(Self { kind, attributes })
    }

    /// Returns the name in Terraform, such as `hyperverge_status_page`.
    pub(crate) fn name(&self) -> String {
        format!("hyperverge_{}", self.kind.path.trim_end_matches('s').replace('-', "_"))
    }
}

/// The marker is an argument, because `ignore_changes` has no effect on outputs.
fn add_change_markers(attributes: &mut Attributes) {
    for attribute in attributes.values_mut() {
        if let Type::Object(nested) = &mut attribute.value_type {
            add_change_markers(nested);
        }
    }
    let description = "Leave this unset. A plan uses it to list the attributes that were changed \
                       outside Terraform, and whose values it can't show.";
    let marker = Attribute::new(Type::List(Box::new(Type::String)), Role::Local, description);
    attributes.insert(exceptions::CHANGED_OUTSIDE.into(), marker);
}

/// Resolves references and unions, and returns each form of `schema` except null.
fn forms<'a>(document: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    if let Some(reference) = schema["$ref"].as_str() {
        let target = document.pointer(reference.trim_start_matches('#'));
        return target.map_or_default(|target| forms(document, target));
    }
    match ["oneOf", "anyOf", "allOf"].iter().find_map(|union| schema[union].as_array()) {
        Some(members) => members.iter().flat_map(|member| forms(document, member)).collect(),
        None if schema["type"] == "null" => Vec::new(),
        None => vec![schema],
    }
}

fn has_type(form: &Value, name: &str) -> bool {
    match &form["type"] {
        Value::Array(names) => names.iter().any(|other| other == name),
        other => other == name,
    }
}

fn derive_type(document: &Value, schema_forms: &[&Value], path: &str) -> Result<Type> {
    ensure!(path.split('.').count() <= MAX_SCHEMA_DEPTH, "{path} is nested too deeply");
    let find = |name| schema_forms.iter().find(|form| has_type(form, name));
    let derive_element = |schema| derive_type(document, &forms(document, schema), path);

    if path == QUORUM {
        return Ok(Type::Quorum);
    }
    if exceptions::PERCENTAGE_PATHS.contains(&path) {
        return Ok(Type::String);
    }
    if let Some(list) = find("array") {
        return Ok(Type::List(Box::new(derive_element(&list["items"])?)));
    }
    if schema_forms.iter().any(|form| form["properties"].is_object()) {
        return Ok(Type::Object(derive_attributes(document, schema_forms, path)?));
    }
    if let Some(object) = find("object") {
        let values = &object["additionalProperties"];
        let is_map = values.is_object();
        return Ok(if is_map { Type::Map(Box::new(derive_element(values)?)) } else { Type::Json });
    }

    // Terraform converts numbers and Booleans to strings, so a string accepts every scalar.
    let is_number = find("number").or(find("integer")).is_some();
    Ok(match (find("string").is_some(), is_number, find("boolean").is_some()) {
        (false, true, false) => Type::Number,
        (false, false, true) => Type::Bool,
        _ if schema_forms.is_empty() => bail!("{path} has no type"),
        _ => Type::String,
    })
}

/// Merges the fields of all forms of an object. The control plane validates their combination.
fn derive_attributes(document: &Value, object_forms: &[&Value], path: &str) -> Result<Attributes> {
    let mut attributes = Attributes::new();
    let mut fields = BTreeMap::<&String, Vec<&Value>>::new();
    for form in object_forms {
        for (name, schema) in form["properties"].as_object().into_iter().flatten() {
            fields.entry(name).or_default().push(schema);
        }
        if has_type(form, "boolean") {
            let role = Role::Switch { when: false, scalar: json!(false) };
            let description = "Set to `false` to disable.";
            attributes.insert("enabled".into(), Attribute::new(Type::Bool, role, description));
        }
        for word in form["enum"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            let role = Role::Switch { when: true, scalar: json!(word) };
            attributes.insert(word.into(), Attribute::new(Type::Bool, role, "Set to `true`."));
        }
    }

    for (name, mut schemas) in fields {
        let field_forms = Vec::from_iter(schemas.iter().flat_map(|schema| forms(document, schema)));
        schemas.extend(&field_forms);
        let is_marked = |keyword: &str| schemas.iter().any(|schema| schema[keyword] == true);
        if is_marked("readOnly") {
            continue;
        }

        let path = format!("{path}.{name}");
        let value_type = derive_type(document, &field_forms, &path)?;
        let description = schemas.iter().find_map(|schema| schema["description"].as_str());
        let attribute = Attribute {
            is_sensitive: is_marked("x-secret") || SENSITIVE_PATHS.contains(&path.as_str()),
            is_write_only: is_marked("writeOnly"),
            ..Attribute::new(value_type, Role::Field(name.clone()), description.unwrap_or_default())
        };
        attributes.insert(name.clone(), attribute);
    }
    Ok(attributes)
}

pub(crate) fn to_message(attributes: &Attributes) -> Schema {
    Schema { block: Block { attributes: encode_attributes(attributes) } }
}

fn encode_attributes(attributes: &Attributes) -> Vec<SchemaAttribute> {
    let encode = |(name, attribute): (&String, &Attribute)| {
        let nested = nested_attributes(&attribute.value_type);
        let constraint = nested.is_none().then(|| constraint(&attribute.value_type).to_string());
        let is_computed = attribute.role == Role::Output;
        SchemaAttribute {
            name: name.clone(),
            constraint: constraint.unwrap_or_default().into_bytes(),
            nested,
            description: attribute.description.clone(),
            is_required: attribute.is_required,
            is_optional: !attribute.is_required && !is_computed,
            is_computed,
            is_sensitive: attribute.is_sensitive,
            is_write_only: attribute.is_write_only,
        }
    };
    attributes.iter().map(encode).collect()
}

/// Objects are nested attributes, because only those can be optional or sensitive individually.
fn nested_attributes(value_type: &Type) -> Option<NestedAttributes> {
    let (nesting, element) = match value_type {
        Type::List(element) => (NESTING_LIST, &**element),
        Type::Map(element) => (NESTING_MAP, &**element),
        other => (NESTING_SINGLE, other),
    };
    let Type::Object(attributes) = element else { return None };
    Some(NestedAttributes { attributes: encode_attributes(attributes), nesting })
}

fn constraint(value_type: &Type) -> Value {
    match value_type {
        Type::String | Type::Json | Type::Quorum => json!("string"),
        Type::Number => json!("number"),
        Type::Bool => json!("bool"),
        Type::List(element) => json!(["list", constraint(element)]),
        Type::Map(element) => json!(["map", constraint(element)]),
        Type::Object(attributes) => {
            let types =
                attributes.iter().map(|(name, field)| (name, constraint(&field.value_type)));
            json!(["object", BTreeMap::from_iter(types)])
        }
    }
}

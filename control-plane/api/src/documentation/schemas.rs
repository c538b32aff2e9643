//! Simplifies schemas for validators and client generators.
//!
//! Derived schemas mirror the Rust types. This module merges flattened structs into single objects,
//! names the item schemas of lists, and combines string alternatives into one enum.

use serde_json::Value;
use std::collections::BTreeMap;
use utoipa::openapi::schema::{AdditionalProperties, ArrayItems, OneOf};
use utoipa::openapi::{Array, Components, Object, Ref, RefOr, Schema, Type};

/// Prefix of a paginated list's schema name. It is followed by the name of the item type.
const PAGE_SCHEMA_PREFIX: &str = "Page_";
/// Fields that contain a credential in whichever schema they appear.
#[rustfmt::skip]
const SECRET_FIELDS: [&str; 12] = [
    "access_token", "bearer", "client_secret", "install_line", "invitation", "password",
    "recovery_codes", "refresh_token", "secret", "secret_access_key", "session_token", "token",
];

pub(super) type Schemas = BTreeMap<String, RefOr<Schema>>;

pub(super) fn simplify(components: &mut Components) {
    extract_item_schemas(components);
    merge_all_of(components);
    for (name, schema) in &mut components.schemas {
        annotate_fields(name, schema);
        if let RefOr::T(Schema::OneOf(alternatives)) = schema {
            merge_enum_alternatives(alternatives);
            alternatives.items.iter_mut().for_each(|item| annotate_fields(name, item));
        }
    }
}

pub(super) fn as_object(schema: &mut RefOr<Schema>) -> Option<&mut Object> {
    if let RefOr::T(Schema::Object(object)) = schema { Some(object) } else { None }
}

pub(super) fn referenced_name(reference: &Ref) -> &str {
    reference.ref_location.rsplit('/').next().unwrap_or_default()
}

/// Marks credentials with `x-secret`, and works around the limitations of client generators.
fn annotate_fields(schema_name: &str, schema: &mut RefOr<Schema>) {
    for (name, field) in as_object(schema).into_iter().flat_map(|object| &mut object.properties) {
        let is_secret = match (schema_name, name.as_str()) {
            ("Heartbeat" | "NewHeartbeatUrl" | "NewSecondFactor", "url")
            | ("Basic" | "PasswordChange", _)
            | ("NewNamedSecret", "value")
            | ("NewTest", "secrets")
            | ("TlsOptions", "key") => true,
            ("Me", "token") => false,
            (_, name) => SECRET_FIELDS.contains(&name),
        };
        match field {
            // Go generators emit invalid code for the default of an object or a union.
            RefOr::Ref(Ref { default, .. })
                if name == "quorum" || default.as_ref().is_some_and(Value::is_object) =>
            {
                *default = None
            }
            RefOr::T(
                Schema::Object(Object { extensions, .. }) | Schema::Array(Array { extensions, .. }),
            ) if is_secret => {
                extensions.get_or_insert_default().insert("x-secret".to_owned(), true.into());
            }
            // @hey-api/openapi-ts drops a free-form object beside read-only fields, unless it is
            // explicitly open.
            RefOr::T(Schema::Object(object))
                if object.schema_type == Type::Object.into() && object.properties.is_empty() =>
            {
                object
                    .additional_properties
                    .get_or_insert(Box::new(AdditionalProperties::FreeForm(true)));
            }
            _ => {}
        }
    }
}

/// Replaces inline item schemas in lists with references, because other operations return the same
/// types.
fn extract_item_schemas(components: &mut Components) {
    let mut items = Vec::new();
    for (name, schema) in &mut components.schemas {
        if let Some(name) = name.strip_prefix(PAGE_SCHEMA_PREFIX)
            && let RefOr::T(Schema::Object(page)) = schema
            && let Some(RefOr::T(Schema::Array(list))) = page.properties.get_mut("items")
            && let ArrayItems::RefOrSchema(item) = &mut list.items
        {
            let reference = RefOr::Ref(Ref::from_schema_name(name));
            items.push((name.to_owned(), std::mem::replace(item.as_mut(), reference)));
        }
    }

    for (name, item) in items {
        components.schemas.entry(name).or_insert(item);
    }
}

/// Merges each flattened struct into a single object. The generated `allOf` could never match,
/// because each part rejects the other parts' fields.
fn merge_all_of(components: &mut Components) {
    let original_schemas = components.schemas.clone();
    for schema in components.schemas.values_mut() {
        let RefOr::T(Schema::AllOf(parts)) = schema else { continue };
        let mut merged = Object::new();
        merged.description = parts.description.take();
        for part in &parts.items {
            let part = match part {
                RefOr::Ref(reference) => original_schemas.get(referenced_name(reference)),
                RefOr::T(_) => Some(part),
            };
            if let Some(RefOr::T(Schema::Object(object))) = part {
                merged.properties.extend(object.properties.clone());
                merged.required.extend(object.required.clone());
            }
        }
        *schema = RefOr::T(Schema::Object(merged));
    }
}

/// Merges the string alternatives of a `oneOf` into a single enum.
fn merge_enum_alternatives(alternatives: &mut OneOf) {
    let enum_values = |item: &RefOr<Schema>| match item {
        RefOr::T(Schema::Object(object)) => object.enum_values.clone(),
        _ => None,
    };
    let all_values: Vec<_> = alternatives.items.iter().filter_map(enum_values).flatten().collect();
    let Some(first_enum_index) =
        alternatives.items.iter().position(|item| enum_values(item).is_some())
    else {
        return;
    };

    let mut index = 0;
    alternatives.items.retain(|item| {
        index += 1;
        index - 1 == first_enum_index || enum_values(item).is_none()
    });
    if let RefOr::T(Schema::Object(merged)) = &mut alternatives.items[first_enum_index] {
        merged.enum_values = Some(all_values);
        merged.description = None;
    }
}

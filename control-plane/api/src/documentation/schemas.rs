//! Simplifies the schemas for validators and client generators.
//!
//! Derived schemas describe Rust types. Here flattened structs become one object, items of lists get a
//! name, and alternative words become one enumeration.

use utoipa::openapi::schema::{ArrayItems, OneOf};
use utoipa::openapi::{Components, Object, Ref, RefOr, Schema};

/// The beginning of the name of a list's schema. The name of its items follows.
const PAGE: &str = "Page_";

pub(super) fn finish(components: &mut Components) {
    name_items(components);
    flatten(components);
    for schema in components.schemas.values_mut() {
        if let RefOr::T(Schema::OneOf(alternatives)) = schema {
            join_words(alternatives);
        }
    }
}

/// Replaces the schema of list items by a reference, because other operations return the same type.
fn name_items(components: &mut Components) {
    let mut items = Vec::new();
    for (name, schema) in &mut components.schemas {
        if let Some(name) = name.strip_prefix(PAGE)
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

/// Writes a flattened struct as one object. An `allOf` would never match, because each part
/// refuses the fields of the others.
fn flatten(components: &mut Components) {
    let known = components.schemas.clone();
    for schema in components.schemas.values_mut() {
        let RefOr::T(Schema::AllOf(parts)) = schema else { continue };
        let mut whole = Object::new();
        whole.description = parts.description.take();
        for part in &parts.items {
            let part = match part {
                RefOr::Ref(reference) => {
                    let name = reference.ref_location.rsplit('/').next().unwrap_or_default();
                    known.get(name)
                }
                RefOr::T(_) => Some(part),
            };
            if let Some(RefOr::T(Schema::Object(object))) = part {
                whole.properties.extend(object.properties.clone());
                whole.required.extend(object.required.clone());
            }
        }
        *schema = RefOr::T(Schema::Object(whole));
    }
}

/// Joins alternatives that are single words to one enumeration.
fn join_words(alternatives: &mut OneOf) {
    let words = |item: &RefOr<Schema>| match item {
        RefOr::T(Schema::Object(object)) => object.enum_values.clone(),
        _ => None,
    };
    let all: Vec<_> = alternatives.items.iter().filter_map(words).flatten().collect();
    let Some(first) = alternatives.items.iter().position(|item| words(item).is_some()) else {
        return;
    };
    let mut index = 0;
    alternatives.items.retain(|item| {
        index += 1;
        index - 1 == first || words(item).is_none()
    });
    if let RefOr::T(Schema::Object(joined)) = &mut alternatives.items[first] {
        joined.enum_values = Some(all);
        joined.description = None;
    }
}

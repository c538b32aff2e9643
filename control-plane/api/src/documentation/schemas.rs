//! Simplifies schemas for validators and client generators.
//!
//! Derived schemas mirror the Rust types. This module merges flattened structs into single objects,
//! names the item schemas of lists, and combines string alternatives into one enum.

use utoipa::openapi::schema::{ArrayItems, OneOf};
use utoipa::openapi::{Components, Object, Ref, RefOr, Schema};

/// Prefix of a paginated list's schema name. It is followed by the name of the item type.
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

/// Replaces inline item schemas in lists with references, because other operations return the same
/// types.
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

/// Merges each flattened struct into a single object. The generated `allOf` could never match,
/// because each part rejects the other parts' fields.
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

/// Merges the string alternatives of a `oneOf` into a single enum.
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

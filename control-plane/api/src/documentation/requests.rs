//! Documents the additional fields and formats that requests accept.
//!
//! Responses use one canonical form for each value, whereas requests may use several.

use crate::returned::{self, RequestShape};
use serde_json::json;
use utoipa::openapi::schema::{
    AnyOfBuilder, ArrayBuilder, KnownFormat, SchemaFormat, SchemaType, Type,
};
use utoipa::openapi::{Components, Object, ObjectBuilder, Ref, RefOr, Schema};

const UUID_FORMAT: SchemaFormat = SchemaFormat::KnownFormat(KnownFormat::Uuid);
const INTERVAL_DESCRIPTION: &str = "Time between two checks of a region, 1s to 24h. The default is 1m. A \
    number means seconds.";
const TIMEOUT_DESCRIPTION: &str = "The longest time of a check, at most the interval and 60s. The default is \
    10s, or the interval if that is shorter. A number means seconds.";
/// The name of the schema used for `expect` in requests.
const EXPECT_REQUEST_SCHEMA: &str = "NewExpect";

/// Extends request schemas with the alternative forms that they accept.
pub(super) fn extend_schemas(components: &mut Components) {
    for resource in returned::ALL {
        for request in resource.schema_names {
            if let Some(schema) = object_schema_mut(components, request) {
                add_read_only_fields(schema, &resource);
            }
        }
    }

    if let Some(monitor) = object_schema_mut(components, "MonitorSpec") {
        for (field, types, description) in [
            ("interval", &[Type::String, Type::Number][..], INTERVAL_DESCRIPTION),
            ("timeout", &[Type::String, Type::Number, Type::Null], TIMEOUT_DESCRIPTION),
        ] {
            let duration_schema = ObjectBuilder::new()
                .schema_type(types.iter().cloned().collect::<SchemaType>())
                .description(Some(description))
                .examples([json!("30s"), json!(30)]);
            monitor.properties.insert(field.to_owned(), duration_schema.into());
        }
        let expect = Ref::from_schema_name(EXPECT_REQUEST_SCHEMA);
        monitor.properties.insert("expect".to_owned(), expect.into());
    }

    let Some(mut expect) = object_schema_mut(components, "Expect").map(|expect| expect.clone())
    else {
        return;
    };
    if let Some(RefOr::T(Schema::Array(status))) = expect.properties.get("status") {
        let single_status = || {
            let code = ObjectBuilder::new().schema_type(Type::Integer);
            AnyOfBuilder::new().item(ObjectBuilder::new().schema_type(Type::String)).item(code)
        };
        let single_or_list = single_status()
            .item(ArrayBuilder::new().items(single_status()))
            .description(status.description.clone());
        expect.properties.insert("status".to_owned(), single_or_list.into());
    }
    components.schemas.insert(EXPECT_REQUEST_SCHEMA.to_owned(), RefOr::T(Schema::Object(expect)));
}

fn object_schema_mut<'a>(components: &'a mut Components, name: &str) -> Option<&'a mut Object> {
    match components.schemas.get_mut(name) {
        Some(RefOr::T(Schema::Object(object))) => Some(object),
        _ => None,
    }
}

/// Adds the read-only response fields that a client may echo back in a request.
fn add_read_only_fields(schema: &mut Object, resource: &RequestShape) {
    for field in ["id", "revision"].iter().chain(resource.read_only_fields) {
        let object = ObjectBuilder::new();
        let object = match *field {
            "id" => object
                .schema_type(Type::String)
                .format(Some(UUID_FORMAT))
                .description(Some("The id that you read. You can leave it out.")),
            "revision" => object
                .schema_type(Type::Integer)
                .description(Some("The revision you read. If it has changed, the answer is 412.")),
            _ => object.schema_type(SchemaType::AnyValue).description(Some("Ignored in requests.")),
        };
        schema.properties.insert((*field).to_owned(), object.into());
    }
}

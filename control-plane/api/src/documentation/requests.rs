//! Documents the additional fields and formats that requests accept.
//!
//! Responses use one canonical form for each value, whereas requests may use several.

use crate::returned::{self, Resource};
use serde_json::json;
use utoipa::openapi::schema::{
    AnyOfBuilder, ArrayBuilder, KnownFormat, SchemaFormat, SchemaType, Type,
};
use utoipa::openapi::{Components, Object, ObjectBuilder, Ref, RefOr, Schema};

const UUID: SchemaFormat = SchemaFormat::KnownFormat(KnownFormat::Uuid);
const INTERVAL: &str = "Time between two checks of a region, 1s to 24h. The default is 1m. A \
    number means seconds.";
const TIMEOUT: &str = "The longest time of a check, at most the interval and 60s. The default is \
    10s, or the interval if that is shorter. A number means seconds.";
/// The name of the schema used for `expect` in requests.
const EXPECT: &str = "NewExpect";

/// Extends request schemas with the alternative forms that they accept.
pub(super) fn describe(components: &mut Components) {
    for resource in returned::ALL {
        for request in resource.requests {
            if let Some(schema) = object(components, request) {
                add_returned(schema, &resource);
            }
        }
    }

    if let Some(monitor) = object(components, "MonitorSpec") {
        for (field, types, meaning) in [
            ("interval", &[Type::String, Type::Number][..], INTERVAL),
            ("timeout", &[Type::String, Type::Number, Type::Null], TIMEOUT),
        ] {
            let span = ObjectBuilder::new()
                .schema_type(types.iter().cloned().collect::<SchemaType>())
                .description(Some(meaning))
                .examples([json!("30s"), json!(30)]);
            monitor.properties.insert(field.to_owned(), span.into());
        }
        let expect = Ref::from_schema_name(EXPECT);
        monitor.properties.insert("expect".to_owned(), expect.into());
    }

    let Some(mut expect) = object(components, "Expect").map(|expect| expect.clone()) else {
        return;
    };
    if let Some(RefOr::T(Schema::Array(status))) = expect.properties.get("status") {
        let one = || {
            let code = ObjectBuilder::new().schema_type(Type::Integer);
            AnyOfBuilder::new().item(ObjectBuilder::new().schema_type(Type::String)).item(code)
        };
        let any =
            one().item(ArrayBuilder::new().items(one())).description(status.description.clone());
        expect.properties.insert("status".to_owned(), any.into());
    }
    components.schemas.insert(EXPECT.to_owned(), RefOr::T(Schema::Object(expect)));
}

fn object<'a>(components: &'a mut Components, name: &str) -> Option<&'a mut Object> {
    match components.schemas.get_mut(name) {
        Some(RefOr::T(Schema::Object(object))) => Some(object),
        _ => None,
    }
}

/// Adds the read-only response fields that a client may echo back in a request.
fn add_returned(schema: &mut Object, resource: &Resource) {
    for field in ["id", "revision"].iter().chain(resource.fields) {
        let object = ObjectBuilder::new();
        let object = match *field {
            "id" => object
                .schema_type(Type::String)
                .format(Some(UUID))
                .description(Some("The id that you read. You can leave it out.")),
            "revision" => object
                .schema_type(Type::Integer)
                .description(Some("The revision you read. If it has changed, the answer is 412.")),
            _ => object.schema_type(SchemaType::AnyValue).description(Some("Ignored in requests.")),
        };
        schema.properties.insert((*field).to_owned(), object.into());
    }
}

//! Precise OpenAPI schemas for request fields.
//!
//! These types only affect the OpenAPI document; values are validated elsewhere. Apply one to a
//! field with `#[schema(value_type = …)]`. To add a schema, add an entry to `inputs!`.

use hyperverge_control_core::notification::limits::{
    MAX_CHANNEL_KEY_CHARS, MAX_EMAIL_BYTES, MAX_EMAIL_RECIPIENTS, MAX_MATCH_LABELS,
    MAX_PHONE_RECIPIENTS, MAX_SUPPRESSION_TEXT_CHARS, MAX_TEMPLATE_CHARS,
};
use hyperverge_control_core::notification::{ChannelKind as Kind, ConfigFieldType};
use hyperverge_control_core::status_page::{MAX_TITLE_CHARS, MAX_UPDATE_CHARS};
use hyperverge_protocol::limits::{MAX_NAME_BYTES, MAX_TARGET_BYTES};
use std::borrow::Cow;
use strum::VariantArray;
use utoipa::openapi::schema::{
    AdditionalProperties, AnyOfBuilder, ArrayBuilder, ObjectBuilder, SchemaType,
};
use utoipa::openapi::{Ref, RefOr, Schema, SchemaFormat, Type};
use utoipa::{PartialSchema, ToSchema};

/// Matches a network such as `192.0.2.0/24` or `fd00::/8`.
const NETWORK_PATTERN: &str = "^(((25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])\\.){3}(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])\
    (/(3[0-2]|[12]?[0-9]))?|([0-9a-f]{1,4}:){1,6}:(/(12[0-8]|1[01][0-9]|[1-9]?[0-9]))?)$";

macro_rules! inputs {
    ($(#[doc = $doc:literal] $name:ident = $schema:expr;)+) => {$(
        #[doc = $doc]
        #[derive(Debug)]
        pub enum $name {}

        impl PartialSchema for $name {
            fn schema() -> RefOr<Schema> {
                $schema.description(Some($doc.trim())).into()
            }
        }

        impl ToSchema for $name {
            fn name() -> Cow<'static, str> {
                stringify!($name).into()
            }
        }
    )+};
}

inputs! {
    /// 1 to 63 lower-case letters, digits and inner hyphens. `My Website` is read as `my-website`.
    Slug = ObjectBuilder::new().schema_type(Type::String)
        .pattern(Some("^[\\s._-]*[A-Za-z0-9][A-Za-z0-9\\s._-]*$"));
    /// A monitor's name, or `*` for every monitor.
    MonitorPattern = ObjectBuilder::new().schema_type(Type::String)
        .pattern(Some("^\\s*(\\*|[\\s._-]*[A-Za-z0-9][A-Za-z0-9\\s._-]*)\\s*$"));
    /// A single, non-blank line of text.
    Line = string_schema(1, MAX_SUPPRESSION_TEXT_CHARS)
        .pattern(Some("^[^\\x00-\\x1f\\x7f-\\x9f]*[^\\x00-\\x1f\\x7f-\\x9f\\s][^\\x00-\\x1f\\x7f-\\x9f]*$"));
    /// A single line of text shown on a status page.
    Title = string_schema(1, MAX_TITLE_CHARS)
        .pattern(Some("^[^\\x00-\\x1f\\x7f-\\x9f]*[^\\x00-\\x1f\\x7f-\\x9f\\s][^\\x00-\\x1f\\x7f-\\x9f]*$"));
    /// Non-blank text, which may span multiple lines.
    Text = string_schema(1, MAX_UPDATE_CHARS)
        .pattern(Some("^[^\\x00-\\x08\\x0b\\x0c\\x0e-\\x1f\\x7f-\\x9f]*[^\\x00-\\x1f\\x7f-\\x9f\\s][^\\x00-\\x08\\x0b\\x0c\\x0e-\\x1f\\x7f-\\x9f]*$"));
    /// A host name or an empty string.
    HostName = ObjectBuilder::new().schema_type(Type::String).max_length(Some(253))
        .pattern(Some("^(([a-z0-9]([a-z0-9-]{0,20}[a-z0-9])?\\.){1,5}[a-z]{2,20})?$"));
    /// A day of each month, such as `first sunday`, `last friday`, `15` or `last day`.
    MonthDay = ObjectBuilder::new().schema_type(SchemaType::from_iter([Type::String, Type::Integer]));
    /// An IP address or a network, such as `192.0.2.0/24`.
    Network = ObjectBuilder::new().schema_type(Type::String).pattern(Some(NETWORK_PATTERN));
    /// Key-value pairs, such as `{"team": "payments"}`.
    Labels = ObjectBuilder::new()
        .schema_type(Type::Object)
        .additional_properties(Some(label_schema()))
        .property_names(Some(label_schema()))
        .max_properties(Some(MAX_MATCH_LABELS));
    /// The verdict of a failing monitor.
    FailingVerdict = enum_schema(["down", "degraded"]);
    /// The type of a notification channel.
    ChannelKind = enum_schema(Kind::VARIANTS.iter().map(|kind| kind.as_str()));
    /// Your own `title` (one line) and `text`. Placeholders are fields of a webhook's `data`, such as `{{verdict}}`, and more.
    Templates = ObjectBuilder::new()
        .schema_type(Type::Object)
        .property("title", string_schema(0, MAX_TEMPLATE_CHARS))
        .property("text", string_schema(0, MAX_TEMPLATE_CHARS))
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)));
    /// A channel's settings. The fields depend on its kind.
    ChannelConfig = Kind::VARIANTS.iter().fold(AnyOfBuilder::new(), |any_of, kind| any_of.item(channel_config_schema(*kind)));
}

fn string_schema(min_length: usize, max_length: usize) -> ObjectBuilder {
    let schema = ObjectBuilder::new().schema_type(Type::String);
    schema.min_length(Some(min_length)).max_length(Some(max_length))
}

fn label_schema() -> ObjectBuilder {
    line_schema(MAX_NAME_BYTES)
}

fn line_schema(max_length: usize) -> ObjectBuilder {
    string_schema(1, max_length).pattern(Some("^[^\\x00-\\x1f\\x7f-\\x9f]*$"))
}

fn enum_schema(values: impl IntoIterator<Item = &'static str>) -> ObjectBuilder {
    ObjectBuilder::new().schema_type(Type::String).enum_values(Some(values))
}

/// Returns the schema of `config` for a channel kind.
fn channel_config_schema(kind: Kind) -> ObjectBuilder {
    let object = ObjectBuilder::new()
        .schema_type(Type::Object)
        .title(Some(kind.as_str()))
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)));
    kind.info().fields.iter().fold(object, |object, (name, field_type)| match field_type {
        ConfigFieldType::Optional(inner_type) => add_property(object, name, **inner_type),
        field_type => add_property(object.required(*name), name, *field_type),
    })
}

fn add_property(object: ObjectBuilder, name: &str, field_type: ConfigFieldType) -> ObjectBuilder {
    match field_type {
        ConfigFieldType::Url => object.property(name, url_schema()),
        ConfigFieldType::EmailAddresses => object.property(name, email_list_schema()),
        ConfigFieldType::Key => object.property(name, key_schema()),
        ConfigFieldType::Password => object.property(name, line_schema(MAX_CHANNEL_KEY_CHARS)),
        ConfigFieldType::PhoneNumbers => object.property(name, phone_list_schema()),
        ConfigFieldType::Flag => {
            object.property(name, ObjectBuilder::new().schema_type(Type::Boolean))
        }
        ConfigFieldType::Json => {
            object.property(name, ObjectBuilder::new().schema_type(SchemaType::AnyValue))
        }
        // Reference the shared schema, because client generators would create a separate class for
        // each inline copy.
        ConfigFieldType::StringMap => object.property(name, Ref::from_schema_name("Labels")),
        ConfigFieldType::Optional(inner_type) => add_property(object, name, *inner_type),
    }
}

fn key_schema() -> ObjectBuilder {
    string_schema(1, MAX_CHANNEL_KEY_CHARS).pattern(Some("^[!-~]+$"))
}

fn url_schema() -> ObjectBuilder {
    string_schema(1, MAX_TARGET_BYTES).format(Some(SchemaFormat::Custom("uri".to_owned())))
}

fn email_list_schema() -> ArrayBuilder {
    let email = SchemaFormat::Custom("email".to_owned());
    ArrayBuilder::new()
        .items(string_schema(3, MAX_EMAIL_BYTES).format(Some(email)))
        .min_items(Some(1))
        .max_items(Some(MAX_EMAIL_RECIPIENTS))
        .unique_items(true)
}

fn phone_list_schema() -> ArrayBuilder {
    ArrayBuilder::new()
        .items(
            ObjectBuilder::new().schema_type(Type::String).pattern(Some("^\\+[0-9 ()./-]{5,30}$")),
        )
        .min_items(Some(1))
        .max_items(Some(MAX_PHONE_RECIPIENTS))
        .unique_items(true)
}

//! The messages of Terraform's plugin protocol 6, with only the fields that the provider uses.
//!
//! Tags are fixed by the protocol. Messages with the same layout share a type.

use prost::Message;
use std::collections::BTreeMap;

/// A configuration or state. Terraform sends MessagePack, and accepts either encoding.
#[derive(Clone, Message)]
pub(crate) struct Encoded {
    #[prost(bytes, tag = "1")]
    pub msgpack: Vec<u8>,
    #[prost(bytes, tag = "2")]
    pub json: Vec<u8>,
}

pub(crate) const SEVERITY_ERROR: i32 = 1;
pub(crate) const SEVERITY_WARNING: i32 = 2;

#[derive(Message)]
pub(crate) struct Diagnostic {
    #[prost(int32, tag = "1")]
    pub severity: i32,
    #[prost(string, tag = "2")]
    pub summary: String,
    #[prost(string, tag = "3")]
    pub detail: String,
    #[prost(message, optional, tag = "4")]
    pub attribute: Option<AttributePath>,
}

#[derive(Message)]
pub(crate) struct AttributePath {
    #[prost(message, repeated, tag = "1")]
    pub steps: Vec<PathStep>,
}

#[derive(Message)]
pub(crate) struct PathStep {
    #[prost(string, tag = "1")]
    pub attribute: String,
}

impl AttributePath {
    pub(crate) fn top_level(name: &str) -> Self {
        Self { steps: vec![PathStep { attribute: name.to_owned() }] }
    }
}

#[derive(Message)]
pub(crate) struct SchemaResponse {
    #[prost(message, required, tag = "1")]
    pub provider: Schema,
    #[prost(btree_map = "string, message", tag = "2")]
    pub resources: BTreeMap<String, Schema>,
}

#[derive(PartialEq, Message)]
pub(crate) struct Schema {
    #[prost(message, required, tag = "2")]
    pub block: Block,
}

#[derive(PartialEq, Message)]
pub(crate) struct Block {
    #[prost(message, repeated, tag = "2")]
    pub attributes: Vec<SchemaAttribute>,
}

#[derive(PartialEq, Message)]
pub(crate) struct SchemaAttribute {
    #[prost(string, tag = "1")]
    pub name: String,
    /// A type constraint in JSON. Empty if `nested` is set.
    #[prost(bytes, tag = "2")]
    pub constraint: Vec<u8>,
    #[prost(string, tag = "3")]
    pub description: String,
    #[prost(bool, tag = "4")]
    pub is_required: bool,
    #[prost(bool, tag = "5")]
    pub is_optional: bool,
    #[prost(bool, tag = "6")]
    pub is_computed: bool,
    #[prost(bool, tag = "7")]
    pub is_sensitive: bool,
    #[prost(message, optional, tag = "10")]
    pub nested: Option<NestedAttributes>,
    #[prost(bool, tag = "11")]
    pub is_write_only: bool,
}

pub(crate) const NESTING_SINGLE: i32 = 1;
pub(crate) const NESTING_LIST: i32 = 2;
pub(crate) const NESTING_MAP: i32 = 4;

#[derive(PartialEq, Message)]
pub(crate) struct NestedAttributes {
    #[prost(message, repeated, tag = "1")]
    pub attributes: Vec<SchemaAttribute>,
    #[prost(int32, tag = "3")]
    pub nesting: i32,
}

#[derive(Message)]
pub(crate) struct ConfigureRequest {
    #[prost(message, required, tag = "2")]
    pub config: Encoded,
}

#[derive(Message)]
pub(crate) struct ValidateRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, required, tag = "2")]
    pub config: Encoded,
    #[prost(message, required, tag = "3")]
    pub client: ClientCapabilities,
}

#[derive(Message)]
pub(crate) struct ClientCapabilities {
    #[prost(bool, tag = "2")]
    pub supports_write_only: bool,
}

/// The response to [`ConfigureRequest`] and [`ValidateRequest`].
#[derive(Message)]
pub(crate) struct DiagnosticsResponse {
    #[prost(message, repeated, tag = "1")]
    pub diagnostics: Vec<Diagnostic>,
}

#[derive(Message)]
pub(crate) struct UpgradeRequest {
    #[prost(message, required, tag = "3")]
    pub state: SavedState,
}

#[derive(Message)]
pub(crate) struct SavedState {
    #[prost(bytes, tag = "1")]
    pub json: Vec<u8>,
}

#[derive(Message)]
pub(crate) struct ReadRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, required, tag = "2")]
    pub state: Encoded,
    #[prost(bytes, tag = "3")]
    pub private: Vec<u8>,
}

/// The response to [`ReadRequest`] and [`UpgradeRequest`].
#[derive(Message)]
pub(crate) struct ReadResponse {
    #[prost(message, required, tag = "1")]
    pub state: Encoded,
    #[prost(message, repeated, tag = "2")]
    pub diagnostics: Vec<Diagnostic>,
    #[prost(bytes, tag = "3")]
    pub private: Vec<u8>,
}

/// A request to plan or apply a change.
#[derive(Message)]
pub(crate) struct ChangeRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, required, tag = "2")]
    pub prior: Encoded,
    #[prost(message, required, tag = "3")]
    pub planned: Encoded,
    #[prost(message, required, tag = "4")]
    pub config: Encoded,
    #[prost(bytes, tag = "5")]
    pub private: Vec<u8>,
}

#[derive(Message)]
pub(crate) struct PlanResponse {
    #[prost(message, required, tag = "1")]
    pub planned: Encoded,
    #[prost(message, repeated, tag = "2")]
    pub requires_replace: Vec<AttributePath>,
    #[prost(bytes, tag = "3")]
    pub private: Vec<u8>,
    #[prost(message, repeated, tag = "4")]
    pub diagnostics: Vec<Diagnostic>,
}

#[derive(Message)]
pub(crate) struct ApplyResponse {
    #[prost(message, required, tag = "1")]
    pub state: Encoded,
    #[prost(bytes, tag = "2")]
    pub private: Vec<u8>,
    #[prost(message, repeated, tag = "3")]
    pub diagnostics: Vec<Diagnostic>,
}

#[derive(Message)]
pub(crate) struct ImportRequest {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(string, tag = "2")]
    pub name_or_id: String,
}

#[derive(Message)]
pub(crate) struct ImportResponse {
    #[prost(message, repeated, tag = "1")]
    pub resources: Vec<ImportedResource>,
    #[prost(message, repeated, tag = "2")]
    pub diagnostics: Vec<Diagnostic>,
}

#[derive(Message)]
pub(crate) struct ImportedResource {
    #[prost(string, tag = "1")]
    pub type_name: String,
    #[prost(message, required, tag = "2")]
    pub state: Encoded,
    #[prost(bytes, tag = "3")]
    pub private: Vec<u8>,
}

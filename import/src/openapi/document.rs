//! Reads a document, follows its references, and lists its operations.
//!
//! The document stays a JSON value, so that a mistake in one operation does not stop the others.

use crate::file;
use crate::imported::Imported;
use anyhow::{Result, anyhow, bail};
use hyperverge_protocol::egress::percent_decode;
use serde_json::Value;
use serde_saphyr::options::{DuplicateKeyPolicy, NonFiniteFloatPolicy};
use std::path::Path;

/// The most keys and values of a YAML document. Large APIs exceed the parser's default.
const YAML_NODES: usize = 10_000_000;
/// The most references that lead from one to the next.
const HOPS: usize = 32;
const METHODS: [&str; 9] =
    ["get", "head", "post", "put", "patch", "delete", "options", "trace", "query"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    Swagger2,
    OpenApi30,
    /// Also later versions, which keep its schemas.
    OpenApi31,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Document<'a> {
    pub(super) root: &'a Value,
    pub(super) version: Version,
}

#[derive(Debug)]
pub(super) struct Operation<'a> {
    pub(super) method: &'static str,
    pub(super) path: &'a str,
    /// What all operations of the path share.
    pub(super) item: &'a Value,
    pub(super) fields: &'a Value,
}

impl Operation<'_> {
    pub(super) fn title(&self) -> String {
        format!("{} {}", self.method.to_uppercase(), self.path)
    }

    pub(super) fn id(&self) -> Option<&str> {
        self.fields["operationId"].as_str().filter(|id| id.contains(char::is_alphanumeric))
    }
}

pub(super) fn read(path: &Path) -> Result<Value> {
    parse(&file::text(path)?, YAML_NODES)
        .map_err(|why| anyhow!("{} is neither YAML nor JSON: {why}", path.display()))
}

pub(crate) fn parse(text: &str, nodes: usize) -> Result<Value, String> {
    // The JSON parser is many times faster.
    if let Ok(root) = serde_json::from_str(text) {
        return Ok(root);
    }
    let options = serde_saphyr::options! {
        strict_booleans: true,
        leading_zero_numbers_as_strings: true,
        duplicate_keys: DuplicateKeyPolicy::LastWins,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        budget: serde_saphyr::budget! {
            max_nodes: nodes,
            max_events: 2 * nodes,
            enforce_alias_anchor_ratio: false,
        },
    };
    serde_saphyr::from_str_with_options(text, options).map_err(|error| crate::yaml_message(&error))
}

/// The items of a list. Anything else has none.
pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The keys and values of an object. Anything else has none.
pub(super) fn entries(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value))
}

/// A text without its quotes, or any other value as JSON.
pub(super) fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

impl<'a> Document<'a> {
    pub(super) fn new(root: &'a Value) -> Result<Self> {
        // YAML reads `2.0` without quotes as a number.
        let version = match (plain(&root["openapi"]), plain(&root["swagger"])) {
            (openapi, _) if openapi == "3" || openapi.starts_with("3.0") => Version::OpenApi30,
            (openapi, _) if openapi.starts_with("3.") => Version::OpenApi31,
            (_, swagger) if swagger == "2" || swagger.starts_with("2.0") => Version::Swagger2,
            _ => bail!("the document must have `swagger: \"2.0\"`, or `openapi` 3.0 or 3.1"),
        };
        Ok(Self { root, version })
    }

    /// What one reference names. `Err` says why there is nothing.
    pub(super) fn target(self, reference: &str) -> Result<&'a Value, String> {
        let Some(pointer) = reference.strip_prefix('#') else {
            return Err(format!("`{reference}` is in another file, which is not read"));
        };
        let decoded = percent_decode(pointer).and_then(|pointer| self.root.pointer(&pointer));
        let target = decoded.or_else(|| self.root.pointer(pointer));
        target.ok_or_else(|| format!("`{reference}` is not in the document"))
    }

    /// Follows references to a value that is not a reference.
    pub(super) fn resolve(self, mut value: &'a Value) -> Result<&'a Value, String> {
        for _ in 0..=HOPS {
            let Some(reference) = value["$ref"].as_str() else { return Ok(value) };
            value = self.target(reference)?;
        }
        Err(format!("more than {HOPS} references lead from one to the next"))
    }

    /// Lists the operations by path, and reports the paths that cannot be read.
    pub(super) fn operations(self, imported: &mut Imported) -> Vec<Operation<'a>> {
        let mut operations = Vec::new();
        for (path, item) in entries(&self.root["paths"]) {
            match self.resolve(item) {
                _ if path.starts_with("x-") => {}
                // Other text could continue the host of the base URL.
                _ if !path.starts_with('/') => imported.leave_out(path, "a path must begin with /"),
                Err(why) => imported.leave_out(path, why),
                Ok(item) => operations.extend(METHODS.into_iter().filter_map(|method| {
                    Some(Operation { method, path, item, fields: item.get(method)? })
                })),
            }
        }
        operations
    }
}

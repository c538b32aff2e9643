//! Parses an OpenAPI document, resolves its references and lists its operations.
//!
//! The document is kept as untyped JSON, so that one malformed operation doesn't prevent the others
//! from being imported.

use super::bundle;
use crate::Json;
use crate::documents::{self, ConfigSearch};
use crate::file::numbers;
use crate::imported::ImportOutput;
pub(super) use crate::values::to_unquoted_string;
use anyhow::{Result, bail};
use hyperverge_protocol::egress::percent_decode;
use serde_json::Value;
use serde_saphyr::options::{DuplicateKeyPolicy, NonFiniteFloatPolicy};
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeSet;

/// Maximum number of nodes in a YAML document. Large APIs exceed the parser's default limit.
pub(super) const MAX_DOCUMENT_NODES: usize = 10_000_000;
/// The key under which bundled files are stored by name. A file that couldn't be loaded is stored
/// as an error string.
pub(super) const FILES_KEY: &str = "x-files";
/// Maximum length of a chain of references.
const MAX_REFERENCE_HOPS: usize = 32;
const METHODS: [&str; 9] =
    ["get", "head", "post", "put", "patch", "delete", "options", "trace", "query"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    Swagger2,
    OpenApi30,
    /// OpenAPI 3.1, and later versions that use the same schema dialect.
    OpenApi31,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Document<'a> {
    pub(super) root: &'a Value,
    pub(super) version: Version,
    /// Where failed lookups are recorded, so that only references that a monitor needs are errors.
    pub(super) unresolved: Option<&'a RefCell<UnresolvedReferences>>,
}

#[derive(Debug, Default)]
pub(super) struct UnresolvedReferences {
    /// The errors of the operation that is being converted.
    pub(super) errors: BTreeSet<String>,
    /// The errors about missing or invalid files, for the whole document.
    pub(super) file_errors: BTreeSet<String>,
}

#[derive(Debug)]
pub(super) struct Operation<'a> {
    pub(super) method: &'static str,
    pub(super) path: &'a str,
    /// The Path Item object, which holds the fields shared by all operations on this path.
    pub(super) path_item: &'a Value,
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

/// Extracts an OpenAPI document from a wrapper such as a ConfigMap. Returns `root` unchanged if it
/// is not a wrapper.
pub(crate) fn extract_document(root: Value) -> Value {
    let is_match = |value: &Value| value.get("paths").is_some() && Document::new(value).is_ok();
    if Document::new(&root).is_ok() {
        return root;
    }
    let wrapper = documents::Document { value: root, ..Default::default() };
    let matches = ConfigSearch { marker_keys: &["paths"], is_match }
        .find_all(&wrapper, &mut ImportOutput::default());
    matches.into_iter().next().unwrap_or(wrapper.value)
}

/// Turns numbers such as `1.10` into strings wherever they can become part of a request.
fn keep_example_spelling(text: &str) -> Cow<'_, str> {
    const KEYS: [&str; 7] =
        ["const", "default", "enum", "example", "examples", "value", "x-example"];
    // Avoid the slower YAML parser for the many documents that have no such number.
    let mut words = text.split(|c: char| c.is_whitespace() || ",:[]{}".contains(c));
    if !words.any(numbers::loses_spelling) {
        return text.into();
    }
    numbers::quote_numbers(text, |key, _| KEYS.contains(&key))
}

pub(crate) fn parse(text: &str, max_nodes: usize) -> Result<Value, String> {
    let text = &*crate::normalise_spaces(text);
    let text = &*keep_example_spelling(text);

    // Try JSON first, because it parses much faster than YAML.
    if let Ok(root) = serde_json::from_str(text) {
        return Ok(root);
    }

    let options = serde_saphyr::options! {
        strict_booleans: true,
        leading_zero_numbers_as_strings: true,
        duplicate_keys: DuplicateKeyPolicy::LastWins,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        budget: serde_saphyr::budget! {
            max_nodes: max_nodes,
            max_events: 2 * max_nodes,
            enforce_alias_anchor_ratio: false,
        },
    };
    let root = serde_saphyr::from_str_with_options(text, options);
    root.map(|Json(root)| root).map_err(|error| crate::format_yaml_error(&error))
}

/// Iterates over an array's elements. Yields nothing for any other value.
pub(super) fn array_items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Iterates over an object's keys and values. Yields nothing for any other value.
pub(super) fn object_entries(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value))
}

impl<'a> Document<'a> {
    pub(super) fn new(root: &'a Value) -> Result<Self> {
        // Convert the version to a string first, because YAML parses an unquoted `2.0` as a number.
        let version =
            match (to_unquoted_string(&root["openapi"]), to_unquoted_string(&root["swagger"])) {
                (openapi, _) if openapi == "3" || openapi.starts_with("3.0") => Version::OpenApi30,
                (openapi, _) if openapi.starts_with("3.") => Version::OpenApi31,
                (_, swagger) if swagger == "2" || swagger.starts_with("2.0") => Version::Swagger2,
                _ => bail!("the document must be Swagger 2.0, or OpenAPI 3.0 or 3.1"),
            };
        Ok(Self { root, version, unresolved: None })
    }

    /// Returns the value that a single `$ref` points to, or a message explaining why it wasn't
    /// found.
    pub(super) fn lookup_reference(self, reference: &str) -> Result<&'a Value, String> {
        self.find_target(reference).inspect_err(|error| {
            if let Some(unresolved) = self.unresolved {
                unresolved.borrow_mut().errors.insert(error.clone());
            }
        })
    }

    fn find_target(self, reference: &str) -> Result<&'a Value, String> {
        let Some(pointer) = reference.strip_prefix('#') else {
            return Err(format!("`{reference}` refers to an external file that was not loaded"));
        };
        let decoded_target =
            percent_decode(pointer).and_then(|pointer| self.lookup_pointer(&pointer, &mut 0));
        let target = decoded_target.or_else(|| self.lookup_pointer(pointer, &mut 0));
        let Some(file_pointer) = pointer.strip_prefix(&format!("/{FILES_KEY}/")) else {
            return target.ok_or_else(|| format!("`{reference}` was not found in the document"));
        };

        let (file, inner_pointer) = file_pointer.split_once('/').unwrap_or((file_pointer, ""));
        let file = unescape_segment(&file.replace("%25", "%"));
        match self.root[FILES_KEY][&file].as_str() {
            Some(reason) => {
                let error = format!("cannot load `{file}`: {reason}");
                if let Some(unresolved) = self.unresolved
                    && ![bundle::OTHER_ORIGIN, bundle::OUTSIDE_DIRECTORY].contains(&reason)
                {
                    unresolved.borrow_mut().file_errors.insert(error.clone());
                }
                Err(error)
            }
            None => target.ok_or_else(|| format!("`#/{inner_pointer}` was not found in `{file}`")),
        }
    }

    /// Looks up a JSON pointer. References along the path are followed, since a bundled document
    /// can contain them at any level.
    fn lookup_pointer(self, pointer: &str, hops: &mut usize) -> Option<&'a Value> {
        let mut value = self.root;
        for segment in pointer.strip_prefix('/').map(|path| path.split('/')).into_iter().flatten() {
            let segment = unescape_segment(segment);
            let child = |parent: &'a Value| {
                parent.get(&segment).or_else(|| parent.get(segment.parse::<usize>().ok()?))
            };
            while child(value).is_none() && *hops < MAX_REFERENCE_HOPS {
                *hops += 1;
                value = self.lookup_pointer(
                    &percent_decode(value["$ref"].as_str()?.strip_prefix('#')?)?,
                    hops,
                )?;
            }
            value = child(value)?;
        }
        (pointer.is_empty() || pointer.starts_with('/')).then_some(value)
    }

    /// Follows a chain of references and returns the final value.
    pub(super) fn resolve(self, mut value: &'a Value) -> Result<&'a Value, String> {
        for _ in 0..=MAX_REFERENCE_HOPS {
            let Some(reference) = value["$ref"].as_str() else { return Ok(value) };
            value = self.lookup_reference(reference)?;
        }
        Err(format!("a `$ref` chain is longer than {MAX_REFERENCE_HOPS} references"))
    }

    /// Lists all operations by path. Paths that can't be resolved are skipped and added to the
    /// import report.
    pub(super) fn operations(self, output: &mut ImportOutput) -> Vec<Operation<'a>> {
        let mut operations = Vec::new();
        let paths =
            self.resolve(&self.root["paths"]).map_err(|error| output.add_omission("paths", error));
        for (path, item) in object_entries(paths.unwrap_or(&Value::Null)) {
            let item = match self.resolve(item) {
                _ if path.starts_with("x-") => continue,
                // Without a leading slash, appending the path to the base URL could change its
                // host.
                _ if !path.starts_with('/') => Err("paths must start with /".to_owned()),
                item => item,
            };
            let Ok(path_item) = item.map_err(|error| output.skip(path, error)) else {
                continue;
            };

            for (method, fields) in
                METHODS.into_iter().filter_map(|name| Some((name, path_item.get(name)?)))
            {
                let operation = Operation { method, path, path_item, fields };
                match self.resolve(fields) {
                    Ok(fields) => operations.push(Operation { fields, ..operation }),
                    Err(error) => output.skip(&operation.title(), error),
                }
            }
        }
        operations
    }
}

/// Decodes the `~0` and `~1` escapes in a JSON pointer segment.
fn unescape_segment(segment: &str) -> String {
    segment.replace("~1", "/").replace("~0", "~")
}

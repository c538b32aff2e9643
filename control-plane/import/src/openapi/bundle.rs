//! Bundles a document with the external files that its `$ref`s point to. The caller is responsible
//! for reading the files.
//!
//! Each file is embedded under the `x-files` key, and references are rewritten to point there.

use super::document::{FILES_KEY, MAX_DOCUMENT_NODES, parse};
use anyhow::{Result, anyhow, ensure};
use hyperverge_platform::text;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use url::Url;

/// Maximum number of files that a document may reference.
const MAX_FILES: usize = 20_000;
/// Maximum combined size of a document and the files that it references.
pub const MAX_BUNDLE_BYTES: usize = 512 * 1024 * 1024;
/// Keys that hold examples or documentation. References inside them are not followed, because
/// monitors don't need them.
const SKIPPED_KEYS: [&str; 4] = ["example", "x-codeSamples", "x-code-samples", "x-examples"];

// Reasons for deliberately not loading a file.
pub(super) const OTHER_ORIGIN: &str = "the URL has a different origin from the main document";
pub(super) const OUTSIDE_DIRECTORY: &str =
    "the path is not a file inside the main document's directory";

#[derive(Debug)]
pub struct Bundle {
    root: Value,
    location: Url,
    /// Maps each file name to its contents, or to a string explaining why it wasn't loaded.
    files: Map<String, Value>,
    seen_urls: BTreeSet<Url>,
    pending_urls: Vec<Url>,
    total_bytes: usize,
}

impl Bundle {
    /// Parses the root document, whose `file:` or `http(s):` URL is `location`.
    pub fn new(content: &[u8], location: Url) -> Result<Self> {
        let root = parse(&text::decode(content)?, MAX_DOCUMENT_NODES);
        let mut root = super::document::extract_document(
            root.map_err(|error| anyhow!("the file is not valid YAML or JSON: {error}"))?,
        );

        let (files, seen_urls, pending_urls) = Default::default();
        let mut bundle = Self {
            root: Value::Null,
            location: location.clone(),
            files,
            seen_urls,
            pending_urls,
            total_bytes: content.len(),
        };
        bundle.rewrite_references(&mut root, &location);
        Ok(Self { root, ..bundle })
    }

    /// Returns the next file for the caller to read. The file is always under the root document's
    /// directory, or on the same HTTP origin.
    pub fn next_file(&mut self) -> Option<Url> {
        self.pending_urls.pop()
    }

    /// Adds a file's contents to the bundle, or records the error from reading it.
    pub fn add(&mut self, location: &Url, content: Result<Vec<u8>>) -> Result<()> {
        self.total_bytes += content.as_ref().map_or(0, Vec::len);
        ensure!(
            self.total_bytes <= MAX_BUNDLE_BYTES,
            "the document and its referenced files exceed {MAX_BUNDLE_BYTES} bytes"
        );
        ensure!(
            self.seen_urls.len() <= MAX_FILES,
            "the document refers to more than {MAX_FILES} files"
        );

        let content = content.map_err(|error| error.to_string());
        let content =
            content.and_then(|bytes| text::decode(&bytes).map_err(|error| error.to_string()));
        let file = content.and_then(|content| match parse(&content, MAX_DOCUMENT_NODES) {
            Ok(mut value) if value.is_object() || value.is_array() => {
                self.rewrite_references(&mut value, location);
                Ok(value)
            }
            _ => Err("the file is not valid YAML or JSON".to_owned()),
        });
        self.files.insert(self.relative_name(location), file.unwrap_or_else(Value::String));
        Ok(())
    }

    pub fn into_document(mut self) -> Value {
        if !self.files.is_empty()
            && let Some(fields) = self.root.as_object_mut()
        {
            fields.insert(FILES_KEY.to_owned(), self.files.into());
        }
        self.root
    }

    /// Rewrites every `$ref` in `file`, which is located at `base`, to point into the bundled
    /// document.
    fn rewrite_references(&mut self, file: &mut Value, base: &Url) {
        let mut stack = vec![file];
        while let Some(value) = stack.pop() {
            match value {
                Value::Array(items) => stack.extend(items),
                Value::Object(fields) => {
                    for (key, value) in fields {
                        match value {
                            Value::String(reference) if key == "$ref" => {
                                self.rewrite_reference(reference, base)
                            }
                            _ if SKIPPED_KEYS.contains(&key.as_str())
                                && value.get("$ref").is_none() => {}
                            _ => stack.push(value),
                        }
                    }
                }
                _ => {}
            }
        }
    }

    fn rewrite_reference(&mut self, reference: &mut String, base: &Url) {
        let (file, pointer) = reference.split_once('#').unwrap_or((reference.as_str(), ""));
        let Ok(location) = base.join(file) else { return };
        if location == self.location {
            *reference = format!("#{pointer}");
            return;
        }

        let key = self.relative_name(&location);
        let escaped_key = key.replace('~', "~0").replace('/', "~1").replace('%', "%25");
        *reference = format!("#/{FILES_KEY}/{escaped_key}{pointer}");
        if self.seen_urls.insert(location.clone()) {
            match self.rejection_reason(&location) {
                Some(reason) => drop(self.files.insert(key, reason.into())),
                None => self.pending_urls.push(location),
            }
        }
    }

    fn rejection_reason(&self, location: &Url) -> Option<&'static str> {
        if self.location.scheme() != "file" {
            let is_same_origin = location.origin() == self.location.origin();
            return (!is_same_origin).then_some(OTHER_ORIGIN);
        }
        let is_in_root_dir =
            self.location.join(".").is_ok_and(|dir| location.as_str().starts_with(dir.as_str()));
        (!is_in_root_dir).then_some(OUTSIDE_DIRECTORY)
    }

    /// Returns the name used for a file in messages and schemas. The name is relative, so that it
    /// doesn't reveal the document's location.
    fn relative_name(&self, location: &Url) -> String {
        self.location.make_relative(location).unwrap_or_else(|| location.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_only_references_within_directory_or_origin() {
        let references = [
            "a/b.yaml#/C",
            "../up.yaml",
            "/etc/passwd",
            "file:///etc/hosts",
            "https://b.example/c",
            "#/d",
        ];
        let text = serde_json::json!({ "all": references.map(|reference| serde_json::json!({ "$ref": reference })) });
        let requested_files = |location: &str| {
            let mut bundle =
                Bundle::new(text.to_string().as_bytes(), location.parse().expect("a URL"))
                    .expect("read");
            BTreeSet::from_iter(std::iter::from_fn(|| bundle.next_file().map(String::from)))
        };

        assert_eq!(
            requested_files("file:///work/api.yaml"),
            ["file:///work/a/b.yaml".to_owned()].into()
        );
        let same_origin = ["v1/a/b.yaml", "up.yaml", "etc/passwd"]
            .map(|path| format!("https://a.example/{path}"));
        assert_eq!(requested_files("https://a.example/v1/api.yaml"), same_origin.into());
    }
}

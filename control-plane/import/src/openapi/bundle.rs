//! Bundles a document with the external files that its `$ref`s point to. The caller is responsible
//! for reading the files.
//!
//! Each file is embedded under the `x-files` key, and references are rewritten to point there.

use super::document::{FILES_KEY, YAML_NODES, parse};
use crate::file::decoded;
use anyhow::{Result, anyhow, ensure};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use url::Url;

/// Maximum number of files that a document may reference.
const FILES: usize = 20_000;
/// Maximum combined size of a document and the files that it references.
pub const BYTES: usize = 512 * 1024 * 1024;
/// Keys that hold examples or documentation. References inside them are not followed, because
/// monitors don't need them.
const NOT_FOLLOWED: [&str; 4] = ["example", "x-codeSamples", "x-code-samples", "x-examples"];

#[derive(Debug)]
pub struct Bundle {
    root: Value,
    location: Url,
    /// Maps each file name to its contents, or to a string explaining why it wasn't loaded.
    files: Map<String, Value>,
    seen: BTreeSet<Url>,
    wanted: Vec<Url>,
    bytes: usize,
}

impl Bundle {
    /// Parses the root document, whose `file:` or `http(s):` URL is `location`.
    pub fn new(content: &[u8], location: Url) -> Result<Self> {
        let root = parse(&decoded(content), YAML_NODES);
        let mut root = super::document::embedded(
            root.map_err(|why| anyhow!("it is neither YAML nor JSON: {why}"))?,
        );

        let (files, seen, wanted) = Default::default();
        let mut bundle = Self {
            root: Value::Null,
            location: location.clone(),
            files,
            seen,
            wanted,
            bytes: content.len(),
        };
        bundle.redirect(&mut root, &location);
        Ok(Self { root, ..bundle })
    }

    /// Returns the next file for the caller to read. The file is always under the root document's
    /// directory, or on the same HTTP origin.
    pub fn next_file(&mut self) -> Option<Url> {
        self.wanted.pop()
    }

    /// Adds a file's contents to the bundle, or records the error from reading it.
    pub fn add(&mut self, location: &Url, content: Result<Vec<u8>>) -> Result<()> {
        self.bytes += content.as_ref().map_or(0, Vec::len);
        ensure!(self.bytes <= BYTES, "the document and its files have more than {BYTES} bytes");
        ensure!(self.seen.len() <= FILES, "the document refers to more than {FILES} files");

        let content = content.map_err(|error| error.to_string());
        let file = content.and_then(|content| match parse(&decoded(&content), YAML_NODES) {
            Ok(mut value) if value.is_object() || value.is_array() => {
                self.redirect(&mut value, location);
                Ok(value)
            }
            _ => Err("it is neither YAML nor JSON".to_owned()),
        });
        self.files.insert(self.key(location), file.unwrap_or_else(Value::String));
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
    fn redirect(&mut self, file: &mut Value, base: &Url) {
        let mut open = vec![file];
        while let Some(value) = open.pop() {
            match value {
                Value::Array(items) => open.extend(items),
                Value::Object(fields) => {
                    for (key, value) in fields {
                        match value {
                            Value::String(reference) if key == "$ref" => {
                                self.follow(reference, base)
                            }
                            _ if NOT_FOLLOWED.contains(&key.as_str())
                                && value.get("$ref").is_none() => {}
                            _ => open.push(value),
                        }
                    }
                }
                _ => {}
            }
        }
    }

    fn follow(&mut self, reference: &mut String, base: &Url) {
        let (file, pointer) = reference.split_once('#').unwrap_or((reference.as_str(), ""));
        let Ok(location) = base.join(file) else { return };
        if location == self.location {
            *reference = format!("#{pointer}");
            return;
        }

        let key = self.key(&location);
        let step = key.replace('~', "~0").replace('/', "~1").replace('%', "%25");
        *reference = format!("#/{FILES_KEY}/{step}{pointer}");
        if self.seen.insert(location.clone()) {
            match self.refusal(&location) {
                Some(why) => drop(self.files.insert(key, why.into())),
                None => self.wanted.push(location),
            }
        }
    }

    fn refusal(&self, location: &Url) -> Option<&'static str> {
        if self.location.scheme() != "file" {
            let is_beside = location.origin() == self.location.origin();
            return (!is_beside).then_some("it is not at the origin of the document");
        }
        let is_below = self
            .location
            .join(".")
            .is_ok_and(|folder| location.as_str().starts_with(folder.as_str()));
        (!is_below).then_some("it is not a file below the folder of the document")
    }

    /// Returns the name used for a file in messages and schemas. The name is relative, so that it
    /// doesn't reveal the document's location.
    fn key(&self, location: &Url) -> String {
        self.location.make_relative(location).unwrap_or_else(|| location.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_beside_the_document_are_wanted() {
        let references = [
            "a/b.yaml#/C",
            "../up.yaml",
            "/etc/passwd",
            "file:///etc/hosts",
            "https://b.example/c",
            "#/d",
        ];
        let text =
            serde_json::json!({ "all": references.map(|it| serde_json::json!({ "$ref": it })) });
        let wanted = |location: &str| {
            let mut bundle =
                Bundle::new(text.to_string().as_bytes(), location.parse().expect("a URL"))
                    .expect("read");
            BTreeSet::from_iter(std::iter::from_fn(|| bundle.next_file().map(String::from)))
        };

        assert_eq!(wanted("file:///work/api.yaml"), ["file:///work/a/b.yaml".to_owned()].into());
        let beside =
            ["v1/a/b.yaml", "up.yaml", "etc/passwd"].map(|it| format!("https://a.example/{it}"));
        assert_eq!(wanted("https://a.example/v1/api.yaml"), beside.into());
    }
}

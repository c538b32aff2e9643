//! Joins a document with the files that its `$ref`s name. The caller reads them.
//!
//! Each file goes into the document, below `x-files`, and its references are changed to point there.

use super::document::{FILES_KEY, YAML_NODES, parse};
use crate::file::decoded;
use anyhow::{Result, anyhow, ensure};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use url::Url;

/// The most files of one document, and the bytes of all of them.
const FILES: usize = 20_000;
pub const BYTES: usize = 512 * 1024 * 1024;
/// Values of these keys are data or prose, whose references no monitor needs.
const NOT_FOLLOWED: [&str; 4] = ["example", "x-codeSamples", "x-code-samples", "x-examples"];

#[derive(Debug)]
pub struct Bundle {
    root: Value,
    location: Url,
    /// Each file, or the reason why it is not read.
    files: Map<String, Value>,
    seen: BTreeSet<Url>,
    wanted: Vec<Url>,
    bytes: usize,
}

impl Bundle {
    /// `location` is the `file:` or `http(s):` URL of the document.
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

    /// The next file to read. It is below the document's folder, or at the origin of its URL.
    pub fn next_file(&mut self) -> Option<Url> {
        self.wanted.pop()
    }

    /// Adds a file, or the reason why it cannot be read.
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
        if let Some(fields) = self.root.as_object_mut().filter(|_| !self.files.is_empty()) {
            fields.insert(FILES_KEY.to_owned(), self.files.into());
        }
        self.root
    }

    /// Makes the references of the file at `base` point into the joined document.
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

    /// The name of a file in messages and in the schemas. It does not show where the document is.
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

//! Translates an OpenAPI schema and everything that it references to JSON Schema 2020-12.
//!
//! Each referenced schema is added to `$defs` exactly once, so recursive schemas need no special
//! handling.

use super::dialect::Dialect;
use super::document::{Document, Version, entries, items};
use super::{composition, keyword};
use crate::name::UniqueNames;
use hyperverge_protocol::limits::MAX_SCHEMA_BYTES;
use hyperverge_protocol::schema::CHECK_FORMATS;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum schema nesting depth. Each schema adds up to four levels to the output file, and `apply`
/// accepts at most 128.
const DEPTH: usize = 28;

/// The kinds of constraint dropped during translation. Dropping constraints can make previously
/// exclusive `oneOf` branches overlap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Loss {
    None,
    /// Only formats were dropped, so `oneOf` must be relaxed to `anyOf`.
    Formats,
    /// Other constraints were dropped. In addition to relaxing `oneOf`, `not` and `if` must be
    /// removed, because they could now reject a valid response.
    Rules,
}

pub(super) struct Translation<'a, 'p> {
    document: Document<'a>,
    dialect: &'p mut Dialect,
    /// The loss found by a previous pass over the same schema.
    expected: Loss,
    has_formats: bool,
    dropped_formats: usize,
    /// Maps each `$ref` to its name in `$defs`.
    names: BTreeMap<&'a str, String>,
    taken: UniqueNames,
    /// Referenced schemas that have not been translated yet.
    pending: Vec<(String, &'a Value)>,
    /// A lower bound on the output size so far, used to abort early on oversized schemas.
    bytes: usize,
    left_out: BTreeSet<String>,
}

impl<'a, 'p> Translation<'a, 'p> {
    pub(super) fn new(document: Document<'a>, dialect: &'p mut Dialect, expected: Loss) -> Self {
        let (names, taken, pending, left_out, has_formats, dropped_formats) = Default::default();
        Self {
            document,
            dialect,
            expected,
            has_formats,
            dropped_formats,
            names,
            taken,
            pending,
            bytes: 0,
            left_out,
        }
    }

    /// Returns the translated schema, its loss level and a description of each dropped constraint.
    /// Fails if the schema exceeds the size or depth limit.
    pub(super) fn run(mut self, source: &'a Value) -> Result<(Value, Loss, Vec<String>), String> {
        let mut schema = self.schema(source, &BTreeSet::new(), 0)?;
        while let Some((name, source)) = self.pending.pop() {
            schema["$defs"][name] = self.schema(source, &BTreeSet::new(), 0)?;
        }
        if self.has_formats {
            schema[CHECK_FORMATS] = true.into();
        }

        let loss = match (self.left_out.len(), self.dropped_formats) {
            (0, 0) => Loss::None,
            (0, _) => Loss::Formats,
            _ => Loss::Rules,
        };
        Ok((schema, loss, self.left_out.into_iter().collect()))
    }

    /// Translates one schema. `inherited` holds the write-only properties of enclosing schemas that
    /// describe the same value.
    fn schema(
        &mut self,
        source: &'a Value,
        inherited: &BTreeSet<&'a str>,
        depth: usize,
    ) -> Result<Value, String> {
        self.bytes += "{}".len();
        if self.bytes > MAX_SCHEMA_BYTES {
            return Err(format!("must be at most {MAX_SCHEMA_BYTES} bytes"));
        }
        if depth > DEPTH {
            return Err(format!("must have at most {DEPTH} nested schemas"));
        }

        let Value::Object(fields) = source else { return Ok(Value::Bool(source != false)) };
        let mut rules = Map::new();
        let reference = source["$ref"].as_str();
        // Before OpenAPI 3.1, keywords alongside a `$ref` are ignored.
        if reference.is_none() || self.document.version == Version::OpenApi31 {
            let write_only = &composition::write_only(self.document, source) | inherited;
            rules = keyword::rules(fields, &write_only);
            self.bytes += json!(rules).to_string().len() - "{}".len();
            for (keyword, value) in entries(source) {
                let before = self.dropped_formats;
                rules.extend(self.nested(source, keyword, value, &write_only, depth + 1)?);
                if matches!(keyword, "not" | "if") && self.dropped_formats > before {
                    self.left_out
                        .insert(format!("`{keyword}` of the schema: its format is not checked"));
                }
            }
            self.add_format(source, &mut rules);
            self.add_patterns(source, &mut rules);
        }

        rules.extend(reference.and_then(|one| self.refer(one)).map(|one| ("$ref".into(), one)));
        Ok(if keyword::is_nullable(source) { keyword::or_null(rules) } else { rules.into() })
    }

    /// Translates a keyword whose value contains subschemas.
    fn nested(
        &mut self,
        parent: &'a Value,
        keyword: &str,
        value: &'a Value,
        write_only: &BTreeSet<&'a str>,
        depth: usize,
    ) -> Result<Option<(String, Value)>, String> {
        let none = BTreeSet::new();
        // With a discriminator, the branch is selected explicitly, so a value may be valid against
        // several branches.
        let may_overlap = self.expected > Loss::None || parent.get("discriminator").is_some();
        let keyword = match keyword {
            "oneOf" if may_overlap && parent.get("anyOf").is_some() => return Ok(None),
            "oneOf" if may_overlap => "anyOf",
            "not" | "if" | "then" | "else" | "unevaluatedItems" | "unevaluatedProperties"
                if self.expected == Loss::Rules =>
            {
                return Ok(None);
            }
            "items" if value.is_array() => "prefixItems",
            other => other,
        };

        let translated = match keyword {
            "anyOf" | "oneOf" if composition::is_circular(self.document, parent, value) => {
                self.left_out.insert("a choice between schemas that extend their parent".into());
                return Ok(None);
            }
            "allOf" | "anyOf" | "oneOf" | "prefixItems" if value.get(0).is_some() => {
                let inherited = if keyword == "prefixItems" { &none } else { write_only };
                items(value)
                    .map(|one| self.schema(one, inherited, depth))
                    .collect::<Result<_, _>>()?
            }
            "properties" | "patternProperties" | "dependentSchemas" if value.is_object() => {
                let mut schemas = Map::new();
                for (name, one) in entries(value) {
                    self.bytes += name.len() + "\"\":".len();
                    schemas.insert(name.to_owned(), self.schema(one, &none, depth)?);
                }
                schemas.into()
            }
            "items"
            | "additionalProperties"
            | "contains"
            | "propertyNames"
            | "not"
            | "if"
            | "then"
            | "else"
            | "unevaluatedItems"
            | "unevaluatedProperties"
                if value.is_object() || value.is_boolean() =>
            {
                self.schema(value, &none, depth)?
            }
            _ => return Ok(None),
        };
        Ok(Some((keyword.to_owned(), translated)))
    }

    fn add_format(&mut self, source: &Value, rules: &mut Map<String, Value>) {
        let Some(format) = source["format"].as_str() else { return };
        if self.dialect.has_format(format) {
            self.has_formats = true;
            rules.insert("format".to_owned(), json!(format));
        } else {
            self.dropped_formats += 1;
        }
    }

    /// Copies `pattern` and `patternProperties`, keeping only the regexes that an agent can
    /// compile.
    fn add_patterns(&mut self, source: &Value, rules: &mut Map<String, Value>) {
        if let Some(pattern) = source["pattern"].as_str().filter(|one| self.compiles(one)) {
            rules.insert("pattern".to_owned(), json!(pattern));
        }

        let Some(Value::Object(mut schemas)) = rules.remove("patternProperties") else { return };
        let count = schemas.len();
        schemas.retain(|pattern, _| self.compiles(pattern));
        if schemas.len() < count {
            // Drop `additionalProperties` too, because it would now apply to properties that
            // matched a dropped pattern.
            rules.remove("additionalProperties");
        }
        if !schemas.is_empty() {
            rules.insert("patternProperties".to_owned(), schemas.into());
        }
    }

    fn compiles(&mut self, pattern: &str) -> bool {
        let compiles = self.dialect.has_pattern(pattern);
        if !compiles {
            let line = format!("the pattern `{pattern}` of the schema: an agent cannot compile it");
            self.left_out.insert(line);
        }
        compiles
    }

    /// Rewrites a `$ref` to point into `$defs`, queueing its target for translation. Returns `None`
    /// if the target can't be found.
    fn refer(&mut self, reference: &'a str) -> Option<Value> {
        if !self.names.contains_key(reference) {
            let target = self.document.target(reference);
            let report = |why| self.left_out.insert(format!("a part of the schema: {why}"));
            let target = target.map_err(report).ok()?;
            let name = self.taken.add(&definition_name(reference), '_');
            self.pending.push((name.clone(), target));
            self.names.insert(reference, name);
        }

        let pointer = format!("#/$defs/{}", self.names.get(reference)?);
        self.bytes += pointer.len();
        Some(pointer.into())
    }
}

/// Derives a `$defs` name from a reference's last segment, replacing characters that would need
/// escaping in a JSON pointer.
fn definition_name(reference: &str) -> String {
    let last = reference.rsplit('/').next().unwrap_or(reference);
    let last = last.replace("~1", "_").replace("%20", "_");
    let name = last.replace(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c), "_");
    if name.is_empty() { "_".to_owned() } else { name }
}

//! Deserialises user-supplied JSON, reporting all errors at once.
//!
//! Serde stops at the first error, so the document is first parsed into a tree ([`node`]). After
//! each error, the offending value is removed or replaced with a valid placeholder, and
//! deserialisation is retried. If the tree cannot be repaired, the errors found so far are
//! returned.

mod fault;
mod node;
mod reader;
mod trimmed;
mod unknown;

pub(crate) use unknown::nearest;

use crate::problem::FieldProblem;
use fault::{Fault, FieldFault};
use node::{Node, Step};
use reader::Reader;
use serde::de::DeserializeOwned;
pub use trimmed::{Texts, trimmed};

/// Maximum number of errors reported per document.
const FAULTS: usize = 32;
/// Maximum number of deserialisation attempts per document. A single error can take several
/// attempts to repair.
const READS: usize = 200;
/// Maximum bytes processed across all attempts, so that large documents are retried fewer times.
const BYTES_READ: usize = 32 * 1024 * 1024;

/// A parsed JSON document that has not yet been deserialised into a type.
#[derive(Debug, Clone)]
pub struct Document {
    node: Node,
    is_text: bool,
    bytes: usize,
}

/// A deserialised value and the errors found in its document.
///
/// If there are errors, the value contains placeholders and must only be used for further
/// validation.
#[derive(Debug)]
pub struct Draft<T> {
    pub value: T,
    pub problems: Vec<FieldProblem>,
}

/// Deserialises JSON into a `T`, returning all errors on failure.
pub fn read<T: DeserializeOwned>(json: &[u8]) -> Result<T, Vec<FieldProblem>> {
    let draft = Document::parse(json).map_err(|problem| vec![problem])?.draft()?;
    if draft.problems.is_empty() { Ok(draft.value) } else { Err(draft.problems) }
}

impl Document {
    /// Parses JSON, ignoring a leading byte order mark.
    pub fn parse(json: &[u8]) -> Result<Self, FieldProblem> {
        let json = json.strip_prefix(b"\xef\xbb\xbf").unwrap_or(json);
        if json.trim_ascii().is_empty() {
            return Err(FieldProblem::new("", "must be JSON; it is empty"));
        }

        let problem = |rule: String| FieldProblem::new("", rule);
        if std::str::from_utf8(json).is_err() || json.contains(&0) {
            return Err(problem("must be JSON in UTF-8; it is in another encoding".to_owned()));
        }

        let node = serde_json::from_slice(json)
            .map_err(|error| problem(format!("must be JSON: {error}")))?;
        Ok(Self { node, is_text: false, bytes: json.len() })
    }

    /// Creates a document from query string parameters, whose values are all strings.
    pub fn of_texts(pairs: impl IntoIterator<Item = (String, String)>) -> Self {
        let mut bytes = 0;
        let fields = pairs.into_iter().map(|(name, text)| {
            bytes += name.len() + text.len();
            (name, Node::Text(text))
        });
        Self { node: Node::Object(fields.collect()), is_text: true, bytes }
    }

    /// Removes a field and returns it.
    pub fn take(&mut self, field: &str) -> Option<Self> {
        self.node.take(field).map(|node| Self { node, ..*self })
    }

    /// Within `section`, moves a string that satisfies `should_move` to another field, leaving null
    /// in its place.
    pub fn move_text(
        &mut self,
        section: &str,
        (from, into): (&str, &str),
        is_other: impl Fn(&str) -> bool,
    ) {
        let Some(section) = self.node.at(&[Step::Field(section.to_owned())]) else { return };
        let found = section.at(&[Step::Field(from.to_owned())]);
        if let Some(value) =
            found.filter(|value| matches!(value, Node::Text(text) if is_other(text)))
        {
            let value = std::mem::replace(value, Node::Null);
            section.take(into);
            if let Node::Object(fields) = section {
                fields.push((into.to_owned(), value));
            }
        }
    }

    /// Sets `field` to `text` if it is absent or null, provided that the document matches
    /// `condition`, a `(field, value)` pair.
    pub fn default_to(&mut self, (field, text): (&str, &str), condition: (&str, &str)) {
        let path = |name: &str| [Step::Field(name.to_owned())];
        let holds = matches!(self.node.at(&path(condition.0)), Some(Node::Text(it)) if it.trim().eq_ignore_ascii_case(condition.1));
        if holds && matches!(self.node.at(&path(field)), None | Some(Node::Null)) {
            self.node.take(field);
            if let Node::Object(fields) = &mut self.node {
                fields.push((field.to_owned(), Node::Text(text.to_owned())));
            }
        }
    }

    /// Deserialises the document into a `T`, collecting errors along the way.
    pub fn draft<T: DeserializeOwned>(mut self) -> Result<Draft<T>, Vec<FieldProblem>> {
        let mut named: Vec<Vec<Step>> = Vec::new();
        let mut problems = Vec::new();
        for _ in 0..READS.min(BYTES_READ / self.bytes.max(1)).max(1) {
            let fault = match T::deserialize(Reader { node: &self.node, is_text: self.is_text }) {
                Ok(value) => return Ok(Draft { value, problems }),
                Err(fault) => fault,
            };

            let mut path = fault.path();
            if fault.field.is_none() && self.node.drop_null(&path) {
                continue;
            }
            path.extend(fault.field.iter().map(|(_, name)| Step::Field(name.clone())));

            // Don't report errors caused by an earlier error or by its repair.
            let is_known = |known: &Vec<Step>| path.starts_with(known) || known.starts_with(&path);
            if !named.iter().any(is_known) {
                problems.push(fault.problem());
                named.push(path);
            }
            if problems.len() >= FAULTS || !repair(&mut self.node, &fault) {
                break;
            }
        }
        Err(problems)
    }
}

/// Modifies the document so that deserialisation can get past `error`. Returns `false` if that is
/// not possible.
fn repair(document: &mut Node, fault: &Fault) -> bool {
    let mut path = fault.path();
    if let Some((kind, name)) = &fault.field {
        let Some(object) = document.at(&path) else { return false };
        if let Node::Hole(_) = object {
            *object = Node::Object(Vec::new());
        }
        let Node::Object(fields) = object else { return false };
        match kind {
            FieldFault::Missing => fields.push((name.clone(), Node::Hole(0))),
            FieldFault::Unknown => fields.retain(|(field, _)| field != name),
            FieldFault::Repeated => {
                let mut is_first = true;
                fields.retain(|(field, _)| field != name || std::mem::take(&mut is_first));
            }
        }
        return true;
    }

    loop {
        let Some((last, around)) = path.split_last() else { return false };
        match document.at(&path) {
            Some(Node::Hole(sample)) if reader::has_next(*sample) => *sample += 1,
            // No placeholder value is valid here, so repair the parent instead.
            Some(Node::Hole(_)) | None => {
                path.pop();
                continue;
            }
            Some(value) => match last {
                Step::Item(_) => *value = Node::Hole(0),
                Step::Field(name) => {
                    return document.at(around).is_some_and(|object| object.take(name).is_some());
                }
            },
        }
        return true;
    }
}

impl<T> Draft<T> {
    /// Maps the value, preserving the errors.
    pub fn map<U>(self, make: impl FnOnce(T) -> U) -> Draft<U> {
        Draft { value: make(self.value), problems: self.problems }
    }

    /// Returns the value if there are no deserialisation errors and `validation_errors` is empty.
    pub fn judge(self, broken: Vec<FieldProblem>) -> Result<T, Vec<FieldProblem>> {
        let problems = joined(self.problems, broken);
        if problems.is_empty() { Ok(self.value) } else { Err(problems) }
    }
}

/// Appends `additional` to `problems`, skipping fields that already have a problem.
pub fn joined(mut problems: Vec<FieldProblem>, more: Vec<FieldProblem>) -> Vec<FieldProblem> {
    let is_within = |field: &str, around: &str| {
        field
            .strip_prefix(around)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
    };

    let known: Vec<String> = problems.iter().map(|problem| problem.field.clone()).collect();
    let is_news = |problem: &FieldProblem| {
        !known
            .iter()
            .any(|field| is_within(&problem.field, field) || is_within(field, &problem.field))
    };
    problems.extend(more.into_iter().filter(is_news));
    problems
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;
    use std::collections::BTreeMap;

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Order {
        name: String,
        #[serde(default)]
        count: u8,
        #[serde(default)]
        labels: BTreeMap<String, String>,
        #[serde(default)]
        steps: Vec<Verb>,
        #[serde(default)]
        place: Option<Place>,
        at: Option<uuid::Uuid>,
    }

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Verb {
        Send(String),
        HangUp,
    }

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Place {
        street: String,
        number: u32,
    }

    fn faults(json: &str) -> Vec<String> {
        let problems = read::<Order>(json.as_bytes()).expect_err(json);
        problems.iter().map(|problem| problem.to_string()).collect()
    }

    #[test]
    fn every_fault_is_named_at_once() {
        let json = r#"{ "nmae": "a", "count": 300, "labels": { "a": 1, "b": "c" },
            "steps": [{ "send": 1 }, { "send": "a", "hang_up": null }, "hang_up", "wave", "send"],
            "place": { "number": "five", "door": 1 }, "at": "here" }"#;
        assert_eq!(
            faults(json),
            [
                "nmae is not a known field; did you mean `name`?",
                "count must be a whole number of 0 to 255",
                "labels.a must be a string, not a whole number",
                "steps[0].send must be a string, not a whole number",
                "steps[1] must have exactly one field, `send` or `hang_up`",
                "steps[3] must be `send` or `hang_up`",
                "steps[4] must give `send` a value: {\"send\": …}",
                "place.number must be a whole number, not a string",
                "place.door is not a known field; the known ones are `street`, `number`",
                "place.street must be given",
                "at must be a UUID",
                "name must be given",
            ]
        );
    }

    #[test]
    fn a_fault_is_named_once_and_hides_no_other() {
        assert_eq!(faults(r#"{"name": 1}"#), ["name must be a string, not a whole number"]);
        assert_eq!(
            faults(r#"{"name": "a", "name": "b", "count": -1}"#),
            ["name must be given once", "count must be a whole number of 0 to 255"]
        );
        assert_eq!(
            faults(r#"{"place": "here"}"#),
            ["place must be an object, not a string", "name must be given"]
        );
        assert_eq!(faults("[]"), [" must be an object, not a list"]);
        let many: Vec<_> = (0..1_000).map(|n| format!("\"x{n}\": 1")).collect();
        assert_eq!(faults(&format!("{{{}}}", many.join(","))).len(), FAULTS);
    }

    #[test]
    fn words_are_read_in_any_case_and_after_a_byte_order_mark() {
        let order = |json: &str| read::<Order>(json.as_bytes()).expect(json);
        let plain = order(r#"{"name": "a", "count": 3, "steps": [{"send": "A"}, "hang_up"]}"#);
        let typed = "\u{feff}{\"name\": \"a\", \"count\": 3.0, \"steps\": [{\"Send\": \"A\"}, \" Hang-Up\"]}";
        assert_eq!(order(typed), plain);
    }

    #[test]
    fn other_forms_mean_the_same() {
        let order = |json: &str| read::<Order>(json.as_bytes()).expect(json);
        let plain = order(r#"{"name": "a", "count": 3, "steps": ["hang_up"]}"#);
        let other =
            r#"{"name": "a", "count": "3", "labels": null, "place": null, "steps": "hang_up"}"#;
        assert_eq!(order(other), plain);
        assert_eq!(faults(r#"{"name": null}"#), ["name must be given"]);
        assert_eq!(
            faults(r#"{"name": "a", "steps": [null]}"#),
            ["steps[0] must be `send` or `hang_up`, not null"]
        );
    }

    #[test]
    fn what_is_no_json_is_named_as_such() {
        let rule = |bytes: &[u8]| read::<Order>(bytes).expect_err("refused").remove(0).rule;
        assert!(rule(b"{\"name\": ").starts_with("must be JSON: EOF"));
        let utf16: Vec<u8> = "{}".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [b"{\"name\": \"caf\xe9\"}".as_slice(), &utf16] {
            assert_eq!(rule(bytes), "must be JSON in UTF-8; it is in another encoding");
        }
    }

    #[test]
    fn parameters_are_texts() {
        #[derive(Debug, Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Query {
            limit: Option<i64>,
            active: Option<bool>,
        }

        let read = |pairs: &[(&str, &str)]| {
            let pairs = pairs.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned()));
            Document::of_texts(pairs).draft::<Query>().expect("a draft")
        };

        let good = read(&[("limit", "5"), ("active", "true")]);
        assert_eq!((good.value.limit, good.value.active), (Some(5), Some(true)));

        let bad = read(&[("limit", "abc"), ("active", "yes"), ("page", "2")]);
        let problems: Vec<_> = bad.problems.iter().map(ToString::to_string).collect();
        assert_eq!(
            problems,
            [
                "limit must be a whole number",
                "active must be true or false",
                "page is not a known field; the known ones are `limit`, `active`"
            ]
        );
    }
}

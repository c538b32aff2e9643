//! Counts the most steps that a validation can take, before it begins.
//!
//! References can double the work at each level, of the schema or of the answer. The count assumes
//! that every subschema that may apply does apply.

use super::patterns::PatternBudget;
use super::{SHOWN_CHARS, SchemaRule};
use crate::limits::{SCHEMA_DEPTH, SCHEMA_STEPS};
use crate::redaction::excerpt;
use percent_encoding::percent_decode_str;
use serde_json::Value;
use std::collections::BTreeMap;

/// The stack that the validator needs for one level, without optimisation.
pub(super) const FRAME_BYTES: usize = 24 * 1024;
pub(super) const STACK_BYTES: usize = 2 * SCHEMA_DEPTH * FRAME_BYTES;

/// Keywords with subschemas for the same value, for each field, and for each item.
const SAME: [&str; 7] = ["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];
const FIELDS: [&str; 2] = ["unevaluatedProperties", "propertyNames"];
const ITEMS: [&str; 5] =
    ["items", "prefixItems", "additionalItems", "unevaluatedItems", "contains"];
/// Their meaning depends on the way that led to them.
const DYNAMIC: [&str; 2] = ["$dynamicRef", "$recursiveRef"];

/// One subschema. The numbers are positions in [`Graph`].
#[derive(Debug, Default)]
struct Node {
    steps: u64,
    /// For each 32 bytes of a text, or of a field's name.
    text_steps: u64,
    same: Vec<usize>,
    named: BTreeMap<String, usize>,
    unnamed: Option<usize>,
    fields: Vec<usize>,
    items: Vec<usize>,
}

/// The subschemas that the root, which is the first, leads to.
#[derive(Debug)]
pub(super) struct Graph(Vec<Node>);

struct Builder<'a> {
    root: &'a Value,
    found: Vec<&'a Value>,
    /// By the address of the subschema.
    positions: BTreeMap<*const Value, usize>,
    patterns: PatternBudget,
    /// Such an id makes the validator look for the target of a reference elsewhere.
    has_inner_id: bool,
}

impl Graph {
    pub(super) fn new(root: &Value) -> Result<Self, SchemaRule> {
        let is_draft_4 = root["$schema"].as_str().is_some_and(|it| it.contains("draft-04"));
        let has_inner_id = has_inner_id(root, if is_draft_4 { "id" } else { "$id" });
        let (found, positions, patterns) = (Vec::new(), BTreeMap::new(), PatternBudget::default());
        let mut builder = Builder { root, found, positions, patterns, has_inner_id };
        builder.position(root);
        let mut nodes = Vec::new();
        while let Some(schema) = builder.found.get(nodes.len()).copied() {
            nodes.push(builder.node(schema)?);
        }
        // A loop shows with any value. So does a schema that is too costly for the smallest answer.
        let (graph, mut walk) = (Self(nodes), Walk::default());
        let ends = (0..graph.0.len()).try_for_each(|at| walk.visit(&graph, at, &Value::Null, 0));
        ends.map(|()| graph).ok_or(SchemaRule::TooMuchWork)
    }

    /// How deep a validation of `value` nests. `None` if it may take too many steps.
    pub(super) fn depth_of(&self, value: &Value) -> Option<usize> {
        let mut walk = Walk::default();
        walk.visit(self, 0, value, 0).map(|()| walk.deepest + 1)
    }
}

impl<'a> Builder<'a> {
    fn position(&mut self, schema: &'a Value) -> usize {
        *self.positions.entry(std::ptr::from_ref(schema)).or_insert_with(|| {
            self.found.push(schema);
            self.found.len() - 1
        })
    }

    /// The subschemas of these keywords, each of which has one or a list.
    fn below(&mut self, schema: &'a Value, keywords: &[&str]) -> Vec<usize> {
        let values = keywords.iter().filter_map(|keyword| schema.get(keyword));
        let all =
            values.flat_map(|it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice));
        all.map(|one| self.position(one)).collect()
    }

    fn node(&mut self, schema: &'a Value) -> Result<Node, SchemaRule> {
        if let Some(keyword) = DYNAMIC.into_iter().find(|keyword| schema.get(keyword).is_some()) {
            return Err(SchemaRule::Keyword(keyword));
        }
        let entries = |keyword: &str| schema[keyword].as_object().into_iter().flatten();
        let listed = |keyword: &str| schema[keyword].as_array().map_or(0, Vec::len) as u64;
        let mut node = Node {
            steps: 2 + (listed("enum") + listed("required")) / 8,
            text_steps: 1,
            same: self.below(schema, &SAME),
            named: entries("properties")
                .map(|(name, it)| (name.clone(), self.position(it)))
                .collect(),
            unnamed: schema.get("additionalProperties").map(|it| self.position(it)),
            fields: self.below(schema, &FIELDS),
            items: self.below(schema, &ITEMS),
        };
        let dependent = entries("dependentSchemas").chain(entries("dependencies"));
        node.same.extend(dependent.map(|(_, it)| self.position(it)));
        if let Some(reference) = schema["$ref"].as_str() {
            let target = self.resolve(reference)?;
            node.same.push(self.position(target));
        }
        for (pattern, below) in entries("patternProperties") {
            node.text_steps += self.patterns.add(pattern)?;
            node.fields.push(self.position(below));
        }
        if let Some(pattern) = schema["pattern"].as_str() {
            node.text_steps += self.patterns.add(pattern)?;
        }
        // `uniqueItems` reads everything below the list. `null` stands for a subschema that does.
        if schema["uniqueItems"] == true {
            static ANYTHING: Value = Value::Null;
            let anything = self.position(&ANYTHING);
            node.items.push(anything);
        }
        if schema.is_null() {
            let own = self.position(schema);
            (node.fields, node.items) = (vec![own], vec![own]);
        }
        Ok(node)
    }

    fn resolve(&self, reference: &str) -> Result<&'a Value, SchemaRule> {
        let pointer =
            reference.strip_prefix('#').map(|it| percent_decode_str(it).decode_utf8_lossy());
        let target = pointer.and_then(|pointer| self.root.pointer(&pointer));
        match target {
            _ if self.has_inner_id => Err(SchemaRule::InnerId),
            Some(target) => Ok(target),
            None => Err(SchemaRule::Reference(excerpt(reference, SHOWN_CHARS))),
        }
    }
}

fn has_inner_id(value: &Value, keyword: &str) -> bool {
    let fields = value.as_object().into_iter().flat_map(|fields| fields.values());
    let mut below = fields.chain(value.as_array().into_iter().flatten());
    let is_id = |it: &Value| it[keyword].as_str().is_some_and(|id| !id.starts_with('#'));
    below.any(|it| is_id(it) || has_inner_id(it, keyword))
}

#[derive(Default)]
struct Walk {
    steps: u64,
    deepest: usize,
}

impl Walk {
    fn visit(&mut self, graph: &Graph, at: usize, value: &Value, depth: usize) -> Option<()> {
        let node = &graph.0[at];
        let text = |text: &str| node.text_steps * text.len() as u64 / 32;
        self.steps += node.steps + value.as_str().map_or(0, text);
        self.deepest = self.deepest.max(depth);
        if self.steps > SCHEMA_STEPS || depth >= SCHEMA_DEPTH {
            return None;
        }
        node.same.iter().try_for_each(|at| self.visit(graph, *at, value, depth + 1))?;
        for (name, field) in value.as_object().into_iter().flatten() {
            self.steps += node.text_steps + text(name);
            let own = node.named.get(name).or(node.unnamed.as_ref());
            let mut all = own.into_iter().chain(&node.fields);
            all.try_for_each(|at| self.visit(graph, *at, field, depth + 1))?;
        }
        for at in &node.items {
            let mut items = value.as_array().into_iter().flatten();
            items.try_for_each(|item| self.visit(graph, *at, item, depth + 1))?;
        }
        Some(())
    }
}

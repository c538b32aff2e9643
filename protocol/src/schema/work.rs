//! Estimates the worst-case cost of a validation before running it.
//!
//! References can double the work at each level of the schema or the response. The estimate assumes
//! that every subschema that could apply does apply.

use super::patterns::PatternBudget;
use super::{SHOWN_CHARS, SchemaRule};
use crate::limits::{SCHEMA_DEPTH, SCHEMA_STEPS};
use crate::redaction::excerpt;
use percent_encoding::percent_decode_str;
use serde_json::Value;
use std::collections::BTreeMap;

/// Stack space that the validator needs per nesting level in an unoptimised build.
pub(super) const FRAME_BYTES: usize = 24 * 1024;
pub(super) const STACK_BYTES: usize = 2 * SCHEMA_DEPTH * FRAME_BYTES;

/// Maximum schema depth for which a [`CostBound`] is computed. A deeper bound would reserve too
/// much stack for every response.
const BOUND_DEPTH: usize = 32;

/// Keywords whose subschemas apply to the same value as their parent.
const SAME: [&str; 7] = ["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];
/// Keywords whose subschemas apply to each property of an object.
const FIELDS: [&str; 2] = ["unevaluatedProperties", "propertyNames"];
/// Keywords whose subschemas apply to each item of an array.
const ITEMS: [&str; 5] =
    ["items", "prefixItems", "additionalItems", "unevaluatedItems", "contains"];
/// Dynamic references, which are rejected because their target depends on the evaluation path.
const DYNAMIC: [&str; 2] = ["$dynamicRef", "$recursiveRef"];

/// A subschema. Its children are stored as indices into the [`SchemaGraph`].
#[derive(Debug, Default)]
struct Node {
    steps: u64,
    /// Cost per 32 bytes of a string value or property name.
    text_steps: u64,
    same: Vec<usize>,
    named: BTreeMap<String, usize>,
    unnamed: Option<usize>,
    fields: Vec<usize>,
    items: Vec<usize>,
}

/// All subschemas reachable from the root, which is at index 0.
#[derive(Debug)]
pub(super) struct Graph(Vec<Node>);

/// An upper bound on the cost of validating any response, which lets small responses skip step
/// counting.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bound {
    steps_per_byte: u64,
    depth: usize,
}

impl Bound {
    /// Returns the maximum validation depth, or `None` if `bytes` of JSON could exceed the step
    /// budget.
    pub(super) fn depth_for(self, bytes: usize) -> Option<usize> {
        (self.steps_per_byte.saturating_mul(bytes as u64) <= SCHEMA_STEPS).then_some(self.depth)
    }
}

struct Builder<'a> {
    root: &'a Value,
    found: Vec<&'a Value>,
    /// Maps each subschema's memory address to its index.
    positions: BTreeMap<*const Value, usize>,
    patterns: PatternBudget,
    /// Whether the schema has a nested `$id`, which changes how the validator resolves references.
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

        // Walk every subschema with `null` to detect reference cycles, and schemas that are too
        // expensive even for the smallest response.
        let (graph, mut walk) = (Self(nodes), Walk::within(SCHEMA_STEPS));
        let ends = (0..graph.0.len()).try_for_each(|at| walk.visit(&graph, at, &Value::Null, 0));
        ends.map(|()| graph).ok_or(SchemaRule::TooMuchWork)
    }

    /// Returns the nesting depth reached when validating `value`, or `None` if that could exceed
    /// `max_steps`.
    pub(super) fn depth_of(&self, value: &Value, steps: u64) -> Option<usize> {
        let mut walk = Walk::within(steps);
        walk.visit(self, 0, value, 0).map(|()| walk.deepest + 1)
    }

    /// Computes the schema's cost bound. Returns `None` if the schema is recursive or deeply
    /// nested.
    pub(super) fn bound(&self) -> Option<Bound> {
        self.bound_of(0, BOUND_DEPTH, &mut vec![None; self.0.len()])
    }

    fn bound_of(&self, at: usize, levels: usize, known: &mut [Option<Bound>]) -> Option<Bound> {
        if let Some(bound) = known[at] {
            return (bound.depth <= levels).then_some(bound);
        }

        let (node, levels, mut deepest) = (&self.0[at], levels.checked_sub(1)?, 0);
        let mut sum = |all: &[usize]| {
            all.iter().try_fold(0_u64, |sum, at| {
                let below = self.bound_of(*at, levels, known)?;
                deepest = deepest.max(below.depth);
                sum.checked_add(below.steps_per_byte)
            })
        };

        let mut field = 0;
        for at in node.named.values().chain(&node.unnamed) {
            field = field.max(sum(&[*at])?);
        }
        field = field.checked_add(sum(&node.fields)?)?;

        // Take the maximum, because each byte belongs to only one of: the value itself, a property
        // or an item.
        let costliest = (node.steps + node.text_steps).max(field).max(sum(&node.items)?);
        let steps_per_byte = costliest.checked_add(sum(&node.same)?)?;
        known[at] = Some(Bound { steps_per_byte, depth: deepest + 1 });
        known[at]
    }
}

impl<'a> Builder<'a> {
    fn position(&mut self, schema: &'a Value) -> usize {
        *self.positions.entry(std::ptr::from_ref(schema)).or_insert_with(|| {
            self.found.push(schema);
            self.found.len() - 1
        })
    }

    /// Returns the indices of the subschemas under `keywords`, each of which may hold a schema or
    /// an array of schemas.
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

        // `uniqueItems` reads every nested value. Model this with a `null` subschema that recurses
        // into all properties and items.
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

struct Walk {
    steps: u64,
    most_steps: u64,
    deepest: usize,
}

impl Walk {
    fn within(most_steps: u64) -> Self {
        Self { steps: 0, most_steps, deepest: 0 }
    }

    fn visit(&mut self, graph: &Graph, at: usize, value: &Value, depth: usize) -> Option<()> {
        let node = &graph.0[at];
        let string_cost = |string: &str| node.text_steps * string.len() as u64 / 32;
        self.steps += node.steps + value.as_str().map_or(0, string_cost);
        self.deepest = self.deepest.max(depth);
        if self.steps > self.most_steps || depth >= SCHEMA_DEPTH {
            return None;
        }

        node.same.iter().try_for_each(|at| self.visit(graph, *at, value, depth + 1))?;
        for (name, field) in value.as_object().into_iter().flatten() {
            self.steps += node.text_steps + string_cost(name);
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

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_bound_is_never_below_the_counted_work() {
        let twice = |schema: Value| json!({ "allOf": [schema, schema] });
        let text = json!({ "pattern": "^(a|b){1,50}c$" });
        let schemas = [
            json!({}),
            twice(twice(text.clone())),
            twice(json!({ "items": twice(json!({ "items": {}, "contains": twice(json!({})) })) })),
            json!({ "properties": { "a": twice(text.clone()) }, "additionalProperties": {} }),
            json!({ "patternProperties": { "": twice(text.clone()), "a{9}": text } }),
        ];
        let long = "a".repeat(1_000);
        let answers = [
            json!(0),
            json!(long),
            json!(vec![0; 100]),
            json!(vec![vec![0; 100]; 3]),
            json!({ "": 0, "a": 0 }),
            json!({ "a": long, long.clone(): [] }),
        ];

        for schema in &schemas {
            let graph = Graph::new(schema).unwrap();
            let bound = graph.bound().unwrap();
            for answer in &answers {
                let mut walk = Walk::within(SCHEMA_STEPS);
                walk.visit(&graph, 0, answer, 0).unwrap();
                let most = bound.steps_per_byte * answer.to_string().len() as u64;
                assert!(walk.steps <= most && walk.deepest < bound.depth, "{schema} {answer}");
            }
        }
    }

    #[test]
    fn long_answers_and_recursive_schemas_are_counted() {
        let bound = |schema: Value| Graph::new(&schema).unwrap().bound();
        let list = bound(json!({ "items": { "type": "integer" } })).unwrap();
        assert_eq!(list.depth_for(10_000), Some(2));
        assert_eq!(list.depth_for(1_000_000), None);
        assert!(bound(json!({ "items": { "$ref": "#" } })).is_none());
        assert!(bound(json!({ "uniqueItems": true })).is_none());
    }
}

//! Estimates the worst-case cost of a validation before running it.
//!
//! References can double the work at each level of the schema or the response. The estimate assumes
//! that every subschema that could apply does apply.

use super::patterns::PatternBudget;
use super::{MAX_EXCERPT_CHARS, SchemaError};
use crate::limits::{MAX_SCHEMA_DEPTH, MAX_SCHEMA_STEPS};
use crate::redaction::excerpt;
use percent_encoding::percent_decode_str;
use serde_json::Value;
use std::collections::BTreeMap;

/// Stack space that the validator needs per nesting level in an unoptimised build.
pub(super) const STACK_FRAME_BYTES: usize = 24 * 1024;
pub(super) const STACK_BYTES: usize = 2 * MAX_SCHEMA_DEPTH * STACK_FRAME_BYTES;

/// Maximum schema depth for which a [`CostBound`] is computed. For deeper schemas, using the
/// worst-case depth would reserve too much stack for every response.
const MAX_BOUND_DEPTH: usize = 32;

/// Keywords whose subschemas apply to the same value as their parent.
const SAME_VALUE_KEYWORDS: [&str; 7] = ["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];
/// Keywords whose subschemas apply to each property of an object.
const PROPERTY_KEYWORDS: [&str; 2] = ["unevaluatedProperties", "propertyNames"];
/// Keywords whose subschemas apply to each item of an array.
const ITEM_KEYWORDS: [&str; 5] =
    ["items", "prefixItems", "additionalItems", "unevaluatedItems", "contains"];
/// Dynamic references, which are rejected because their target depends on the evaluation path.
const DYNAMIC_REF_KEYWORDS: [&str; 2] = ["$dynamicRef", "$recursiveRef"];

/// A subschema. Its children are stored as indices into the [`SchemaGraph`].
#[derive(Debug, Default)]
struct Node {
    base_steps: u64,
    /// Cost per 32 bytes of a string value or property name.
    text_steps: u64,
    same_value_schemas: Vec<usize>,
    properties: BTreeMap<String, usize>,
    additional_properties: Option<usize>,
    per_property_schemas: Vec<usize>,
    per_item_schemas: Vec<usize>,
}

/// All subschemas reachable from the root, which is at index 0.
#[derive(Debug)]
pub(super) struct SchemaGraph(Vec<Node>);

/// An upper bound on a schema's validation cost per byte of input. Responses that are small enough
/// to fit the budget under this bound need no cost estimate of their own.
#[derive(Debug, Clone, Copy)]
pub(super) struct CostBound {
    steps_per_byte: u64,
    depth: usize,
}

impl CostBound {
    /// Returns the maximum validation depth, or `None` if `input_bytes` of JSON could exceed the
    /// step budget.
    pub(super) fn depth_if_within_budget(self, input_bytes: usize) -> Option<usize> {
        (self.steps_per_byte.saturating_mul(input_bytes as u64) <= MAX_SCHEMA_STEPS)
            .then_some(self.depth)
    }
}

struct GraphBuilder<'a> {
    root: &'a Value,
    subschemas: Vec<&'a Value>,
    /// Maps each subschema's memory address to its index.
    indices: BTreeMap<*const Value, usize>,
    patterns: PatternBudget,
    /// Whether the schema has a nested `$id`, which changes how the validator resolves references.
    has_inner_id: bool,
}

impl SchemaGraph {
    pub(super) fn new(root: &Value) -> Result<Self, SchemaError> {
        let is_draft_4 = root["$schema"].as_str().is_some_and(|uri| uri.contains("draft-04"));
        let has_inner_id = has_inner_id(root, if is_draft_4 { "id" } else { "$id" });
        let subschemas = Vec::new();
        let indices = BTreeMap::new();
        let patterns = PatternBudget::default();
        let mut builder = GraphBuilder { root, subschemas, indices, patterns, has_inner_id };
        builder.intern(root);

        let mut nodes = Vec::new();
        while let Some(schema) = builder.subschemas.get(nodes.len()).copied() {
            nodes.push(builder.build_node(schema)?);
        }

        // Walk every subschema with `null` to detect reference cycles, and schemas that are too
        // expensive even for the smallest response.
        let graph = Self(nodes);
        let mut counter = StepCounter::new(MAX_SCHEMA_STEPS);
        let walk_result =
            (0..graph.0.len()).try_for_each(|index| counter.visit(&graph, index, &Value::Null, 0));
        walk_result.map(|()| graph).ok_or(SchemaError::TooMuchWork)
    }

    /// Returns the nesting depth reached when validating `value`, or `None` if that could exceed
    /// `max_steps`.
    pub(super) fn validation_depth(&self, value: &Value, max_steps: u64) -> Option<usize> {
        let mut counter = StepCounter::new(max_steps);
        counter.visit(self, 0, value, 0).map(|()| counter.max_depth_seen + 1)
    }

    /// Computes the schema's cost bound. Returns `None` if the schema is recursive or deeply
    /// nested.
    pub(super) fn cost_bound(&self) -> Option<CostBound> {
        self.node_cost_bound(0, MAX_BOUND_DEPTH, &mut vec![None; self.0.len()])
    }

    fn node_cost_bound(
        &self,
        index: usize,
        remaining_depth: usize,
        cache: &mut [Option<CostBound>],
    ) -> Option<CostBound> {
        if let Some(bound) = cache[index] {
            return (bound.depth <= remaining_depth).then_some(bound);
        }

        let node = &self.0[index];
        let remaining_depth = remaining_depth.checked_sub(1)?;
        let mut max_depth = 0;
        let mut total_cost = |children: &[usize]| {
            children.iter().try_fold(0_u64, |sum, child| {
                let child_bound = self.node_cost_bound(*child, remaining_depth, cache)?;
                max_depth = max_depth.max(child_bound.depth);
                sum.checked_add(child_bound.steps_per_byte)
            })
        };

        let mut property_cost = 0;
        for child in node.properties.values().chain(&node.additional_properties) {
            property_cost = property_cost.max(total_cost(&[*child])?);
        }
        property_cost = property_cost.checked_add(total_cost(&node.per_property_schemas)?)?;

        // Take the maximum, because each byte belongs to only one of: the value itself, a property
        // or an item.
        let max_cost = (node.base_steps + node.text_steps)
            .max(property_cost)
            .max(total_cost(&node.per_item_schemas)?);
        let steps_per_byte = max_cost.checked_add(total_cost(&node.same_value_schemas)?)?;
        cache[index] = Some(CostBound { steps_per_byte, depth: max_depth + 1 });
        cache[index]
    }
}

impl<'a> GraphBuilder<'a> {
    fn intern(&mut self, schema: &'a Value) -> usize {
        *self.indices.entry(std::ptr::from_ref(schema)).or_insert_with(|| {
            self.subschemas.push(schema);
            self.subschemas.len() - 1
        })
    }

    /// Returns the indices of the subschemas under `keywords`, each of which may hold a schema or
    /// an array of schemas.
    fn intern_children(&mut self, schema: &'a Value, keywords: &[&str]) -> Vec<usize> {
        let values = keywords.iter().filter_map(|keyword| schema.get(keyword));
        let children = values
            .flat_map(|value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
        children.map(|child| self.intern(child)).collect()
    }

    fn build_node(&mut self, schema: &'a Value) -> Result<Node, SchemaError> {
        if let Some(keyword) =
            DYNAMIC_REF_KEYWORDS.into_iter().find(|keyword| schema.get(keyword).is_some())
        {
            return Err(SchemaError::Keyword(keyword));
        }

        let entries = |keyword: &str| schema[keyword].as_object().into_iter().flatten();
        let array_len = |keyword: &str| schema[keyword].as_array().map_or(0, Vec::len) as u64;
        let mut node = Node {
            base_steps: 2 + (array_len("enum") + array_len("required")) / 8,
            text_steps: 1,
            same_value_schemas: self.intern_children(schema, &SAME_VALUE_KEYWORDS),
            properties: entries("properties")
                .map(|(name, child)| (name.clone(), self.intern(child)))
                .collect(),
            additional_properties: schema
                .get("additionalProperties")
                .map(|child| self.intern(child)),
            per_property_schemas: self.intern_children(schema, &PROPERTY_KEYWORDS),
            per_item_schemas: self.intern_children(schema, &ITEM_KEYWORDS),
        };

        let dependent_schemas = entries("dependentSchemas").chain(entries("dependencies"));
        node.same_value_schemas.extend(dependent_schemas.map(|(_, child)| self.intern(child)));
        if let Some(reference) = schema["$ref"].as_str() {
            let target = self.resolve(reference)?;
            node.same_value_schemas.push(self.intern(target));
        }

        for (pattern, child) in entries("patternProperties") {
            node.text_steps += self.patterns.add(pattern)?;
            node.per_property_schemas.push(self.intern(child));
        }
        if let Some(pattern) = schema["pattern"].as_str() {
            node.text_steps += self.patterns.add(pattern)?;
        }

        // `uniqueItems` reads every nested value. Model this with a `null` subschema that recurses
        // into all properties and items.
        if schema["uniqueItems"] == true {
            static VISIT_ALL: Value = Value::Null;
            let index = self.intern(&VISIT_ALL);
            node.per_item_schemas.push(index);
        }
        if schema.is_null() {
            let index = self.intern(schema);
            (node.per_property_schemas, node.per_item_schemas) = (vec![index], vec![index]);
        }
        Ok(node)
    }

    fn resolve(&self, reference: &str) -> Result<&'a Value, SchemaError> {
        let pointer = reference
            .strip_prefix('#')
            .map(|fragment| percent_decode_str(fragment).decode_utf8_lossy());
        let target = pointer.and_then(|pointer| self.root.pointer(&pointer));
        match target {
            _ if self.has_inner_id => Err(SchemaError::InnerId),
            Some(target) => Ok(target),
            None => Err(SchemaError::Reference(excerpt(reference, MAX_EXCERPT_CHARS))),
        }
    }
}

fn has_inner_id(value: &Value, keyword: &str) -> bool {
    let fields = value.as_object().into_iter().flat_map(|fields| fields.values());
    let mut children = fields.chain(value.as_array().into_iter().flatten());
    let has_id = |child: &Value| child[keyword].as_str().is_some_and(|id| !id.starts_with('#'));
    children.any(|child| has_id(child) || has_inner_id(child, keyword))
}

struct StepCounter {
    steps: u64,
    max_steps: u64,
    max_depth_seen: usize,
}

impl StepCounter {
    fn new(max_steps: u64) -> Self {
        Self { steps: 0, max_steps, max_depth_seen: 0 }
    }

    fn visit(
        &mut self,
        graph: &SchemaGraph,
        index: usize,
        value: &Value,
        depth: usize,
    ) -> Option<()> {
        let node = &graph.0[index];
        let string_cost = |string: &str| node.text_steps * string.len() as u64 / 32;
        self.steps += node.base_steps + value.as_str().map_or(0, string_cost);
        self.max_depth_seen = self.max_depth_seen.max(depth);
        if self.steps > self.max_steps || depth >= MAX_SCHEMA_DEPTH {
            return None;
        }

        node.same_value_schemas
            .iter()
            .try_for_each(|child| self.visit(graph, *child, value, depth + 1))?;
        for (name, field) in value.as_object().into_iter().flatten() {
            self.steps += node.text_steps + string_cost(name);
            let property_schema = node.properties.get(name).or(node.additional_properties.as_ref());
            let mut children = property_schema.into_iter().chain(&node.per_property_schemas);
            children.try_for_each(|child| self.visit(graph, *child, field, depth + 1))?;
        }
        for child in &node.per_item_schemas {
            let mut items = value.as_array().into_iter().flatten();
            items.try_for_each(|item| self.visit(graph, *child, item, depth + 1))?;
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn schema_cost_bound_is_never_below_actual_cost() {
        let apply_twice = |schema: Value| json!({ "allOf": [schema, schema] });
        let pattern_schema = json!({ "pattern": "^(a|b){1,50}c$" });
        let schemas = [
            json!({}),
            apply_twice(apply_twice(pattern_schema.clone())),
            apply_twice(
                json!({ "items": apply_twice(json!({ "items": {}, "contains": apply_twice(json!({})) })) }),
            ),
            json!({ "properties": { "a": apply_twice(pattern_schema.clone()) }, "additionalProperties": {} }),
            json!({ "patternProperties": { "": apply_twice(pattern_schema.clone()), "a{9}": pattern_schema } }),
        ];
        let long_string = "a".repeat(1_000);
        let instances = [
            json!(0),
            json!(long_string),
            json!(vec![0; 100]),
            json!(vec![vec![0; 100]; 3]),
            json!({ "": 0, "a": 0 }),
            json!({ "a": long_string, long_string.clone(): [] }),
        ];

        for schema in &schemas {
            let graph = SchemaGraph::new(schema).unwrap();
            let bound = graph.cost_bound().unwrap();
            for instance in &instances {
                let mut counter = StepCounter::new(MAX_SCHEMA_STEPS);
                counter.visit(&graph, 0, instance, 0).unwrap();
                let max_steps = bound.steps_per_byte * instance.to_string().len() as u64;
                assert!(
                    counter.steps <= max_steps && counter.max_depth_seen < bound.depth,
                    "{schema} {instance}"
                );
            }
        }
    }

    #[test]
    fn cost_bound_is_unavailable_for_large_inputs_and_recursive_schemas() {
        let bound = |schema: Value| SchemaGraph::new(&schema).unwrap().cost_bound();
        let array_bound = bound(json!({ "items": { "type": "integer" } })).unwrap();
        assert_eq!(array_bound.depth_if_within_budget(10_000), Some(2));
        assert_eq!(array_bound.depth_if_within_budget(1_000_000), None);
        assert!(bound(json!({ "items": { "$ref": "#" } })).is_none());
        assert!(bound(json!({ "uniqueItems": true })).is_none());
    }
}

//! The expression evaluator. Every operation counts towards the check's limit on evaluation steps.

use super::error::Error;
use super::fact::Facts;
use super::functions;
use super::node::{LoopKind, LoopNode, Node, Operator};
use super::operators;
use super::value::{List, Map, Text, Value};
use crate::pattern::Pattern;

/// Evaluates `root` against the check result in `facts`.
pub(super) fn evaluate<'a>(root: &'a Node, facts: &'a Facts<'_>) -> Result<Value<'a>, Error> {
    Evaluator { facts, scope: Vec::new() }.eval(root)
}

struct Evaluator<'a, 'f> {
    facts: &'a Facts<'f>,
    /// Current values of the enclosing loops' variables.
    scope: Vec<Value<'a>>,
}

impl<'a> Evaluator<'a, '_> {
    fn eval(&mut self, node: &'a Node) -> Result<Value<'a>, Error> {
        self.facts.consume_steps(1)?;
        Ok(match node {
            Node::Null => Value::Null,
            Node::Bool(value) => Value::Bool(*value),
            Node::Int(value) => Value::Int(*value),
            Node::Uint(value) => Value::Uint(*value),
            Node::Double(value) => Value::Double(*value),
            Node::Text(text) => Value::Text(Text::Borrowed(text)),
            Node::Fact(fact) => {
                self.facts.get(*fact)?.ok_or_else(|| Error::Missing(node.path()))?
            }
            Node::HasFact(fact) => Value::Bool(self.facts.get(*fact)?.is_some()),
            Node::Variable(index, _) => {
                self.scope.get(*index).cloned().ok_or_else(|| Error::Missing(node.path()))?
            }
            Node::List(nodes) => {
                let values = nodes.iter().map(|node| self.eval(node));
                Value::list(values.collect::<Result<_, _>>()?)
            }
            Node::Map(entries) => self.eval_map(entries)?,
            Node::Field(object, field) => self.eval_field(node, object, field)?,
            Node::Has(object, field) => {
                Value::Bool(self.eval_object(object, field)?.get(field).is_some())
            }
            Node::Index(pair) => self.eval_index(node, &pair[0], &pair[1])?,
            Node::Not(operand) => Value::Bool(!self.eval_bool(operand)?),
            Node::Negate(operand) => operators::negate(self.eval(operand)?)?,
            Node::And(pair) => Value::Bool(!self.either_equals(pair, false)?),
            Node::Or(pair) => Value::Bool(self.either_equals(pair, true)?),
            Node::If(parts) => {
                let [condition, then_branch, else_branch] = &**parts;
                let branch = if self.eval_bool(condition)? { then_branch } else { else_branch };
                self.eval(branch)?
            }
            Node::Binary(operator, pair) => self.eval_binary(*operator, pair)?,
            Node::Call(function, nodes) => {
                let args: Vec<Value<'a>> =
                    nodes.iter().map(|node| self.eval(node)).collect::<Result<_, _>>()?;
                functions::call(*function, &args, self.facts)?
            }
            Node::Matches(operand, pattern) => {
                let text = self.eval_haystack(operand, pattern, "matches")?;
                Value::Bool(
                    pattern
                        .is_match(text.as_str().as_bytes())
                        .map_err(|_| Error::PatternTooExpensive)?,
                )
            }
            Node::Extract(operand, pattern) => {
                let text = self.eval_haystack(operand, pattern, "extract")?;
                let capture = pattern
                    .extract(text.as_str().as_bytes())
                    .map_err(|_| Error::PatternTooExpensive)?;
                Value::text(String::from_utf8_lossy(capture.ok_or(Error::NoMatch)?))
            }
            Node::Loop(kind, parts) => self.eval_loop(*kind, parts)?,
        })
    }

    /// Evaluates the string operand of `matches` or `extract`, and deducts the cost of searching it
    /// with `pattern` from the step budget.
    fn eval_haystack(
        &mut self,
        operand: &'a Node,
        pattern: &Pattern,
        function_name: &'static str,
    ) -> Result<Text<'a>, Error> {
        match self.eval(operand)? {
            Value::Text(text) => {
                self.facts.consume_steps(pattern.steps(text.as_str().len())).map(|()| text)
            }
            other => {
                Err(Error::InvalidOperand { name: function_name, type_name: other.type_name() })
            }
        }
    }

    fn eval_bool(&mut self, node: &'a Node) -> Result<bool, Error> {
        match self.eval(node)? {
            Value::Bool(value) => Ok(value),
            other => Err(Error::NotBool { path: node.path(), type_name: other.type_name() }),
        }
    }

    /// Returns `true` if either operand evaluates to `expected`. As in CEL, one operand can
    /// determine the result even if the other fails to evaluate.
    fn either_equals(&mut self, operands: &'a [Node; 2], expected: bool) -> Result<bool, Error> {
        let first_result = self.eval_bool(&operands[0]);
        match first_result {
            Ok(value) if value == expected => return Ok(true),
            Err(error) if !error.is_recoverable() => return Err(error),
            _ => {}
        }
        if self.eval_bool(&operands[1])? == expected {
            Ok(true)
        } else {
            first_result.map(|_| false)
        }
    }

    fn eval_map(&mut self, entries: &'a [(Node, Node)]) -> Result<Value<'a>, Error> {
        let mut evaluated_entries: Vec<(Value<'a>, Value<'a>)> = Vec::with_capacity(entries.len());
        for (key, value) in entries {
            let key = self.eval(key)?;
            if matches!(key, Value::Null | Value::Double(_) | Value::List(_) | Value::Map(_)) {
                return Err(Error::InvalidKeyType(key.type_name()));
            }

            self.facts.consume_steps(evaluated_entries.len())?;
            for (existing_key, _) in &evaluated_entries {
                if operators::values_equal(existing_key, &key, self.facts)? {
                    return Err(Error::RepeatedKey);
                }
            }
            evaluated_entries.push((key, self.eval(value)?));
        }
        Ok(Value::Map(Map::Owned(evaluated_entries.into())))
    }

    /// Evaluates `object` to a map, and deducts the cost of looking up `field` from the step
    /// budget.
    fn eval_object(&mut self, object: &'a Node, field: &str) -> Result<Map<'a>, Error> {
        match self.eval(object)? {
            Value::Map(map) => {
                self.facts.consume_steps(map.lookup_cost(field.len()))?;
                Ok(map)
            }
            other => Err(Error::NoFields { path: object.path(), type_name: other.type_name() }),
        }
    }

    fn eval_field(
        &mut self,
        node: &Node,
        object: &'a Node,
        field: &str,
    ) -> Result<Value<'a>, Error> {
        self.eval_object(object, field)?.get(field).ok_or_else(|| Error::Missing(node.path()))
    }

    fn eval_index(
        &mut self,
        node: &Node,
        operand: &'a Node,
        key: &'a Node,
    ) -> Result<Value<'a>, Error> {
        let container = self.eval(operand)?;
        let key = self.eval(key)?;
        match (&container, &key) {
            (Value::List(list), _) => {
                let Some(index) = operators::as_integer(&key) else {
                    return Err(operators::type_mismatch("[]", &container, &key));
                };
                let element = usize::try_from(index).ok().and_then(|index| list.get(index));
                element.ok_or_else(|| Error::IndexOutOfRange {
                    path: operand.path(),
                    index: index.to_string(),
                    len: list.len(),
                })
            }
            (Value::Map(map), Value::Text(name)) => {
                self.facts.consume_steps(map.lookup_cost(name.as_str().len()))?;
                map.get(name.as_str()).ok_or_else(|| Error::Missing(node.path()))
            }
            (Value::Map(Map::Owned(entries)), _) => {
                for (entry_key, value) in entries.iter() {
                    if operators::values_equal(entry_key, &key, self.facts)? {
                        return Ok(value.clone());
                    }
                }
                Err(Error::Missing(node.path()))
            }
            _ => Err(operators::type_mismatch("[]", &container, &key)),
        }
    }

    fn eval_binary(
        &mut self,
        operator: Operator,
        operands: &'a [Node; 2],
    ) -> Result<Value<'a>, Error> {
        let left = self.eval(&operands[0])?;
        let right = self.eval(&operands[1])?;
        operators::apply_binary(operator, left, right, self.facts)
    }

    fn eval_loop(&mut self, kind: LoopKind, loop_node: &'a LoopNode) -> Result<Value<'a>, Error> {
        let list = match self.eval(&loop_node.collection)? {
            Value::List(list) => list,
            Value::Map(map) => {
                self.facts.consume_steps(1 + map.len())?;
                List::Owned(map.keys().into())
            }
            other => {
                let path = loop_node.collection.path();
                return Err(Error::NotIterable { path, type_name: other.type_name() });
            }
        };

        let mut results = Vec::new();
        let mut match_count = 0_usize;
        let mut deferred_error = None;
        for index in 0..list.len() {
            let Some(element) = list.get(index) else { break };
            self.scope.push(element);
            let outcome = self.eval_loop_body(loop_node);
            let element = self.scope.pop();
            match (kind, outcome) {
                (LoopKind::All, Ok((false, _))) => return Ok(Value::Bool(false)),
                (LoopKind::Exists, Ok((true, _))) => return Ok(Value::Bool(true)),
                (LoopKind::All | LoopKind::Exists, Ok(_)) => {}
                (LoopKind::All | LoopKind::Exists, Err(error)) if error.is_recoverable() => {
                    deferred_error = deferred_error.or(Some(error));
                }
                (_, Err(error)) => return Err(error),
                (LoopKind::Map, Ok((_, value))) => results.extend(value),
                (LoopKind::Filter, Ok((true, _))) => results.extend(element),
                (LoopKind::ExistsOne, Ok((true, _))) => match_count += 1,
                (LoopKind::Filter | LoopKind::ExistsOne, Ok(_)) => {}
            }
        }

        match (kind, deferred_error) {
            (LoopKind::All | LoopKind::Exists, Some(error)) => Err(error),
            (LoopKind::All, None) => Ok(Value::Bool(true)),
            (LoopKind::Exists, None) => Ok(Value::Bool(false)),
            (LoopKind::ExistsOne, _) => Ok(Value::Bool(match_count == 1)),
            (LoopKind::Filter | LoopKind::Map, _) => Ok(Value::list(results)),
        }
    }

    /// Evaluates the loop body for the current element. Returns whether the element satisfies the
    /// predicate and, for `map`, its transformed value.
    fn eval_loop_body(
        &mut self,
        loop_node: &'a LoopNode,
    ) -> Result<(bool, Option<Value<'a>>), Error> {
        self.facts.consume_steps(1)?;
        let matches_predicate =
            loop_node.predicate.as_ref().map_or(Ok(true), |predicate| self.eval_bool(predicate))?;
        match &loop_node.transform {
            Some(transform) if matches_predicate => {
                Ok((matches_predicate, Some(self.eval(transform)?)))
            }
            _ => Ok((matches_predicate, None)),
        }
    }
}

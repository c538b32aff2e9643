//! Lowers the CEL syntax tree to nodes that can be evaluated, rejecting unknown variables and
//! functions, invalid patterns and expressions that exceed the limits.

use super::Rule;
use super::fact::{Fact, names};
use super::node::{FUNCTIONS, Function, Loop, LoopNode, Node, Operator};
use super::times;
use crate::limits::{ASSERTION_DEPTH, ASSERTION_LOOPS, ASSERTION_NODES};
use crate::pattern::Pattern;
use crate::problem::shown;
use cel::IdedExpr;
use cel::common::ast::{CallExpr, EntryExpr, Expr, ListExpr, LiteralValue, MapExpr, operators};

#[derive(Debug, Default)]
pub(super) struct Lowering {
    nodes: usize,
    depth: usize,
    loops: usize,
    /// Variable names bound by the enclosing loops.
    scope: Vec<String>,
}

impl Lowering {
    pub(super) fn node(&mut self, expr: &IdedExpr) -> Result<Node, Rule> {
        self.nodes += 1;
        self.depth += 1;
        if self.nodes > ASSERTION_NODES {
            return Err(Rule::Nodes);
        }
        if self.depth > ASSERTION_DEPTH {
            return Err(Rule::Depth);
        }

        let node = match &expr.expr {
            Expr::Literal(literal) => literal_node(literal)?,
            Expr::Ident(name) => self.name(name)?,
            Expr::Select(select) => match fact_of(&expr.expr)? {
                Some(fact) => Node::Fact(fact),
                None => Node::Field(self.boxed(&select.operand)?, select.field.clone()),
            },
            Expr::List(ListExpr { elements, .. }) => Node::List(self.all(elements)?),
            Expr::Map(map) => self.map(map)?,
            Expr::Call(call) => self.call(call)?,
            Expr::Struct(_) => return Err(Rule::Unknown("messages such as `Name{…}`".to_owned())),
            Expr::Comprehension(_) | Expr::Unspecified => return Err(Rule::Syntax(String::new())),
        };

        self.depth -= 1;
        Ok(node)
    }

    fn boxed(&mut self, expr: &IdedExpr) -> Result<Box<Node>, Rule> {
        self.node(expr).map(Box::new)
    }

    fn all(&mut self, exprs: &[IdedExpr]) -> Result<Vec<Node>, Rule> {
        exprs.iter().map(|expr| self.node(expr)).collect()
    }

    /// Lowers exactly `N` operands.
    fn operands<const N: usize>(&mut self, exprs: &[IdedExpr]) -> Result<Box<[Node; N]>, Rule> {
        let nodes = self.all(exprs)?.into_boxed_slice();
        nodes.try_into().map_err(|_| Rule::Syntax(String::new()))
    }

    fn name(&self, name: &str) -> Result<Node, Rule> {
        if let Some(place) = self.scope.iter().rposition(|variable| variable == name) {
            return Ok(Node::Variable(place, name.to_owned()));
        }
        if let Some(fact) = Fact::by_name(name) {
            return Ok(Node::Fact(fact));
        }

        let section = format!("{name}.");
        let fields = names().filter_map(|fact| fact.strip_prefix(&section));
        let fields: Vec<&str> = fields.collect();
        if fields.is_empty() {
            Err(unknown(name))
        } else {
            Err(Rule::Field(name.to_owned(), fields.join(", ")))
        }
    }

    fn map(&mut self, map: &MapExpr) -> Result<Node, Rule> {
        let mut entries = Vec::with_capacity(map.entries.len());
        for entry in &map.entries {
            let EntryExpr::MapEntry(entry) = &entry.expr else {
                return Err(Rule::Syntax(String::new()));
            };
            entries.push((self.node(&entry.key)?, self.node(&entry.value)?));
        }
        Ok(Node::Map(entries))
    }

    fn call(&mut self, call: &CallExpr) -> Result<Node, Rule> {
        if let Some(fact) = called_fact(call) {
            return Ok(Node::Fact(fact));
        }
        let args = &call.args[..];
        if let Some(operator) = binary(&call.func_name) {
            return Ok(Node::Binary(operator, self.operands(args)?));
        }

        match (&*call.func_name, call.target.as_deref(), args) {
            (operators::LOGICAL_AND, ..) => Ok(Node::And(self.operands(args)?)),
            (operators::LOGICAL_OR, ..) => Ok(Node::Or(self.operands(args)?)),
            (operators::LOGICAL_NOT, _, [of]) => Ok(Node::Not(self.boxed(of)?)),
            (operators::NEGATE, _, [of]) => Ok(Node::Negate(self.boxed(of)?)),
            (operators::INDEX, ..) => Ok(Node::Index(self.operands(args)?)),
            (operators::CONDITIONAL, ..) => Ok(Node::If(self.operands(args)?)),
            (operators::HAS, None, [of]) => self.has(of),
            ("matches", Some(text), [pattern]) | ("matches", None, [text, pattern]) => {
                let pattern = Pattern::parse(literal(pattern)?)?;
                Ok(Node::Matches(self.boxed(text)?, Box::new(pattern)))
            }
            ("extract", Some(text), [pattern]) => {
                let pattern = Pattern::parse_with_groups(literal(pattern)?)?;
                Ok(Node::Extract(self.boxed(text)?, Box::new(pattern)))
            }
            (name, Some(range), args) if loop_named(name).is_some() => {
                self.go_through(name, range, args)
            }
            (name, target, args) => self.function(name, target, args),
        }
    }

    fn has(&mut self, of: &IdedExpr) -> Result<Node, Rule> {
        if let Some(fact) = fact_of(&of.expr)? {
            return Ok(Node::HasFact(fact));
        }
        match &of.expr {
            Expr::Select(select) => {
                Ok(Node::Has(self.boxed(&select.operand)?, select.field.clone()))
            }
            _ => Err(Rule::Has),
        }
    }

    fn go_through(
        &mut self,
        name: &str,
        range: &IdedExpr,
        args: &[IdedExpr],
    ) -> Result<Node, Rule> {
        let kind = loop_named(name).ok_or_else(|| Rule::Unknown(shown(name)))?;
        let (variable, test, becomes) = match (kind, args) {
            (Loop::Map, [variable, becomes]) => (variable, None, Some(becomes)),
            (Loop::Map, [variable, test, becomes]) => (variable, Some(test), Some(becomes)),
            (Loop::Map, _) => return Err(Rule::Arguments("map".to_owned(), "2 or 3")),
            (_, [variable, test]) => (variable, Some(test), None),
            _ => return Err(Rule::Arguments(name.to_owned(), "2")),
        };
        let Expr::Ident(variable) = &variable.expr else { return Err(Rule::Variable) };

        // Lower the range first, because the loop variable is not in scope there.
        let range = self.node(range)?;
        self.loops += 1;
        if self.loops > ASSERTION_LOOPS {
            return Err(Rule::Loops);
        }

        self.scope.push(variable.clone());
        let test = test.map(|test| self.node(test)).transpose()?;
        let becomes = becomes.map(|becomes| self.node(becomes)).transpose()?;
        self.scope.pop();
        self.loops -= 1;
        Ok(Node::Loop(kind, Box::new(LoopNode { range, test, becomes })))
    }

    fn function(
        &mut self,
        name: &str,
        target: Option<&IdedExpr>,
        args: &[IdedExpr],
    ) -> Result<Node, Rule> {
        let own = usize::from(target.is_some());
        let named = FUNCTIONS.iter().filter(|it| it.1 == name && it.2 == target.is_some());
        let mut forms = named.map(|(function, _, _, wanted)| (*function, wanted - own)).peekable();
        let Some((_, fewest)) = forms.peek().copied() else {
            return Err(unknown(&format!("{name}()")));
        };

        let nodes = target.into_iter().chain(args).map(|expr| self.node(expr));
        let nodes = nodes.collect::<Result<Vec<_>, _>>()?;
        let Some((function, _)) = forms.find(|(_, wanted)| *wanted == args.len()) else {
            return Err(Rule::Arguments(name.to_owned(), ["no", "1", "2"][fewest]));
        };

        // Validate duration literals now, because a typo would otherwise fail every check.
        if let (Function::Duration, [Node::Text(text)]) = (function, &nodes[..]) {
            times::duration(text).map_err(|_| Rule::Duration)?;
        }
        Ok(Node::Call(function, nodes))
    }
}

/// Returns the source of a pattern, which must be a string literal.
fn literal(pattern: &IdedExpr) -> Result<&str, Rule> {
    match &pattern.expr {
        Expr::Literal(LiteralValue::String(source)) => Ok(source.inner()),
        _ => Err(Rule::PatternLiteral),
    }
}

fn literal_node(literal: &LiteralValue) -> Result<Node, Rule> {
    Ok(match literal {
        LiteralValue::Null => Node::Null,
        LiteralValue::Boolean(value) => Node::Bool(*value.inner()),
        LiteralValue::Int(value) => Node::Int(*value.inner()),
        LiteralValue::UInt(value) => Node::Uint(*value.inner()),
        LiteralValue::Double(value) => Node::Double(*value.inner()),
        LiteralValue::String(value) => Node::Text(value.inner().to_owned()),
        LiteralValue::Bytes(_) => return Err(Rule::Unknown("bytes such as b\"…\"".to_owned())),
    })
}

/// Resolves a `section.field` expression to a fact. Returns `None` if the section is unknown, and
/// an error if a known section has no such field.
fn fact_of(expr: &Expr) -> Result<Option<Fact>, Rule> {
    let Expr::Select(select) = expr else { return Ok(None) };
    let Expr::Ident(section) = &select.operand.expr else { return Ok(None) };
    let prefix = format!("{section}.");
    if !names().any(|name| name.starts_with(&prefix)) {
        return Ok(None);
    }
    let name = format!("{prefix}{}", select.field);
    Fact::by_name(&name).map(Some).ok_or_else(|| unknown(&name))
}

/// Resolves a fact that is written as a method call, such as `response.json()`.
fn called_fact(call: &CallExpr) -> Option<Fact> {
    let Expr::Ident(section) = &call.target.as_deref()?.expr else { return None };
    let name = format!("{section}.{}()", call.func_name);
    if call.args.is_empty() { Fact::by_name(&name) } else { None }
}

fn unknown(name: &str) -> Rule {
    let nearest = names()
        .map(|fact| (strsim::levenshtein(fact, name), fact))
        .min()
        .filter(|(distance, fact)| *distance <= 1 + fact.len() / 6);
    match nearest {
        Some((_, fact)) => Rule::Misspelt(shown(name), fact),
        None => Rule::Unknown(shown(name)),
    }
}

fn loop_named(name: &str) -> Option<Loop> {
    Some(match name {
        "all" => Loop::All,
        "exists" => Loop::Exists,
        "exists_one" | "existsOne" => Loop::ExistsOne,
        "filter" => Loop::Filter,
        "map" => Loop::Map,
        _ => return None,
    })
}

fn binary(name: &str) -> Option<Operator> {
    Some(match name {
        operators::ADD => Operator::Add,
        operators::SUBSTRACT => Operator::Subtract,
        operators::MULTIPLY => Operator::Multiply,
        operators::DIVIDE => Operator::Divide,
        operators::MODULO => Operator::Modulo,
        operators::EQUALS => Operator::Equal,
        operators::NOT_EQUALS => Operator::NotEqual,
        operators::LESS => Operator::Less,
        operators::LESS_EQUALS => Operator::LessOrEqual,
        operators::GREATER => Operator::Greater,
        operators::GREATER_EQUALS => Operator::GreaterOrEqual,
        operators::IN => Operator::In,
        _ => return None,
    })
}

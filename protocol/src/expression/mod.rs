//! Assertions on check results, written in CEL (the Common Expression Language).
//!
//! Neither the assertion's author nor the target is trusted. The `cel` crate has no evaluation
//! limits, so it is used only for parsing, and this module implements evaluation:
//!
//! - Compilation limits the length, node count, depth and loops, and accepts only known variables
//!   and functions. Patterns must be literals and are compiled once. The parser is recursive, so it
//!   runs on a separate stack.
//! - Evaluation charges each operation in proportion to the data it reads. All assertions in a
//!   check share one budget, which also bounds memory use. An assertion that exceeds the budget
//!   fails with an explanatory message.
//!
//! There are three simplifications compared with standard CEL. Integers and floats can be mixed, so
//! `response.json().price * 2` works for both 3 and 3.5. Header names are case-insensitive.
//! `has(phases.tls)` tests whether a phase occurred.
//!
//! To add a variable, see `fact.rs`. To add a function, see `node.rs` and `functions.rs`. Variables
//! and functions are documented in docs/reference/assertions.md.

mod error;
mod evaluate;
mod fact;
mod functions;
mod json;
mod json_path;
mod lower;
mod message;
mod node;
mod operators;
mod strings;
mod times;
mod value;

use crate::failure::FailureMessage;
use crate::limits::{
    ASSERTION_STACK_BYTES, MAX_ASSERTION_BYTES, MAX_ASSERTION_DEPTH, MAX_ASSERTION_LOOPS,
    MAX_ASSERTION_NODES,
};
use crate::monitor::Kind;
use crate::pattern::{Pattern, PatternError};
use error::Error;
use fact::Fact;
pub use fact::{Facts, Values};
use node::{Node, Operator};
use value::Value;

/// An error compiling an expression. The error message is meant to be appended to the name of the
/// invalid field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CompileError {
    #[error("must be 1 to {MAX_ASSERTION_BYTES} bytes")]
    Length,
    #[error("must be a valid CEL expression{0}")]
    Syntax(String),
    #[error("must have at most {MAX_ASSERTION_NODES} names, values, operators and calls")]
    Nodes,
    #[error("must not be nested or chained more than {MAX_ASSERTION_DEPTH} levels deep")]
    Depth,
    #[error(
        "must not nest all(), exists(), filter() or map() more than {MAX_ASSERTION_LOOPS} levels \
         deep"
    )]
    Loops,
    #[error("uses an unknown variable or function: `{0}`")]
    Unknown(String),
    #[error("uses the unknown name `{0}`; did you mean `{1}`?")]
    Misspelt(String, &'static str),
    #[error("must specify a field of `{0}`: {1}")]
    Field(String, String),
    #[error("must call `{0}` with {1} argument(s)")]
    Arguments(String, &'static str),
    #[error("must pass a field to `has`, such as has(response.json().status)")]
    Has,
    #[error("must declare a loop variable, as in list.all(x, x > 0)")]
    Variable,
    #[error("must pass a string literal as the pattern for `matches` and `extract`")]
    PatternLiteral,
    #[error("has an invalid `matches` pattern, which {0}")]
    Pattern(#[from] PatternError),
    #[error("must call `duration` with a string such as \"90s\" or \"1h30m\"")]
    Duration,
    #[error("must evaluate to true or false, such as response.status == 200")]
    NotATest,
    #[error("uses `{0}`, which is not available for {1} checks")]
    Kind(&'static str, &'static str),
    #[error("cannot compare `{0}` ({1}) with {2}")]
    Sorts(&'static str, &'static str, &'static str),
}

/// Returns the names of all variables available to expressions.
pub fn names() -> impl Iterator<Item = &'static str> {
    fact::names()
}

/// The parts of a response that a probe must retain to evaluate an expression.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ResponseUsage {
    /// Whether the complete body is needed.
    pub body: bool,
    pub headers: bool,
}

/// A compiled assertion.
#[derive(Debug)]
pub struct Expression {
    source: String,
    root: Node,
}

impl Expression {
    /// Compiles `source` for monitors of `kind`.
    pub fn parse(source: &str, kind: Kind) -> Result<Self, CompileError> {
        let expression = Self::parse_value(source, kind)?;
        if expression.root.may_be_bool() { Ok(expression) } else { Err(CompileError::NotATest) }
    }

    /// Like [`Expression::parse`], but does not require the result to be a boolean.
    pub fn parse_value(source: &str, kind: Kind) -> Result<Self, CompileError> {
        if !(1..=MAX_ASSERTION_BYTES).contains(&source.len()) {
            return Err(CompileError::Length);
        }

        let root = stacker::grow(ASSERTION_STACK_BYTES, || {
            let env = cel::Env::default().with_optional_support(false);
            let tree = env.parser().max_recursion_depth(MAX_ASSERTION_DEPTH as u16).parse(source);
            lower::Lowering::default()
                .lower_expr(&tree.map_err(|errors| syntax_error(source, errors))?)
        })?;

        let expression = Self { source: source.trim().to_owned(), root };
        match expression.facts().into_iter().find(|fact| !fact.is_available_for(kind)) {
            Some(fact) => Err(CompileError::Kind(fact.name(), kind.as_str())),
            None => Ok(expression),
        }
    }

    /// Returns the parts of the response that the probe must retain.
    pub fn response_usage(&self) -> ResponseUsage {
        let facts = self.facts();
        let uses_any = |candidates: &[Fact]| facts.iter().any(|fact| candidates.contains(fact));
        ResponseUsage {
            body: uses_any(&[Fact::Body, Fact::Json]),
            headers: uses_any(&[Fact::Headers]),
        }
    }

    /// Returns `true` if the expression asserts that something is absent from the body, which a
    /// truncated body cannot prove.
    pub fn has_negated_body_test(&self) -> bool {
        let mut stack = vec![(&self.root, false)];
        while let Some((node, is_negated)) = stack.pop() {
            let negates = match node {
                Node::Fact(Fact::Body) if is_negated => return true,
                Node::Not(_) => true,
                Node::Binary(operator @ (Operator::Equal | Operator::NotEqual), operands) => {
                    let is_not_equal = *operator == Operator::NotEqual;
                    operands.iter().any(|operand| matches!(operand, Node::Bool(literal) if *literal == is_not_equal))
                }
                _ => false,
            };
            stack.extend(node.children().into_iter().map(|child| (child, is_negated != negates)));
        }
        false
    }

    /// Evaluates the assertion. If it does not hold, returns an error message that includes the
    /// values it read.
    pub fn check(&self, facts: &Facts<'_>) -> Result<(), String> {
        self.verify(facts).map_err(|message| message.text)
    }

    /// Like [`Self::check`], but the error records which parts of its text need redacting.
    pub fn verify(&self, facts: &Facts<'_>) -> Result<(), FailureMessage> {
        match evaluate::evaluate(&self.root, facts) {
            Ok(Value::Bool(true)) => Ok(()),
            Ok(Value::Bool(false)) => {
                Err(message::assertion_failed(&self.source, &self.root, facts))
            }
            Ok(other) => {
                let error =
                    Error::NotBool { path: "the result".to_owned(), type_name: other.type_name() };
                Err(message::evaluation_failed(&self.source, &error))
            }
            Err(error) => Err(message::evaluation_failed(&self.source, &error)),
        }
    }

    /// Evaluates the expression to a string, number or boolean. Returns an error message on
    /// failure.
    pub fn value(&self, facts: &Facts<'_>) -> Result<serde_json::Value, String> {
        match evaluate::evaluate(&self.root, facts) {
            Ok(Value::Text(text)) => Ok(text.as_str().into()),
            Ok(Value::Int(number)) => Ok(number.into()),
            Ok(Value::Uint(number)) => Ok(number.into()),
            Ok(Value::Double(number)) if number.is_finite() => Ok(number.into()),
            Ok(Value::Double(number)) => Ok(number.to_string().into()),
            Ok(Value::Bool(value)) => Ok(value.into()),
            Ok(Value::Time(ms)) => Ok(crate::date::rfc3339(ms).into()),
            Ok(other) => {
                Err(format!("`{}` is {}, not a string or a number", self.source, other.type_name()))
            }
            Err(error) => Err(message::evaluation_failed(&self.source, &error).text),
        }
    }

    /// Evaluates the expression to a number. `true` becomes 1, and timestamps and durations are
    /// converted to seconds.
    pub fn number(&self, facts: &Facts<'_>) -> Option<f64> {
        match evaluate::evaluate(&self.root, facts).ok()? {
            Value::Bool(value) => Some(f64::from(u8::from(value))),
            Value::Time(ms) | Value::Duration(ms) => Some(ms as f64 / 1e3),
            Value::Text(text) => text.as_str().trim().parse().ok(),
            other => operators::as_double(&other),
        }
    }

    /// Returns the keys that the expression looks up in `values`.
    pub(crate) fn value_names(&self) -> impl Iterator<Item = &str> {
        self.nodes().filter_map(|node| match node {
            Node::Field(object, name) if matches!(**object, Node::Fact(Fact::Values)) => {
                Some(name.as_str())
            }
            Node::Index(pair) => match &**pair {
                [Node::Fact(Fact::Values), Node::Text(name)] => Some(name.as_str()),
                _ => None,
            },
            _ => None,
        })
    }

    /// Returns an error for the first comparison between mismatched types, whose result would be
    /// the same for every check.
    pub fn find_type_mismatch(&self) -> Option<CompileError> {
        self.nodes().find_map(|node| match node {
            Node::Binary(operator, operands) if operator.is_comparison() => {
                let [left, right] = &**operands;
                let ((Node::Fact(fact), value) | (value, Node::Fact(fact))) = (left, right) else {
                    return None;
                };
                let fact_type = fact.scalar_type_name()?;
                let literal_type = value.literal_type_name()?;
                (fact_type != literal_type)
                    .then(|| CompileError::Sorts(fact.name(), fact_type, literal_type))
            }
            _ => None,
        })
    }

    /// Returns the patterns of all `matches` and `extract` calls.
    pub(crate) fn patterns(&self) -> Vec<&Pattern> {
        let mut patterns = Vec::new();
        for node in self.nodes() {
            if let Node::Matches(_, pattern) | Node::Extract(_, pattern) = node {
                patterns.push(&**pattern);
            }
        }
        patterns
    }

    /// Returns the check result variables that the expression references, including duplicates.
    fn facts(&self) -> Vec<Fact> {
        let fact = |node: &Node| match node {
            Node::Fact(fact) | Node::HasFact(fact) => Some(*fact),
            _ => None,
        };
        self.nodes().filter_map(fact).collect()
    }

    fn nodes(&self) -> impl Iterator<Item = &Node> {
        let mut stack = vec![&self.root];
        std::iter::from_fn(move || {
            let node = stack.pop()?;
            stack.extend(node.children());
            Some(node)
        })
    }
}

/// Converts the parser's first error into a single-line syntax error.
fn syntax_error(source: &str, errors: cel::ParseErrors) -> CompileError {
    if let Some(hint) = json_path::hint(source) {
        return CompileError::Syntax(hint);
    }
    let Some(first_error) = errors.errors.first() else {
        return CompileError::Syntax(String::new());
    };
    if first_error.msg.starts_with("Recursion limit") {
        return CompileError::Depth;
    }
    let (line, column) = first_error.pos;
    CompileError::Syntax(format!(
        " (line {line}, column {column}: {})",
        strip_quoted_source(&first_error.msg)
    ))
}

/// Truncates a parser error message before any quoted source text, which may contain a secret.
fn strip_quoted_source(message: &str) -> &str {
    let end = if message.contains("missing '") {
        message.find("' at ").map(|quote| quote + 1)
    } else {
        message.find(['\'', '"', '`'])
    };
    message[..end.unwrap_or(message.len())].trim_end_matches([' ', ':'])
}

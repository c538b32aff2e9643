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
mod lower;
mod message;
mod node;
mod operators;
mod texts;
mod times;
mod value;

use crate::failure::FailureMessage;
use crate::limits::{
    ASSERTION_BYTES, ASSERTION_DEPTH, ASSERTION_LOOPS, ASSERTION_NESTING, ASSERTION_NODES,
    ASSERTION_STACK_BYTES,
};
use crate::monitor::Kind;
use crate::pattern::{Pattern, PatternRule};
use error::Error;
use fact::Fact;
pub use fact::{Facts, Values};
use node::{Node, Operator};
use value::Value;

/// An error compiling an expression. The message is worded to follow a field name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Rule {
    #[error("must be 1 to {ASSERTION_BYTES} bytes")]
    Length,
    #[error("must be an expression in CEL{0}")]
    Syntax(String),
    #[error("must have at most {ASSERTION_NODES} names, values, operators and calls")]
    Nodes,
    #[error("must not nest, or chain operators, deeper than {ASSERTION_DEPTH}")]
    Depth,
    #[error(
        "must not have more than {ASSERTION_LOOPS} of all, exists, filter and map within one another"
    )]
    Loops,
    #[error("must only use known names and functions: `{0}` is none")]
    Unknown(String),
    #[error("must only use known names: `{0}` is none; did you mean `{1}`?")]
    Misspelt(String, &'static str),
    #[error("must say which field of `{0}` is meant: {1}")]
    Field(String, String),
    #[error("must call `{0}` with {1} argument(s)")]
    Arguments(String, &'static str),
    #[error("must ask for a field with `has`, such as has(response.json().status)")]
    Has,
    #[error("must name the variable of a loop, as in list.all(x, x > 0)")]
    Variable,
    #[error("must give `matches` and `extract` their pattern as a literal")]
    PatternLiteral,
    #[error("must have a good pattern in `matches`, which {0}")]
    Pattern(#[from] PatternRule),
    #[error("must give `duration` a text such as \"90s\" or \"1h30m\"")]
    Duration,
    #[error("must be true or false as a whole, such as response.status == 200")]
    NotATest,
    #[error("must not use `{0}`, which kind {1} does not have")]
    Kind(&'static str, &'static str),
    #[error("must not compare `{0}`, which is {1}, with {2}")]
    Sorts(&'static str, &'static str, &'static str),
}

/// Variables added after the first release, excluding those specific to newer monitor kinds.
const NEWER: [&str; 3] = ["certificate.lifetime_days", "dns.text_parts", "dns.texts"];

/// Returns the names of all variables available to expressions.
pub fn names() -> impl Iterator<Item = &'static str> {
    fact::names()
}

/// The parts of a response that a probe must retain to evaluate an expression.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Uses {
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
    pub fn parse(source: &str, kind: Kind) -> Result<Self, Rule> {
        let expression = Self::parse_value(source, kind)?;
        if expression.root.may_be_bool() { Ok(expression) } else { Err(Rule::NotATest) }
    }

    /// Like [`Expression::parse`], but does not require the result to be a boolean.
    pub fn parse_value(source: &str, kind: Kind) -> Result<Self, Rule> {
        if !(1..=ASSERTION_BYTES).contains(&source.len()) {
            return Err(Rule::Length);
        }

        let root = stacker::grow(ASSERTION_STACK_BYTES, || {
            let env = cel::Env::default().with_optional_support(false);
            let tree = env.parser().max_recursion_depth(ASSERTION_NESTING).parse(source);
            lower::Lowering::default().node(&tree.map_err(syntax)?)
        })?;

        let expression = Self { source: source.trim().to_owned(), root };
        match expression.facts().into_iter().find(|fact| !fact.is_of(kind)) {
            Some(fact) => Err(Rule::Kind(fact.name(), kind.as_str())),
            None => Ok(expression),
        }
    }

    /// Returns the parts of the response that the probe must retain.
    pub fn uses(&self) -> Uses {
        let facts = self.facts();
        let any = |wanted: &[Fact]| facts.iter().any(|fact| wanted.contains(fact));
        Uses { body: any(&[Fact::Body, Fact::Json]), headers: any(&[Fact::Headers]) }
    }

    /// Returns `true` if the expression asserts that something is absent from the body, which a
    /// truncated body cannot prove.
    pub fn denies_body(&self) -> bool {
        let mut open = vec![(&self.root, false)];
        while let Some((node, is_denied)) = open.pop() {
            let turns = match node {
                Node::Fact(Fact::Body) if is_denied => return true,
                Node::Not(_) => true,
                Node::Binary(operator @ (Operator::Equal | Operator::NotEqual), sides) => {
                    let denies = *operator == Operator::NotEqual;
                    sides.iter().any(|side| matches!(side, Node::Bool(it) if *it == denies))
                }
                _ => false,
            };
            open.extend(node.children().into_iter().map(|child| (child, is_denied != turns)));
        }
        false
    }

    /// Evaluates the assertion. If it does not hold, returns an error message that includes the
    /// values it read.
    pub fn judge(&self, facts: &Facts<'_>) -> Result<(), String> {
        self.verify(facts).map_err(|message| message.text)
    }

    /// Like [`Self::judge`], but the error records which parts of its text need redacting.
    pub fn verify(&self, facts: &Facts<'_>) -> Result<(), FailureMessage> {
        match evaluate::evaluate(&self.root, facts) {
            Ok(Value::Bool(true)) => Ok(()),
            Ok(Value::Bool(false)) => Err(message::is_false(&self.source, &self.root, facts)),
            Ok(other) => {
                let error = Error::NotBool { path: "it".to_owned(), sort: other.sort() };
                Err(message::has_no_value(&self.source, &error))
            }
            Err(error) => Err(message::has_no_value(&self.source, &error)),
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
                Err(format!("`{}` is {}, not a text or a number", self.source, other.sort()))
            }
            Err(error) => Err(message::has_no_value(&self.source, &error).text),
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
            Node::Field(of, name) if matches!(**of, Node::Fact(Fact::Values)) => {
                Some(name.as_str())
            }
            Node::Index(pair) => match &**pair {
                [Node::Fact(Fact::Values), Node::Text(name)] => Some(name.as_str()),
                _ => None,
            },
            _ => None,
        })
    }

    /// Returns `true` if the expression requires an agent with the `apis:1` capability.
    pub(crate) fn needs_apis(&self) -> bool {
        self.nodes().any(|node| match node {
            Node::Fact(Fact::Now | Fact::Values) | Node::Extract(..) => true,
            Node::Call(function, _) => function.needs_apis(),
            _ => false,
        })
    }

    /// Returns the variables in the expression that agents from the first release do not support.
    pub(crate) fn newer(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.facts().into_iter().map(Fact::name).filter(|name| NEWER.contains(name))
    }

    /// Returns an error for the first comparison between mismatched types, whose result would be
    /// the same for every check.
    pub fn pointless(&self) -> Option<Rule> {
        self.nodes().find_map(|node| match node {
            Node::Binary(operator, sides) if operator.compares() => {
                let [one, other] = &**sides;
                let ((Node::Fact(fact), value) | (value, Node::Fact(fact))) = (one, other) else {
                    return None;
                };
                let (is, with) = (fact.value_sort()?, value.literal_sort()?);
                (is != with).then(|| Rule::Sorts(fact.name(), is, with))
            }
            _ => None,
        })
    }

    /// Returns the patterns of all `matches` and `extract` calls.
    pub(crate) fn patterns(&self) -> Vec<&Pattern> {
        let mut found = Vec::new();
        for node in self.nodes() {
            if let Node::Matches(_, pattern) | Node::Extract(_, pattern) = node {
                found.push(&**pattern);
            }
        }
        found
    }

    /// Returns the facts referenced by the expression, including duplicates.
    fn facts(&self) -> Vec<Fact> {
        let fact = |node: &Node| match node {
            Node::Fact(fact) | Node::HasFact(fact) => Some(*fact),
            _ => None,
        };
        self.nodes().filter_map(fact).collect()
    }

    fn nodes(&self) -> impl Iterator<Item = &Node> {
        let mut open = vec![&self.root];
        std::iter::from_fn(move || {
            let node = open.pop()?;
            open.extend(node.children());
            Some(node)
        })
    }
}

/// Converts the parser's first error into a single-line syntax error.
fn syntax(errors: cel::ParseErrors) -> Rule {
    let Some(first) = errors.errors.first() else { return Rule::Syntax(String::new()) };
    let (line, column) = first.pos;
    Rule::Syntax(format!(" (line {line}, column {column}: {})", complaint(&first.msg)))
}

/// Truncates a parser error message before any quoted source text, which may contain a secret.
fn complaint(sentence: &str) -> &str {
    let end = match sentence.contains("missing '") {
        true => sentence.find("' at ").map(|quote| quote + 1),
        false => sentence.find(['\'', '"', '`']),
    };
    sentence[..end.unwrap_or(sentence.len())].trim_end_matches([' ', ':'])
}

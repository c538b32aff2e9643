//! Statically analyses a Postman script to extract its response assertions and variable
//! assignments. Scripts are never executed.

mod expectation;
mod matcher;
mod parser;
mod syntax;
mod term;
mod tokens;

use super::collection::Script;
use super::variables::{Variable, Variables};
use expectation::Test;
use hyperverge_protocol::monitor::StatusRange;
use hyperverge_protocol::redaction::excerpt;
use serde_json::Value;
use std::collections::BTreeMap;
use syntax::Part::{Call, Index, Name};
use syntax::{Expression, Kind, Statement};
use term::Term;
use tokens::Token;

/// Maximum length of a script excerpt in the import report.
const SHOWN_CHARS: usize = 50;
const SETTERS: [&str; 3] = ["set", "setEnvironmentVariable", "setGlobalVariable"];

/// The response checks and variable captures extracted from a request's scripts.
#[derive(Debug, Default)]
pub(super) struct Effects {
    /// The allowed status codes, or `None` if no test checks the status.
    statuses: Option<Vec<u16>>,
    pub(super) assertions: Vec<String>,
    pub(super) schema: Option<Value>,
    /// Maps each variable captured from the response to the CEL expression that extracts it.
    pub(super) taken: BTreeMap<String, String>,
}

impl Effects {
    pub(super) fn status(&self) -> Option<Vec<StatusRange>> {
        let runs = self.statuses.as_ref()?.chunk_by(|one, next| one + 1 == *next);
        Some(runs.map(|run| StatusRange { first: run[0], last: run[run.len() - 1] }).collect())
    }

    fn add(&mut self, test: Test) -> Option<()> {
        match test {
            Test::Status(mut allowed) => {
                allowed
                    .retain(|status| self.statuses.as_ref().is_none_or(|it| it.contains(status)));
                if allowed.is_empty() {
                    return None;
                }
                self.statuses = Some(allowed);
            }
            Test::Schema(_) if self.schema.is_some() => return None,
            Test::Schema(schema) => self.schema = Some(schema),
            Test::Assertion(source) if self.assertions.contains(&source) => {}
            Test::Assertion(source) => self.assertions.push(source),
        }
        Some(())
    }
}

struct Reader<'a, 'v> {
    script: &'a Script,
    variables: &'a mut Variables<'v>,
    effects: &'a mut Effects,
    lost: &'a mut Vec<(String, String)>,
    /// The script's local variables.
    names: BTreeMap<String, Term>,
}

/// Analyses a script, updating `variables` and `effects`. Unsupported statements are appended to
/// `omissions` as `(script owner, description)` pairs.
pub(super) fn read(
    script: &Script,
    variables: &mut Variables<'_>,
    effects: &mut Effects,
    lost: &mut Vec<(String, String)>,
) {
    let tokens = tokens::of(&script.source);
    Reader { script, variables, effects, lost, names: BTreeMap::new() }
        .block(&syntax::statements(&tokens, 0), false);
}

impl Reader<'_, '_> {
    fn block(&mut self, statements: &[Statement<'_>], is_conditional: bool) {
        for statement in statements {
            if self.statement(&statement.kind, is_conditional).is_none() {
                self.lose(statement);
            }
        }
    }

    /// Converts a statement, returning `None` if it is unsupported.
    ///
    /// Tests inside a conditional are unsupported, but variable captures are kept because later
    /// requests depend on them.
    fn statement(&mut self, kind: &Kind<'_>, is_conditional: bool) -> Option<()> {
        let can_test = self.script.is_test && !is_conditional;
        let tests = match kind {
            Kind::Conditional(block) => {
                self.block(block, true);
                return Some(());
            }
            Kind::Assignment(left, value) => match &left[..] {
                [Name("tests"), Index(_)] => vec![self.condition(value)?],
                [Name(name)] => {
                    let term = self.term(value);
                    self.names.remove(*name);
                    self.names.insert((*name).to_owned(), term?);
                    return Some(());
                }
                _ => return None,
            },
            Kind::Expression(Expression::Chain(parts)) => match &parts[..] {
                [Name("console"), ..] | [Name(_)] => return Some(()),
                [Name("pm"), Name("test"), Call(arguments)] => {
                    let [_, Expression::Function(block)] = &arguments[..] else { return None };
                    self.block(block, is_conditional);
                    return Some(());
                }
                [Name("pm"), Name(_), Name(setter), Call(arguments)]
                | [Name("postman"), Name(setter), Call(arguments)]
                    if SETTERS.contains(setter) =>
                {
                    return self.set(arguments);
                }
                other => self.expectation(other)?,
            },
            Kind::Expression(_) | Kind::Other => return None,
        };
        for test in tests {
            if !can_test {
                return None;
            }
            self.effects.add(test)?;
        }
        Some(())
    }

    fn set(&mut self, arguments: &[Expression<'_>]) -> Option<()> {
        let [Expression::Literal(Value::String(name)), value] = arguments else { return None };
        match self.term(value)? {
            Term::Literal(value) => {
                self.effects.taken.remove(name);
                self.variables.set(name, Variable::Known(value));
            }
            Term::Read(source) if self.script.is_test => {
                drop(self.effects.taken.insert(name.clone(), source))
            }
            Term::Read(_) => return None,
        }
        Some(())
    }

    /// Reports an unsupported statement, and marks any variables that it may set as unknown.
    fn lose(&mut self, Statement { tokens, .. }: &Statement<'_>) {
        for window in tokens.windows(3) {
            if let [Token::Name(setter), Token::Mark("("), Token::Literal(Value::String(name))] =
                [0, 1, 2].map(|at| &window[at].token)
                && SETTERS.contains(setter)
            {
                self.variables.set(name, Variable::Unknown);
            }
        }

        let Some(first) = tokens.first() else { return };
        // Cut the excerpt at the first string literal, which could be a secret. Test names are safe
        // to include.
        let is_named = first.token == Token::Name("tests");
        let start = first
            .rest
            .split(if is_named { &['=', '\n'][..] } else { &['"', '\'', '`', '\n'] })
            .next()
            .unwrap_or_default();
        let script = if self.script.is_test { "test" } else { "pre-request" };
        let what = format!(
            "line {} of its {script} script: `{}`",
            first.line,
            excerpt(start.trim(), SHOWN_CHARS)
        );
        self.lost.push((self.script.owner.clone(), what));
    }
}

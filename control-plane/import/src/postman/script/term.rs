//! Translates values in a Postman script into CEL expressions.

use super::Reader;
use super::syntax::Part::{Call, Index, Name};
use super::syntax::{Expression, Part};
use crate::postman::variables::{Variable, taken_name};
use hyperverge_protocol::limits::MAX_ASSERTION_BYTES;
use serde_json::{Value, json};

pub(super) const STATUS: &str = "response.status";
pub(super) const BODY: &str = "response.body";
pub(super) const JSON: &str = "response.json()";
const TIME: &str = "phases.total";

#[derive(Debug, Clone)]
pub(super) enum Term {
    Literal(Value),
    /// A CEL expression that reads from the response.
    Read(String),
}

impl Term {
    pub(super) fn source(&self) -> String {
        match self {
            Self::Literal(value) => value.to_string(),
            Self::Read(source) => source.clone(),
        }
    }
}

/// Returns an expression that accesses the field or element `key` of `base`.
pub(super) fn field(of: &str, key: &Value) -> String {
    const RESERVED: &str = "as break const continue else false for function if import in let loop \
        namespace null package return true var void while";
    let is_plain = |name: &&str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && !RESERVED.split(' ').any(|word| word == *name)
    };

    key.as_str()
        .filter(is_plain)
        .map_or_else(|| format!("{of}[{key}]"), |name| format!("{of}.{name}"))
}

pub(super) fn header(name: &Term) -> Option<String> {
    let Term::Literal(Value::String(name)) = name else { return None };
    Some(format!("response.headers[{}]", json!(name.to_lowercase())))
}

impl Reader<'_, '_> {
    pub(super) fn term(&mut self, expression: &Expression<'_>) -> Option<Term> {
        match expression {
            Expression::Literal(value) => Some(Term::Literal(value.clone())),
            Expression::Chain(parts) => self.chain(parts),
            Expression::Pattern(..) | Expression::Comparison(..) | Expression::Function(_) => None,
        }
    }

    pub(super) fn chain(&mut self, parts: &[Part<'_>]) -> Option<Term> {
        let (mut term, rest) = self.start(parts)?;
        for part in rest {
            let Term::Read(of) = &term else { return None };
            term = Term::Read(match part {
                Name("length") => format!("size({of})"),
                Name(name) => field(of, &json!(name)),
                Index(Expression::Literal(key)) => field(of, key),
                Index(_) | Call(_) => return None,
            });
            if term.source().len() > MAX_ASSERTION_BYTES {
                return None;
            }
        }
        Some(term)
    }

    /// Translates the start of a chain, and returns the resulting term and the remaining segments.
    fn start<'p, 's>(&mut self, parts: &'p [Part<'s>]) -> Option<(Term, &'p [Part<'s>])> {
        let read = |source: &str| Term::Read(source.to_owned());
        Some(match parts {
            [Name("pm"), Name("response"), rest @ ..] => match rest {
                [Name("json"), Call(_), rest @ ..] => (read(JSON), rest),
                [Name("text"), Call(_), rest @ ..] => (read(BODY), rest),
                [Name("code"), rest @ ..] => (read(STATUS), rest),
                [Name("responseTime"), rest @ ..] => (read(TIME), rest),
                [Name("responseSize"), rest @ ..] => (read("response.size"), rest),
                [Name("headers"), Name("get"), Call(name), rest @ ..] => {
                    (read(&header(&self.term(name.first()?)?)?), rest)
                }
                _ => return None,
            },
            [Name("postman"), Name("getResponseHeader"), Call(name), rest @ ..] => {
                (read(&header(&self.term(name.first()?)?)?), rest)
            }
            [Name("JSON"), Name("parse"), Call(text), rest @ ..] => {
                (self.term(text.first()?)?.source() == BODY).then(|| (read(JSON), rest))?
            }
            [Name("pm"), Name(_), Name("get"), Call(name), rest @ ..]
            | [
                Name("postman"),
                Name("getEnvironmentVariable" | "getGlobalVariable"),
                Call(name),
                rest @ ..,
            ] => {
                let [Expression::Literal(Value::String(name))] = &name[..] else { return None };
                (self.variable(name)?, rest)
            }
            [Name(name), rest @ ..] if self.names.contains_key(*name) => {
                (self.names.get(*name)?.clone(), rest)
            }
            [Name("responseCode"), Name("code"), rest @ ..] => (read(STATUS), rest),
            [Name("responseBody"), rest @ ..] => (read(BODY), rest),
            [Name("responseTime"), rest @ ..] => (read(TIME), rest),
            _ => return None,
        })
    }

    fn variable(&mut self, name: &str) -> Option<Term> {
        if let Some(source) = self.effects.taken.get(name) {
            return Some(Term::Read(source.clone()));
        }

        match self.variables.get(name)? {
            Variable::Known(Value::String(text))
                if text.contains("{{") || text.starts_with("${") =>
            {
                None
            }
            Variable::Known(value) => Some(Term::Literal(value)),
            Variable::Taken(_) => Some(Term::Read(field("values", &json!(taken_name(name))))),
            _ => None,
        }
    }
}

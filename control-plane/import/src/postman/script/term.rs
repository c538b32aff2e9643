//! Translates values in a Postman script into CEL expressions.

use super::ScriptAnalyzer;
use super::syntax::ChainSegment::{Call, Index, Name};
use super::syntax::{ChainSegment, Expression};
use crate::postman::variables::{Variable, flow_variable_name};
use hyperverge_protocol::limits::MAX_ASSERTION_BYTES;
use serde_json::{Value, json};

pub(super) const STATUS_EXPR: &str = "response.status";
pub(super) const BODY_EXPR: &str = "response.body";
pub(super) const JSON_EXPR: &str = "response.json()";
const RESPONSE_TIME_EXPR: &str = "phases.total";

#[derive(Debug, Clone)]
pub(super) enum Term {
    Literal(Value),
    /// A CEL expression that reads from the response.
    Dynamic(String),
}

impl Term {
    pub(super) fn to_cel(&self) -> String {
        match self {
            Self::Literal(value) => value.to_string(),
            Self::Dynamic(source) => source.clone(),
        }
    }
}

/// Returns an expression that accesses the field or element `key` of `base`.
pub(super) fn field_access(base: &str, key: &Value) -> String {
    const RESERVED_WORDS: &str = "as break const continue else false for function if import in let loop \
        namespace null package return true var void while";
    let is_identifier = |name: &&str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && !RESERVED_WORDS.split(' ').any(|word| word == *name)
    };

    key.as_str()
        .filter(is_identifier)
        .map_or_else(|| format!("{base}[{key}]"), |name| format!("{base}.{name}"))
}

pub(super) fn header_access(name: &Term) -> Option<String> {
    let Term::Literal(Value::String(name)) = name else { return None };
    Some(format!("response.headers[{}]", json!(name.to_lowercase())))
}

impl ScriptAnalyzer<'_, '_> {
    pub(super) fn translate_term(&mut self, expression: &Expression<'_>) -> Option<Term> {
        match expression {
            Expression::Literal(value) => Some(Term::Literal(value.clone())),
            Expression::Chain(parts) => self.translate_chain(parts),
            Expression::Regex(..) | Expression::Comparison(..) | Expression::Function(_) => None,
        }
    }

    pub(super) fn translate_chain(&mut self, parts: &[ChainSegment<'_>]) -> Option<Term> {
        let (mut term, rest) = self.translate_chain_head(parts)?;
        for part in rest {
            let Term::Dynamic(base) = &term else { return None };
            term = Term::Dynamic(match part {
                Name("length") => format!("size({base})"),
                Name(name) => field_access(base, &json!(name)),
                Index(Expression::Literal(key)) => field_access(base, key),
                Index(_) | Call(_) => return None,
            });
            if term.to_cel().len() > MAX_ASSERTION_BYTES {
                return None;
            }
        }
        Some(term)
    }

    /// Translates the start of a chain, and returns the resulting term and the remaining segments.
    fn translate_chain_head<'p, 's>(
        &mut self,
        parts: &'p [ChainSegment<'s>],
    ) -> Option<(Term, &'p [ChainSegment<'s>])> {
        let dynamic_term = |source: &str| Term::Dynamic(source.to_owned());
        Some(match parts {
            [Name("pm"), Name("response"), rest @ ..] => match rest {
                [Name("json"), Call(_), rest @ ..] => (dynamic_term(JSON_EXPR), rest),
                [Name("text"), Call(_), rest @ ..] => (dynamic_term(BODY_EXPR), rest),
                [Name("code"), rest @ ..] => (dynamic_term(STATUS_EXPR), rest),
                [Name("responseTime"), rest @ ..] => (dynamic_term(RESPONSE_TIME_EXPR), rest),
                [Name("responseSize"), rest @ ..] => (dynamic_term("response.size"), rest),
                [Name("headers"), Name("get"), Call(name), rest @ ..] => {
                    (dynamic_term(&header_access(&self.translate_term(name.first()?)?)?), rest)
                }
                _ => return None,
            },
            [Name("postman"), Name("getResponseHeader"), Call(name), rest @ ..] => {
                (dynamic_term(&header_access(&self.translate_term(name.first()?)?)?), rest)
            }
            [Name("JSON"), Name("parse"), Call(text), rest @ ..] => {
                (self.translate_term(text.first()?)?.to_cel() == BODY_EXPR)
                    .then(|| (dynamic_term(JSON_EXPR), rest))?
            }
            [Name("pm"), Name(_), Name("get"), Call(name), rest @ ..]
            | [
                Name("postman"),
                Name("getEnvironmentVariable" | "getGlobalVariable"),
                Call(name),
                rest @ ..,
            ] => {
                let [Expression::Literal(Value::String(name))] = &name[..] else { return None };
                (self.resolve_variable(name)?, rest)
            }
            [Name(name), rest @ ..] if self.locals.contains_key(*name) => {
                (self.locals.get(*name)?.clone(), rest)
            }
            [Name("responseCode"), Name("code"), rest @ ..] => (dynamic_term(STATUS_EXPR), rest),
            [Name("responseBody"), rest @ ..] => (dynamic_term(BODY_EXPR), rest),
            [Name("responseTime"), rest @ ..] => (dynamic_term(RESPONSE_TIME_EXPR), rest),
            _ => return None,
        })
    }

    fn resolve_variable(&mut self, name: &str) -> Option<Term> {
        if let Some(source) = self.effects.captures.get(name) {
            return Some(Term::Dynamic(source.clone()));
        }

        match self.variables.get(name)? {
            Variable::Known(Value::String(text))
                if text.contains("{{") || text.starts_with("${") =>
            {
                None
            }
            Variable::Known(value) => Some(Term::Literal(value)),
            Variable::Extracted(_) => {
                Some(Term::Dynamic(field_access("values", &json!(flow_variable_name(name)))))
            }
            _ => None,
        }
    }
}

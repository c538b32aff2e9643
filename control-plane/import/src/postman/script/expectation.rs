//! Translates `pm.expect(…)`, `pm.response.to…` and legacy `tests[…]` assertions.

use super::ScriptAnalyzer;
use super::matcher::{translate_comparison, translate_matcher};
use super::syntax::ChainSegment::{Call, Name};
use super::syntax::{ChainSegment, Expression};
use super::term::{BODY_EXPR, JSON_EXPR, STATUS_EXPR, Term, field_access, header_access};
use crate::values::to_unquoted_string;
use hyperverge_protocol::expression;
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};

/// Chai chain words that are skipped because they only make an assertion read like a sentence.
const CHAIN_WORDS: &str =
    "also and at be been but deep does has have is of own same still that to which with";
/// Maps the names used in `pm.response.to.be.…` and `status("OK")` to inclusive status code ranges.
const NAMED_STATUSES: [(&str, u16, u16); 16] = [
    ("ok", 200, 200),
    ("created", 201, 201),
    ("accepted", 202, 202),
    ("nocontent", 204, 204),
    ("badrequest", 400, 400),
    ("unauthorized", 401, 401),
    ("unauthorised", 401, 401),
    ("forbidden", 403, 403),
    ("notfound", 404, 404),
    ("ratelimited", 429, 429),
    ("info", 100, 199),
    ("success", 200, 299),
    ("redirection", 300, 399),
    ("clienterror", 400, 499),
    ("servererror", 500, 599),
    ("error", 400, 599),
];

#[derive(Debug)]
pub(super) enum ResponseTest {
    /// The allowed status codes, in ascending order.
    Status(Vec<u16>),
    Assertion(String),
    Schema(Value),
}

impl ResponseTest {
    pub(super) fn status(is_negated: bool, is_allowed: impl Fn(u16) -> bool) -> Self {
        Self::Status((100..=599).filter(|status| is_allowed(*status) != is_negated).collect())
    }

    pub(super) fn assertion(is_negated: bool, source: String) -> Self {
        Self::Assertion(if is_negated { format!("!({source})") } else { source })
    }

    /// Returns the test, or `None` if its expression or schema would fail monitor validation.
    fn validate(self) -> Option<Self> {
        let is_valid = |source| {
            expression::Expression::parse(source, Kind::Http)
                .is_ok_and(|parsed| parsed.find_type_mismatch().is_none())
        };
        match &self {
            Self::Assertion(source) if !is_valid(source) => None,
            Self::Schema(schema)
                if hyperverge_protocol::schema::Schema::compile(schema).is_err() =>
            {
                None
            }
            _ => Some(self),
        }
    }
}

impl ScriptAnalyzer<'_, '_> {
    /// Translates the right-hand side of a legacy `tests["…"] = …` assignment.
    pub(super) fn translate_condition(
        &mut self,
        condition: &Expression<'_>,
    ) -> Option<ResponseTest> {
        let test = match condition {
            Expression::Comparison(operator, operands) => {
                let subject = self.translate_term(&operands[0])?.to_cel();
                let expected = self.translate_term(&operands[1])?;
                match expected {
                    // Emulate JavaScript's loose equality, under which `42 == "42"`.
                    Term::Literal(value)
                        if matches!(*operator, "==" | "!=")
                            && to_unquoted_string(&value).parse::<i64>().is_ok() =>
                    {
                        match subject.as_str() {
                            STATUS_EXPR => translate_comparison(
                                STATUS_EXPR,
                                operator,
                                &Term::Literal(to_unquoted_string(&value).parse().ok()?),
                                false,
                            ),
                            _ => translate_comparison(
                                &format!("string({subject})"),
                                operator,
                                &Term::Literal(to_unquoted_string(&value).into()),
                                false,
                            ),
                        }
                    }
                    _ => translate_comparison(
                        &subject,
                        &operator[..operator.len().min(2)],
                        &expected,
                        false,
                    ),
                }
            }
            Expression::Chain(parts) => {
                let [
                    subject @ ..,
                    Name(method @ ("has" | "includes" | "hasOwnProperty")),
                    Call(arguments),
                ] = &parts[..]
                else {
                    return None;
                };
                let matcher_name = if *method == "hasOwnProperty" { "property" } else { "include" };
                translate_matcher(
                    &self.translate_chain(subject)?.to_cel(),
                    matcher_name,
                    &[self.translate_term(arguments.first()?)?],
                    false,
                )?
            }
            _ => return None,
        };
        test.validate()
    }

    pub(super) fn translate_expectation(
        &mut self,
        parts: &[ChainSegment<'_>],
    ) -> Option<Vec<ResponseTest>> {
        let (mut subject, mut remaining_segments) = match parts {
            [Name("pm"), Name("response"), rest @ ..] => (None, rest),
            [Name("pm"), Name("expect"), Call(arguments), rest @ ..] => match arguments.first()? {
                Expression::Chain(parts) if matches!(parts[..], [Name("pm"), Name("response")]) => {
                    (None, rest)
                }
                other => (Some(self.translate_term(other)?.to_cel()), rest),
            },
            _ => return None,
        };

        let mut tests = Vec::new();
        let mut is_negated = false;
        while let Some(part) = remaining_segments.split_off_first() {
            let Name(word) = part else { return None };
            let call = match remaining_segments.first() {
                Some(Call(arguments)) => {
                    remaining_segments.split_off_first().map(|_| &arguments[..])
                }
                _ => None,
            };
            let arguments =
                call.unwrap_or_default().iter().map(|argument| self.translate_argument(argument));
            let arguments = arguments.collect::<Option<Vec<_>>>()?;
            match (*word, &subject) {
                ("not", _) => is_negated = true,
                _ if CHAIN_WORDS.split(' ').any(|chain_word| chain_word == *word) => {}
                ("length" | "lengthOf", Some(target)) if call.is_none() => {
                    subject = Some(format!("size({target})"))
                }
                (_, None) => tests.push(translate_response_matcher(word, &arguments, is_negated)?),
                (_, Some(target)) => {
                    tests.push(translate_matcher(target, word, &arguments, is_negated)?);
                    if let ("property", [Term::Literal(key), ..]) = (*word, &arguments[..]) {
                        subject = Some(field_access(target, key));
                    }
                }
            }
        }

        tests
            .into_iter()
            .map(ResponseTest::validate)
            .collect::<Option<Vec<_>>>()
            .filter(|tests| !tests.is_empty())
    }

    fn translate_argument(&mut self, argument: &Expression<'_>) -> Option<Term> {
        let Expression::Regex(source, flags) = argument else {
            return self.translate_term(argument);
        };
        let flags: String = flags.chars().filter(|flag| "ims".contains(*flag)).collect();
        let flags = if flags.is_empty() { flags } else { format!("(?{flags})") };
        // In JavaScript, `\w` and `\d` only match ASCII, so replace them with explicit ASCII
        // classes.
        let to_ascii_classes = |part: &str| {
            part.replace(r"\/", "/").replace(r"\w", "[[:word:]]").replace(r"\d", "[0-9]")
        };
        Some(Term::Literal(json!(
            flags + &source.split(r"\\").map(to_ascii_classes).collect::<Vec<_>>().join(r"\\")
        )))
    }
}

fn translate_response_matcher(
    matcher_name: &str,
    arguments: &[Term],
    is_negated: bool,
) -> Option<ResponseTest> {
    let named_status = |name: &str| {
        let (_, first, last) = NAMED_STATUSES
            .into_iter()
            .find(|(candidate, ..)| candidate.eq_ignore_ascii_case(name))?;
        Some(ResponseTest::status(is_negated, |status| (first..=last).contains(&status)))
    };
    let json_path = |path: &str| {
        let keys = path.split(['.', '[', ']']).filter(|key| !key.is_empty());
        keys.fold(JSON_EXPR.to_owned(), |parent, key| {
            field_access(&parent, &key.parse::<u32>().map_or_else(|_| json!(key), Value::from))
        })
    };

    Some(match (matcher_name, arguments) {
        ("status", [Term::Literal(Value::String(reason))]) => {
            named_status(&reason.replace(' ', ""))?
        }
        ("status" | "statusCode", [code]) => {
            translate_comparison(STATUS_EXPR, "==", code, is_negated)
        }
        ("header", [Term::Literal(Value::String(name))]) => ResponseTest::assertion(
            is_negated,
            format!("{} in response.headers", json!(name.to_lowercase())),
        ),
        ("header", [name, value]) if !is_negated => {
            translate_comparison(&header_access(name)?, "==", value, false)
        }
        ("body" | "withBody", []) => {
            ResponseTest::assertion(is_negated, "response.size > 0".to_owned())
        }
        ("body", [text @ Term::Literal(Value::String(_))]) => {
            translate_comparison(BODY_EXPR, "==", text, is_negated)
        }
        ("json" | "jsonBody", []) if !is_negated => {
            ResponseTest::Assertion(format!("{JSON_EXPR} != null"))
        }
        ("jsonBody", [Term::Literal(Value::String(path))]) => {
            translate_matcher(&json_path(path), "undefined", &[], !is_negated)?
        }
        ("jsonBody", [Term::Literal(Value::String(path)), value]) if !is_negated => {
            translate_comparison(&json_path(path), "==", value, false)
        }
        ("body" | "jsonBody", [object @ Term::Literal(Value::Object(_))]) => {
            translate_comparison(JSON_EXPR, "==", object, is_negated)
        }
        ("jsonSchema", [Term::Literal(schema)]) if !is_negated => {
            ResponseTest::Schema(schema.clone())
        }
        (_, []) => named_status(matcher_name)?,
        _ => return None,
    })
}

//! Translates `pm.expect(…)`, `pm.response.to…` and legacy `tests[…]` assertions.

use super::Reader;
use super::matcher::{compared, matched};
use super::syntax::Part::{Call, Name};
use super::syntax::{Expression, Part};
use super::term::{BODY, JSON, STATUS, Term, field, header};
use crate::values::plain;
use hyperverge_protocol::expression;
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};

/// Chai chain words that are skipped because they only make an assertion read like a sentence.
const FILLERS: &str =
    "also and at be been but deep does has have is of own same still that to which with";
/// Maps the names used in `pm.response.to.be.…` and `status("OK")` to inclusive status code ranges.
const STATUSES: [(&str, u16, u16); 16] = [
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
pub(super) enum Test {
    /// The allowed status codes, in ascending order.
    Status(Vec<u16>),
    Assertion(String),
    Schema(Value),
}

impl Test {
    pub(super) fn status(is_denied: bool, is_allowed: impl Fn(u16) -> bool) -> Self {
        Self::Status((100..=599).filter(|status| is_allowed(*status) != is_denied).collect())
    }

    pub(super) fn assertion(is_denied: bool, source: String) -> Self {
        Self::Assertion(if is_denied { format!("!({source})") } else { source })
    }

    /// Returns the test, or `None` if its expression or schema would fail monitor validation.
    fn checked(self) -> Option<Self> {
        let is_valid = |source| {
            expression::Expression::parse(source, Kind::Http)
                .is_ok_and(|it| it.find_type_mismatch().is_none())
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

impl Reader<'_, '_> {
    /// Translates the right-hand side of a legacy `tests["…"] = …` assignment.
    pub(super) fn condition(&mut self, condition: &Expression<'_>) -> Option<Test> {
        let test = match condition {
            Expression::Comparison(mark, sides) => {
                let (subject, other) = (self.term(&sides[0])?.source(), self.term(&sides[1])?);
                match other {
                    // Emulate JavaScript's loose equality, under which `42 == "42"`.
                    Term::Literal(value)
                        if matches!(*mark, "==" | "!=") && plain(&value).parse::<i64>().is_ok() =>
                    {
                        match subject.as_str() {
                            STATUS => compared(
                                STATUS,
                                mark,
                                &Term::Literal(plain(&value).parse().ok()?),
                                false,
                            ),
                            _ => compared(
                                &format!("string({subject})"),
                                mark,
                                &Term::Literal(plain(&value).into()),
                                false,
                            ),
                        }
                    }
                    _ => compared(&subject, &mark[..mark.len().min(2)], &other, false),
                }
            }
            Expression::Chain(parts) => {
                let [
                    subject @ ..,
                    Name(word @ ("has" | "includes" | "hasOwnProperty")),
                    Call(arguments),
                ] = &parts[..]
                else {
                    return None;
                };
                let word = if *word == "hasOwnProperty" { "property" } else { "include" };
                matched(
                    &self.chain(subject)?.source(),
                    word,
                    &[self.term(arguments.first()?)?],
                    false,
                )?
            }
            _ => return None,
        };
        test.checked()
    }

    pub(super) fn expectation(&mut self, parts: &[Part<'_>]) -> Option<Vec<Test>> {
        let (mut subject, mut words) = match parts {
            [Name("pm"), Name("response"), rest @ ..] => (None, rest),
            [Name("pm"), Name("expect"), Call(arguments), rest @ ..] => match arguments.first()? {
                Expression::Chain(parts) if matches!(parts[..], [Name("pm"), Name("response")]) => {
                    (None, rest)
                }
                other => (Some(self.term(other)?.source()), rest),
            },
            _ => return None,
        };

        let (mut tests, mut is_denied) = (Vec::new(), false);
        while let Some(part) = words.split_off_first() {
            let Name(word) = part else { return None };
            let call = match words.first() {
                Some(Call(arguments)) => words.split_off_first().map(|_| &arguments[..]),
                _ => None,
            };
            let arguments = call.unwrap_or_default().iter().map(|it| self.argument(it));
            let arguments = arguments.collect::<Option<Vec<_>>>()?;
            match (*word, &subject) {
                ("not", _) => is_denied = true,
                _ if FILLERS.split(' ').any(|filler| filler == *word) => {}
                ("length" | "lengthOf", Some(of)) if call.is_none() => {
                    subject = Some(format!("size({of})"))
                }
                (_, None) => tests.push(of_response(word, &arguments, is_denied)?),
                (_, Some(of)) => {
                    tests.push(matched(of, word, &arguments, is_denied)?);
                    if let ("property", [Term::Literal(key), ..]) = (*word, &arguments[..]) {
                        subject = Some(field(of, key));
                    }
                }
            }
        }

        tests
            .into_iter()
            .map(Test::checked)
            .collect::<Option<Vec<_>>>()
            .filter(|tests| !tests.is_empty())
    }

    fn argument(&mut self, argument: &Expression<'_>) -> Option<Term> {
        let Expression::Pattern(source, flags) = argument else { return self.term(argument) };
        let flags: String = flags.chars().filter(|flag| "ims".contains(*flag)).collect();
        let flags = if flags.is_empty() { flags } else { format!("(?{flags})") };
        // In JavaScript, `\w` and `\d` only match ASCII, so replace them with explicit ASCII
        // classes.
        let ascii = |part: &str| {
            part.replace(r"\/", "/").replace(r"\w", "[[:word:]]").replace(r"\d", "[0-9]")
        };
        Some(Term::Literal(json!(
            flags + &source.split(r"\\").map(ascii).collect::<Vec<_>>().join(r"\\")
        )))
    }
}

fn of_response(word: &str, arguments: &[Term], is_denied: bool) -> Option<Test> {
    let named = |word: &str| {
        let (_, first, last) =
            STATUSES.into_iter().find(|(known, ..)| known.eq_ignore_ascii_case(word))?;
        Some(Test::status(is_denied, |status| (first..=last).contains(&status)))
    };
    let at = |path: &str| {
        let keys = path.split(['.', '[', ']']).filter(|key| !key.is_empty());
        keys.fold(JSON.to_owned(), |of, key| {
            field(&of, &key.parse::<u32>().map_or_else(|_| json!(key), Value::from))
        })
    };

    Some(match (word, arguments) {
        ("status", [Term::Literal(Value::String(reason))]) => named(&reason.replace(' ', ""))?,
        ("status" | "statusCode", [code]) => compared(STATUS, "==", code, is_denied),
        ("header", [Term::Literal(Value::String(name))]) => Test::assertion(
            is_denied,
            format!("{} in response.headers", json!(name.to_lowercase())),
        ),
        ("header", [name, value]) if !is_denied => compared(&header(name)?, "==", value, false),
        ("body" | "withBody", []) => Test::assertion(is_denied, "response.size > 0".to_owned()),
        ("body", [text @ Term::Literal(Value::String(_))]) => compared(BODY, "==", text, is_denied),
        ("json" | "jsonBody", []) if !is_denied => Test::Assertion(format!("{JSON} != null")),
        ("jsonBody", [Term::Literal(Value::String(path))]) => {
            matched(&at(path), "undefined", &[], !is_denied)?
        }
        ("jsonBody", [Term::Literal(Value::String(path)), value]) if !is_denied => {
            compared(&at(path), "==", value, false)
        }
        ("body" | "jsonBody", [whole @ Term::Literal(Value::Object(_))]) => {
            compared(JSON, "==", whole, is_denied)
        }
        ("jsonSchema", [Term::Literal(schema)]) if !is_denied => Test::Schema(schema.clone()),
        (_, []) => named(word)?,
        _ => return None,
    })
}

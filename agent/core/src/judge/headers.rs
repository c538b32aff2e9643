//! HTTP header rules: the regular expressions in `expect.headers` and `warn.headers`.

use super::{Answer, Judgement};
use crate::limits::HEADER_STEPS;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::pattern::Pattern;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::redaction::excerpt;
use std::collections::BTreeMap;

/// Maximum number of characters of a content type to quote in a message.
const TYPE_CHARS: usize = 60;

/// Pairs of lowercase header name and pattern, sorted by name.
type Patterns = Vec<(String, Pattern)>;

#[derive(Debug)]
pub(super) struct Headers {
    expect: Patterns,
    warn: Patterns,
}

impl Headers {
    pub(super) fn new(spec: &MonitorSpec) -> Result<Self, FieldProblem> {
        let compile = |field: &str, sources: &BTreeMap<String, String>| {
            let one = |(name, source): (&String, &String)| {
                let pattern = Pattern::parse(source).map_err(|rule| {
                    FieldProblem::new(format!("{field}.{name}"), rule.to_string())
                })?;
                Ok((name.to_ascii_lowercase(), pattern))
            };
            sources.iter().map(one).collect::<Result<Patterns, FieldProblem>>()
        };
        Ok(Self {
            expect: compile("expect.headers", &spec.expect.headers)?,
            warn: compile("warn.headers", &spec.warn.headers)?,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.expect.is_empty() && self.warn.is_empty()
    }

    pub(super) fn must(&self, answer: &Answer<'_>) -> Result<(), Judgement> {
        judge(&self.expect, answer).map_err(|why| Judgement::fail(Reason::Header, why))
    }

    pub(super) fn should(&self, answer: &Answer<'_>) -> Result<(), Judgement> {
        judge(&self.warn, answer).map_err(|why| Judgement::degraded(Reason::Header, why))
    }
}

/// Checks each header against its pattern. A repeated header passes if any of its values matches.
fn judge(patterns: &Patterns, answer: &Answer<'_>) -> Result<(), String> {
    let mut left = HEADER_STEPS;
    for (name, pattern) in patterns {
        let mut there = None;
        let mut costly = false;
        let mut values = answer.headers.iter().filter(|(other, _)| other == name);
        let matches = values.any(|(_, value)| {
            there = Some(value);
            let steps = pattern.steps(value.len());
            let searched = if steps <= left {
                left -= steps;
                pattern.is_match(value.as_bytes()).ok()
            } else {
                None
            };
            costly |= searched.is_none();
            searched.unwrap_or(false)
        });
        if matches {
            continue;
        }

        let message = match (there, costly) {
            (None, _) => format!("the answer has no header {name}"),
            // Only quote `content-type`, because other headers may contain secrets.
            (Some(value), false) if name == "content-type" => {
                format!(
                    "the header {name} does not match its expected pattern: it is {}",
                    excerpt(value, TYPE_CHARS)
                )
            }
            (_, false) => format!("the header {name} does not match its expected pattern"),
            (_, true) => {
                format!("the header {name} takes too many steps to match with its pattern")
            }
        };
        return Err(message);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(pattern: &str, values: Vec<String>) -> Result<(), Judgement> {
        let headers: Vec<_> = values.into_iter().map(|value| ("x".to_owned(), value)).collect();
        let expect = vec![("x".to_owned(), Pattern::parse(pattern).expect("good"))];
        let expected = Headers { expect, warn: Vec::new() };
        expected.must(&Answer { headers: &headers, ..Answer::default() })
    }

    #[test]
    fn all_values_together_have_one_budget() {
        // Each value on its own is within the budget.
        let pattern = "(?:.{1,50}x){1,5}y";
        let values = |count: usize| vec!["x".repeat(1_000); count];
        let few = judged(pattern, values(2)).expect_err("no match");
        assert_eq!(few.message, "the header x does not match its expected pattern");
        let many = judged(pattern, values(1_000)).expect_err("no match");
        assert_eq!(many.message, "the header x takes too many steps to match with its pattern");
        let mut plain = vec!["some text".to_owned(); 900];
        plain.push("ok".to_owned());
        assert_eq!(judged("^ok$", plain), Ok(()));
    }
}

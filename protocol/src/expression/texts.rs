//! String functions. Positions are zero-based character indices.

use super::error::Error;
use super::fact::Facts;
use super::operators::{BYTES_A_STEP, whole};
use super::value::Value;

/// Implements `text.split(separator)`.
pub(super) fn split<'a>(text: &str, mark: &str, facts: &Facts<'_>) -> Result<Value<'a>, Error> {
    if mark.is_empty() {
        return Err(Error::Operand { name: "split", sort: "an empty separator" });
    }
    let parts = text.split(mark).map(|part| facts.charge(4).map(|()| Value::text(part)));
    Ok(Value::list(parts.collect::<Result<_, _>>()?))
}

/// Implements `text.substring(from)` and `text.substring(from, to)`.
pub(super) fn substring<'a>(text: &str, bounds: &[Value<'_>]) -> Result<Value<'a>, Error> {
    let offset = |bound: &Value<'_>| {
        let place = usize::try_from(whole(bound)?).ok()?;
        text.char_indices().map(|(at, _)| at).chain([text.len()]).nth(place)
    };
    let (from, to) =
        (bounds.first().and_then(offset), bounds.get(1).map_or(Some(text.len()), offset));
    let part = from.zip(to).and_then(|(from, to)| text.get(from..to));
    let sort = "positions outside the text";
    part.map(Value::text).ok_or(Error::Operand { name: "substring", sort })
}

/// Implements `text.indexOf(needle)`, which returns -1 if there is no match.
pub(super) fn index_of<'a>(text: &str, part: &str) -> Value<'a> {
    let before = text.find(part).map(|at| text[..at].chars().count());
    Value::Int(before.and_then(|count| i64::try_from(count).ok()).unwrap_or(-1))
}

/// Implements `text.replace(old, new)`.
pub(super) fn replace<'a>(
    [text, old, new]: [&str; 3],
    facts: &Facts<'_>,
) -> Result<Value<'a>, Error> {
    let count = text.matches(old).count();
    facts.charge(count.saturating_add(count.saturating_mul(new.len()) / BYTES_A_STEP))?;
    Ok(Value::text(text.replace(old, new)))
}

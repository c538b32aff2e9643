//! Built-in functions available to expressions.

use super::error::Error;
use super::fact::Facts;
use super::node::Function;
use super::operators::{BYTES_A_STEP, whole};
use super::value::{Text, Value};
use super::{texts, times};
use crate::date::rfc3339;

/// Calls `function`. The argument count has already been checked at compile time.
pub(super) fn call<'a>(
    function: Function,
    args: &[Value<'a>],
    facts: &Facts<'_>,
) -> Result<Value<'a>, Error> {
    let refused =
        |value: &Value<'_>| Error::Operand { name: function.as_str(), sort: value.sort() };
    for arg in args {
        if let Value::Text(text) = arg {
            facts.charge(text.as_str().len() / BYTES_A_STEP)?;
        }
    }

    match (function, args) {
        (Function::Timestamp, [value]) => return times::timestamp(value),
        (Function::Duration, [Value::Text(text)]) => return times::duration(text.as_str()),
        (Function::Substring, [Value::Text(text), bounds @ ..]) => {
            return texts::substring(text.as_str(), bounds);
        }
        (Function::Split, [Value::Text(text), Value::Text(mark)]) => {
            return texts::split(text.as_str(), mark.as_str(), facts);
        }
        (Function::Replace, [Value::Text(text), Value::Text(old), Value::Text(new)]) => {
            return texts::replace([text, old, new].map(Text::as_str), facts);
        }
        _ => {}
    }
    match args {
        [Value::Text(text), Value::Text(part)] => {
            of_two(function, text.as_str(), part.as_str()).ok_or_else(|| refused(&Value::Null))
        }
        [of, part] => Err(refused(if matches!(of, Value::Text(_)) { part } else { of })),
        [Value::Text(text)] => of_text(function, text),
        [value] => of_value(function, value, facts).unwrap_or_else(|| Err(refused(value))),
        _ => Err(refused(
            args.iter().find(|it| !matches!(it, Value::Text(_))).unwrap_or(&Value::Null),
        )),
    }
}

fn of_two<'a>(function: Function, text: &str, part: &str) -> Option<Value<'a>> {
    Some(Value::Bool(match function {
        Function::Contains => text.contains(part),
        Function::StartsWith => text.starts_with(part),
        Function::EndsWith => text.ends_with(part),
        Function::IndexOf => return Some(texts::index_of(text, part)),
        _ => return None,
    }))
}

fn of_text<'a>(function: Function, text: &Text<'a>) -> Result<Value<'a>, Error> {
    let unread = || Error::Operand { name: function.as_str(), sort: "a text that is no number" };
    let str = text.as_str();
    Ok(match function {
        Function::LowerAscii => Value::text(str.to_ascii_lowercase()),
        Function::UpperAscii => Value::text(str.to_ascii_uppercase()),
        Function::Trim => Value::text(str.trim()),
        Function::Size => Value::Int(i64::try_from(str.chars().count()).unwrap_or(i64::MAX)),
        Function::Int => Value::Int(str.parse().map_err(|_| unread())?),
        Function::Uint => Value::Uint(str.parse().map_err(|_| unread())?),
        Function::Double => Value::Double(str.parse().map_err(|_| unread())?),
        Function::Text => Value::Text(text.clone()),
        _ => {
            return Err(Error::Operand { name: function.as_str(), sort: "one text" });
        }
    })
}

/// Calls a unary function on a non-string value. Returns `None` if the function does not support
/// the value's type.
fn of_value<'a>(
    function: Function,
    value: &Value<'a>,
    facts: &Facts<'_>,
) -> Option<Result<Value<'a>, Error>> {
    let overflow = || Error::Overflow(function.as_str());
    let number = match (whole(value), value) {
        // Round towards zero. Out-of-range numbers are rejected by the conversions below.
        (None, Value::Double(double)) if double.is_finite() => Some(*double as i128),
        (number, _) => number,
    };
    let size = |len: usize| Value::Int(i64::try_from(len).unwrap_or(i64::MAX));

    Some(match (function, value) {
        (Function::Size, Value::List(list)) => Ok(size(list.len())),
        (Function::Size, Value::Map(map)) => facts.charge(1).map(|()| size(map.len())),
        (Function::Text, Value::Bool(value)) => Ok(Value::text(value.to_string())),
        (Function::Text, Value::Double(value)) => Ok(Value::text(value.to_string())),
        (Function::Text, Value::Time(ms)) => Ok(Value::text(rfc3339(*ms))),
        (Function::Text, Value::Duration(ms)) => Ok(Value::text(times::duration_text(*ms))),
        (Function::Int, Value::Time(ms) | Value::Duration(ms)) => {
            Ok(Value::Int(ms.div_euclid(1_000)))
        }
        (Function::Text, _) => Ok(Value::text(number?.to_string())),
        (Function::Int, Value::Double(value)) if !value.is_finite() => Err(overflow()),
        (Function::Uint, Value::Double(value)) if !value.is_finite() => Err(overflow()),
        (Function::Int, _) => i64::try_from(number?).map(Value::Int).map_err(|_| overflow()),
        (Function::Uint, _) => u64::try_from(number?).map(Value::Uint).map_err(|_| overflow()),
        (Function::Double, Value::Double(value)) => Ok(Value::Double(*value)),
        (Function::Double, _) => Ok(Value::Double(number? as f64)),
        _ => return None,
    })
}

//! Unary and binary operators. Numeric types can be mixed, and integer arithmetic is exact.

use super::error::Error;
use super::fact::Facts;
use super::node::Operator;
use super::times;
use super::value::{List, Map, Value};
use std::cmp::Ordering;

/// Number of bytes of string data whose processing counts as one evaluation step.
pub(super) const BYTES_PER_STEP: usize = 32;

/// The cost of copying data, relative to comparing it.
const COPY_COST_FACTOR: usize = 4;

pub(super) fn type_mismatch(operator: &'static str, left: &Value<'_>, right: &Value<'_>) -> Error {
    Error::InvalidOperands { operator, left: left.type_name(), right: right.type_name() }
}

pub(super) fn apply_binary<'a>(
    operator: Operator,
    left: Value<'a>,
    right: Value<'a>,
    facts: &Facts<'_>,
) -> Result<Value<'a>, Error> {
    Ok(match operator {
        Operator::Equal => Value::Bool(values_equal(&left, &right, facts)?),
        Operator::NotEqual => Value::Bool(!values_equal(&left, &right, facts)?),
        Operator::In => Value::Bool(is_member(&left, &right, facts)?),
        Operator::Add => add(left, right, facts)?,
        Operator::Subtract | Operator::Multiply | Operator::Divide | Operator::Modulo => {
            apply_arithmetic(operator, &left, &right)?
        }
        _ => Value::Bool(compare(operator, &left, &right, facts)?),
    })
}

pub(super) fn negate(value: Value<'_>) -> Result<Value<'_>, Error> {
    match (&value, as_integer(&value)) {
        (Value::Double(value), _) => Ok(Value::Double(-value)),
        (_, Some(number)) => narrow_integer(-number, "-"),
        _ => Err(Error::InvalidOperand { name: "-", type_name: value.type_name() }),
    }
}

/// Returns the value as an integer. Floats return `None`, even whole ones such as `3.0`.
pub(super) fn as_integer(value: &Value<'_>) -> Option<i128> {
    match value {
        Value::Int(value) => Some(i128::from(*value)),
        Value::Uint(value) => Some(i128::from(*value)),
        _ => None,
    }
}

fn narrow_integer<'a>(number: i128, operator: &'static str) -> Result<Value<'a>, Error> {
    match (i64::try_from(number), u64::try_from(number)) {
        (Ok(number), _) => Ok(Value::Int(number)),
        (_, Ok(number)) => Ok(Value::Uint(number)),
        _ => Err(Error::Overflow(operator)),
    }
}

pub(super) fn as_double(value: &Value<'_>) -> Option<f64> {
    match value {
        Value::Int(value) => Some(*value as f64),
        Value::Uint(value) => Some(*value as f64),
        Value::Double(value) => Some(*value),
        _ => None,
    }
}

fn apply_arithmetic<'a>(
    operator: Operator,
    left: &Value<'_>,
    right: &Value<'_>,
) -> Result<Value<'a>, Error> {
    let symbol = operator.as_str();
    if let (Some(a), Some(b)) = (as_integer(left), as_integer(right)) {
        // Each operand fits in 65 bits, so only multiplication can overflow an `i128`.
        let result = match operator {
            Operator::Add => Some(a + b),
            Operator::Subtract => Some(a - b),
            Operator::Multiply => a.checked_mul(b),
            _ if b == 0 => return Err(Error::DivisionByZero),
            Operator::Divide => Some(a / b),
            _ => Some(a % b),
        };
        return narrow_integer(result.ok_or(Error::Overflow(symbol))?, symbol);
    }

    match (as_double(left), as_double(right), operator) {
        (Some(a), Some(b), Operator::Add) => Ok(Value::Double(a + b)),
        (Some(a), Some(b), Operator::Subtract) => Ok(Value::Double(a - b)),
        (Some(a), Some(b), Operator::Multiply) => Ok(Value::Double(a * b)),
        (Some(a), Some(b), Operator::Divide) => Ok(Value::Double(a / b)),
        _ => times::apply_arithmetic(operator, left, right),
    }
}

fn add<'a>(left: Value<'a>, right: Value<'a>, facts: &Facts<'_>) -> Result<Value<'a>, Error> {
    match (&left, &right) {
        (Value::Text(a), Value::Text(b)) => {
            let a = a.as_str();
            let b = b.as_str();
            facts.consume_steps(COPY_COST_FACTOR * (a.len() + b.len()) / BYTES_PER_STEP)?;
            Ok(Value::text([a, b].concat()))
        }
        (Value::List(a), Value::List(b)) => {
            facts.consume_steps(COPY_COST_FACTOR * (a.len() + b.len()))?;
            Ok(Value::list(elements(a).chain(elements(b)).collect()))
        }
        _ => apply_arithmetic(Operator::Add, &left, &right),
    }
}

fn elements<'a>(list: &List<'a>) -> impl Iterator<Item = Value<'a>> {
    (0..list.len()).filter_map(|index| list.get(index))
}

/// Tests two values for equality. Values of different types compare as unequal rather than causing
/// an error.
pub(super) fn values_equal(
    left: &Value<'_>,
    right: &Value<'_>,
    facts: &Facts<'_>,
) -> Result<bool, Error> {
    facts.consume_steps(1)?;
    Ok(match (left, right) {
        (Value::Null, Value::Null) => true,
        (Value::Bool(a), Value::Bool(b)) => a == b,
        (Value::Time(a), Value::Time(b)) | (Value::Duration(a), Value::Duration(b)) => a == b,
        (Value::Text(a), Value::Text(b)) => {
            let a = a.as_str();
            let b = b.as_str();
            facts.consume_steps(a.len().min(b.len()) / BYTES_PER_STEP)?;
            a == b
        }
        (Value::List(a), Value::List(b)) => {
            if a.len() != b.len() {
                return Ok(false);
            }
            for (a, b) in elements(a).zip(elements(b)) {
                if !values_equal(&a, &b, facts)? {
                    return Ok(false);
                }
            }
            true
        }
        (Value::Map(a), Value::Map(b)) => equal_maps(a, b, facts)?,
        _ => compare_numbers(left, right) == Some(Ordering::Equal),
    })
}

fn equal_maps(a: &Map<'_>, b: &Map<'_>, facts: &Facts<'_>) -> Result<bool, Error> {
    facts.consume_steps(1 + a.len())?;
    if a.len() != b.len() {
        return Ok(false);
    }

    for key in a.keys() {
        let (Some(a), Some(b)) = (lookup(a, &key, facts)?, lookup(b, &key, facts)?) else {
            return Ok(false);
        };
        if !values_equal(&a, &b, facts)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn lookup<'a>(
    map: &Map<'a>,
    key: &Value<'_>,
    facts: &Facts<'_>,
) -> Result<Option<Value<'a>>, Error> {
    if let Value::Text(name) = key {
        facts.consume_steps(map.lookup_cost(name.as_str().len()))?;
        return Ok(map.get(name.as_str()));
    }

    facts.consume_steps(map.lookup_cost(0))?;
    let Map::Owned(entries) = map else { return Ok(None) };
    for (entry_key, value) in entries.iter() {
        if values_equal(entry_key, key, facts)? {
            return Ok(Some(value.clone()));
        }
    }
    Ok(None)
}

fn is_member(element: &Value<'_>, container: &Value<'_>, facts: &Facts<'_>) -> Result<bool, Error> {
    match container {
        Value::List(list) => {
            for other in elements(list) {
                if values_equal(element, &other, facts)? {
                    return Ok(true);
                }
            }
            Ok(false)
        }
        Value::Map(map) => Ok(lookup(map, element, facts)?.is_some()),
        _ => Err(type_mismatch("in", element, container)),
    }
}

fn compare(
    operator: Operator,
    left: &Value<'_>,
    right: &Value<'_>,
    facts: &Facts<'_>,
) -> Result<bool, Error> {
    let ordering = match (left, right) {
        (Value::Text(a), Value::Text(b)) => {
            let a = a.as_str();
            let b = b.as_str();
            facts.consume_steps(a.len().min(b.len()) / BYTES_PER_STEP)?;
            Some(a.cmp(b))
        }
        (Value::Bool(a), Value::Bool(b)) => Some(a.cmp(b)),
        (Value::Time(a), Value::Time(b)) | (Value::Duration(a), Value::Duration(b)) => {
            Some(a.cmp(b))
        }
        _ if as_double(left).is_some() && as_double(right).is_some() => {
            compare_numbers(left, right)
        }
        _ => return Err(type_mismatch(operator.as_str(), left, right)),
    };

    // A comparison with NaN is always false.
    Ok(ordering.is_some_and(|ordering| match operator {
        Operator::Less => ordering.is_lt(),
        Operator::LessOrEqual => ordering.is_le(),
        Operator::Greater => ordering.is_gt(),
        _ => ordering.is_ge(),
    }))
}

fn compare_numbers(left: &Value<'_>, right: &Value<'_>) -> Option<Ordering> {
    match (as_integer(left), as_integer(right), left, right) {
        (Some(a), Some(b), ..) => Some(a.cmp(&b)),
        (Some(a), None, _, Value::Double(b)) => compare_int_with_double(a, *b),
        (None, Some(b), Value::Double(a), _) => {
            compare_int_with_double(b, *a).map(Ordering::reverse)
        }
        (None, None, Value::Double(a), Value::Double(b)) => a.partial_cmp(b),
        _ => None,
    }
}

/// Compares an integer with a float exactly. Converting either to the other's type could lose
/// precision.
fn compare_int_with_double(a: i128, b: f64) -> Option<Ordering> {
    if b.is_nan() {
        return None;
    }

    // The cast to `i128` only saturates far outside the 64-bit range of `a`, so the ordering is
    // preserved.
    let floor = b.floor();
    let ordering = a.cmp(&(floor as i128));
    Some(if ordering.is_eq() && b > floor { Ordering::Less } else { ordering })
}

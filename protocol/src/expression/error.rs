//! User-facing expression evaluation errors.

/// An evaluation error. The message is displayed after the prefix `… has no value: `.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Error {
    #[error("{0} is not there")]
    Missing(String),
    #[error("{path} has no element {index}, it holds {len}")]
    IndexOutOfRange { path: String, index: String, len: usize },
    #[error("`{operator}` does not apply to {left} and {right}")]
    InvalidOperands { operator: &'static str, left: &'static str, right: &'static str },
    #[error("`{name}` does not apply to {type_name}")]
    InvalidOperand { name: &'static str, type_name: &'static str },
    #[error("{path} is {type_name}, not true or false")]
    NotBool { path: String, type_name: &'static str },
    #[error("{path} is {type_name}, which has no fields")]
    NoFields { path: String, type_name: &'static str },
    #[error("{path} is {type_name}, which cannot be gone through")]
    NotIterable { path: String, type_name: &'static str },
    #[error("`{0}` goes beyond the largest number")]
    Overflow(&'static str),
    #[error("it divides by zero")]
    DivisionByZero,
    #[error("an object has a key that is {0}")]
    InvalidKeyType(&'static str),
    #[error("an object has a key twice")]
    RepeatedKey,
    #[error("the body is not JSON ({0})")]
    NotJson(String),
    #[error("the body is longer than what was read of it; raise `http.body_limit`")]
    BodyTruncated,
    #[error(
        "the body holds more than {0} JSON values; `http.body_limit` above 1 MiB allows a million"
    )]
    JsonTooLarge(usize),
    #[error("a regular expression takes too many steps on this text")]
    PatternTooExpensive,
    #[error("the pattern of `extract` finds nothing")]
    NoMatch,
    #[error("this answer is too large for it: given up after {0} steps")]
    BudgetExceeded(u64),
}

impl Error {
    /// Returns `true` if the other operand of `&&` or `||` may still determine the result despite
    /// this error. Only an exhausted step budget is fatal.
    pub(super) fn is_recoverable(&self) -> bool {
        !matches!(self, Self::BudgetExceeded(_))
    }
}

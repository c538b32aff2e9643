//! Limits the memory used by a parsed upload, because aliases and references can expand a file to
//! many times its size.

use serde_json::Value;
use std::cell::Cell;
use std::rc::Rc;

/// Maximum memory used by all values parsed from an upload, in bytes.
const MEMORY: usize = 48 * 1024 * 1024;
/// Memory used by one value, in bytes, excluding its string contents.
const VALUE_BYTES: usize = 128;

pub const TOO_LARGE: &str = "this is too much for an upload; use `hyperverge import`";

/// The number of bytes that an upload may still use. Clones share the same counter.
#[derive(Clone)]
pub(crate) struct Budget(Rc<Cell<usize>>);

impl Default for Budget {
    fn default() -> Self {
        Self(Rc::new(Cell::new(MEMORY)))
    }
}

impl Budget {
    /// Deducts the size of `value` from the budget. Returns `false` if the budget is exhausted.
    pub(crate) fn take(&self, value: &Value) -> bool {
        self.take_bytes(size(value))
    }

    pub(super) fn take_bytes(&self, bytes: usize) -> bool {
        self.0.set(self.0.get().saturating_sub(bytes));
        !self.is_spent()
    }

    pub(super) fn is_spent(&self) -> bool {
        self.0.get() == 0
    }

    /// Parses `text` within the budget. The `parse` function receives the maximum number of YAML
    /// nodes it may create.
    pub(crate) fn parse(&self, text: &str, parse: super::Parse) -> Result<Vec<Value>, String> {
        let most = self.0.get() / VALUE_BYTES;
        // Estimate the node count up front, because the JSON parser doesn't enforce a limit.
        if text.matches(['{', '[', ',', ':']).count() >= most {
            self.0.set(0);
            return Err(TOO_LARGE.to_owned());
        }

        let values = parse(text, most)?;
        if values.iter().all(|value| self.take(value)) {
            Ok(values)
        } else {
            Err(TOO_LARGE.to_owned())
        }
    }
}

fn size(value: &Value) -> usize {
    VALUE_BYTES
        + match value {
            Value::String(text) => text.len(),
            Value::Array(items) => items.iter().map(size).sum(),
            Value::Object(fields) => {
                fields.iter().map(|(name, value)| name.len() + size(value)).sum()
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => 0,
        }
}

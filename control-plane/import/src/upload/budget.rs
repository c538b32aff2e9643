//! Limits the memory of what an upload is parsed into. Aliases and references can multiply a file.

use serde_json::Value;
use std::cell::Cell;
use std::rc::Rc;

/// The memory of all values of an upload, bytes.
const MEMORY: usize = 48 * 1024 * 1024;
/// What one value takes without its text, bytes.
const VALUE_BYTES: usize = 128;

pub const TOO_LARGE: &str = "this is too much for an upload; use `hyperverge import`";

/// The bytes that are left. Its clones share them.
#[derive(Clone)]
pub(crate) struct Budget(Rc<Cell<usize>>);

impl Default for Budget {
    fn default() -> Self {
        Self(Rc::new(Cell::new(MEMORY)))
    }
}

impl Budget {
    /// Counts a value, and returns whether it fits.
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

    /// `parse` gets the most values that it may make of YAML.
    pub(crate) fn parse(&self, text: &str, parse: super::Parse) -> Result<Vec<Value>, String> {
        let most = self.0.get() / VALUE_BYTES;
        // The JSON parser has no limit of its own.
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

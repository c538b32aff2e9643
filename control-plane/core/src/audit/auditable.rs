//! The trait for types that may be stored in the audit log.

use crate::secrets::redact;
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};

/// A value that can describe itself to the audit log without revealing a credential.
///
/// Use [`auditable!`](crate::auditable) if every field is safe to store. Otherwise implement the
/// trait by hand, and destructure `self` without `..`, so that a new field needs a decision too.
/// Never implement it for strings or raw JSON, because they can contain anything.
pub trait Auditable {
    /// Returns a JSON object with the fields that an audit entry may store.
    fn audit_fields(&self) -> Value;
}

/// Implements [`Auditable`] for a struct that contains no credentials, by serialising it.
///
/// Every field must be listed. A field that is added later is therefore a compile error until its
/// author has checked that the audit log may store it. The calling crate needs `serde_json`.
#[macro_export]
macro_rules! auditable {
    ($type:ty { $($field:ident),+ $(,)? }) => {
        impl $crate::audit::Auditable for $type {
            fn audit_fields(&self) -> ::serde_json::Value {
                let Self { $($field: _),+ } = self;
                ::serde_json::json!(self)
            }
        }
    };
}

/// Always redacts the spec, because its type doesn't show whether it contains decrypted secrets.
impl Auditable for MonitorSpec {
    fn audit_fields(&self) -> Value {
        json!(redact(self))
    }
}

/// Merges the fields of all elements into one object.
impl<T: Auditable, const N: usize> Auditable for [T; N] {
    fn audit_fields(&self) -> Value {
        let objects = self.iter().filter_map(|part| match part.audit_fields() {
            Value::Object(fields) => Some(fields),
            _ => None,
        });
        Value::Object(objects.flatten().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::Diff;
    use crate::secrets::MARKER;

    #[test]
    fn decrypted_monitor_spec_is_redacted() {
        let spec = br#"{"name": "shop", "target": "https://shop.example",
            "http": {"auth": {"bearer": "hunter2"}}}"#;
        let diff = Diff::added(&MonitorSpec::from_json(spec).unwrap());
        assert_eq!(diff["http.auth.bearer"], json!([null, MARKER]));
    }
}

//! Derives monitor names from OpenAPI operations.
//!
//! Names must not depend on the order of operations, because `apply` identifies monitors by name.

use super::document::Operation;
use crate::name::{distinct, words};

/// Returns a monitor name for each operation. Names that are duplicated or too long get a hash of
/// the path as a suffix.
pub(super) fn all(prefix: &str, operations: &[&Operation<'_>]) -> Vec<String> {
    let name = |operation: &Operation<'_>| match operation.id().unwrap_or(operation.path) {
        "/" => format!("{prefix}-root"),
        text => format!("{prefix}-{}", words(text)),
    };
    distinct(&operations.iter().map(|one| (name(one), one.path)).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name::NAME_CHARS;
    use serde_json::{Value, json};
    use std::collections::BTreeSet;

    fn names(operations: &[(&str, Value)]) -> Vec<String> {
        let operations: Vec<Operation<'_>> = operations
            .iter()
            .map(|(path, fields)| Operation { method: "get", path, item: fields, fields })
            .collect();
        all("shop", &operations.iter().collect::<Vec<_>>())
    }

    #[test]
    fn a_name_comes_from_the_id_or_else_the_path() {
        let with_id = json!({ "operationId": "listOrders" });
        let operations = [("/a", with_id), ("/orders/{orderId}", json!({})), ("/", json!({}))];
        assert_eq!(names(&operations), ["shop-list-orders", "shop-orders-order-id", "shop-root"]);
    }

    #[test]
    fn long_and_shared_names_are_unique_in_any_order() {
        let (one, two) = (format!("/{}/1", "a".repeat(80)), format!("/{}/2", "a".repeat(80)));
        let mut operations = [&one, &two, "/a-b", "/a/b"].map(|path| (path, json!({})));
        let first = names(&operations);
        assert_eq!(BTreeSet::from_iter(&first).len(), operations.len());
        assert!(first.iter().all(|name| name.len() <= NAME_CHARS), "{first:?}");
        operations.reverse();
        assert!(names(&operations).iter().rev().eq(&first));
    }
}

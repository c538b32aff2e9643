//! Derives monitor names from OpenAPI operations.
//!
//! Names must not depend on the order of operations, because `apply` identifies monitors by name.

use super::document::Operation;
use crate::name::{make_unique, to_kebab_case};

/// Returns a monitor name for each operation. Names that are duplicated or too long get a hash of
/// the path as a suffix.
pub(super) fn monitor_names(prefix: &str, operations: &[&Operation<'_>]) -> Vec<String> {
    let base_name = |operation: &Operation<'_>| match operation.id().unwrap_or(operation.path) {
        "/" => format!("{prefix}-root"),
        text => format!("{prefix}-{}", to_kebab_case(text)),
    };
    make_unique(
        &operations
            .iter()
            .map(|operation| (base_name(operation), operation.path))
            .collect::<Vec<_>>(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name::MAX_NAME_LEN;
    use serde_json::{Value, json};
    use std::collections::BTreeSet;

    fn names(operations: &[(&str, Value)]) -> Vec<String> {
        let operations: Vec<Operation<'_>> = operations
            .iter()
            .map(|(path, fields)| Operation { method: "get", path, path_item: fields, fields })
            .collect();
        monitor_names("shop", &operations.iter().collect::<Vec<_>>())
    }

    #[test]
    fn name_uses_operation_id_or_falls_back_to_path() {
        let with_id = json!({ "operationId": "listOrders" });
        let operations = [("/a", with_id), ("/orders/{orderId}", json!({})), ("/", json!({}))];
        assert_eq!(names(&operations), ["shop-list-orders", "shop-orders-order-id", "shop-root"]);
    }

    #[test]
    fn long_and_duplicate_names_are_unique_and_order_independent() {
        let long_path_a = format!("/{}/1", "a".repeat(80));
        let long_path_b = format!("/{}/2", "a".repeat(80));
        let mut operations =
            [&long_path_a, &long_path_b, "/a-b", "/a/b"].map(|path| (path, json!({})));
        let original_names = names(&operations);
        assert_eq!(BTreeSet::from_iter(&original_names).len(), operations.len());
        assert!(original_names.iter().all(|name| name.len() <= MAX_NAME_LEN), "{original_names:?}");
        operations.reverse();
        assert!(names(&operations).iter().rev().eq(&original_names));
    }
}

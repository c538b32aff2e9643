//! Cursor-based pagination.

use serde::{Deserialize, Serialize};

/// One page of a paginated list.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Page<T> {
    pub items: Vec<T>,
    /// The value to pass as `cursor` to get the next page. Null on the last page.
    pub next_cursor: Option<String>,
}

impl<T> Page<T> {
    /// Creates a page that contains the entire list.
    pub fn unpaginated(items: Vec<T>) -> Self {
        Self { items, next_cursor: None }
    }
}

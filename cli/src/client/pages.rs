//! Pagination for list endpoints.

use super::{Client, ClientError, Page};
use crate::session::in_query;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Maximum number of pages to fetch from one list.
const PAGES: usize = 500;
/// Maximum number of items per page.
const PAGE_ITEMS: usize = 200;

/// Fetches the pages of a list endpoint in order.
pub(crate) struct Pages<'a> {
    client: &'a Client,
    path: &'a str,
    cursor: Option<String>,
    left: usize,
}

impl<'a> Pages<'a> {
    /// Creates a paginator for `path`, relative to `/api/v1`.
    pub(crate) fn of(client: &'a Client, path: &'a str) -> Self {
        Self { client, path, cursor: None, left: PAGES }
    }

    /// Fetches the next page, deserialising the response as `L`. Returns `None` after the last
    /// page.
    pub(crate) async fn next<L, T>(&mut self) -> Result<Option<Vec<T>>, ClientError>
    where
        L: DeserializeOwned + Into<Page<T>>,
    {
        self.next_of::<L, T>(PAGE_ITEMS).await
    }

    /// Returns the first `limit` items as a single page, making further requests if the server
    /// returns fewer.
    pub(crate) async fn first(mut self, limit: usize) -> Result<Page<Value>, ClientError> {
        let mut items = Vec::new();
        while let Some(page) = self.next_of::<Page<Value>, _>(limit - items.len()).await? {
            items.extend(page);
            if items.len() >= limit {
                break;
            }
        }
        Ok(Page { items, next_cursor: self.cursor })
    }

    async fn next_of<L, T>(&mut self, limit: usize) -> Result<Option<Vec<T>>, ClientError>
    where
        L: DeserializeOwned + Into<Page<T>>,
    {
        if self.left == 0 {
            return Ok(None);
        }

        let cursor = self.cursor.as_deref().map(|cursor| format!("&cursor={}", in_query(cursor)));
        let joint = if self.path.contains('?') { '&' } else { '?' };
        let path = format!("{}{joint}limit={limit}{}", self.path, cursor.unwrap_or_default());
        let Page { items, next_cursor } = self.client.get::<L>(&path).await?.into();
        self.left = if next_cursor.is_some() { self.left - 1 } else { 0 };
        self.cursor = next_cursor;
        Ok(Some(items))
    }

    /// Fetches the items from all remaining pages.
    pub(crate) async fn all<L, T>(mut self) -> Result<Vec<T>, ClientError>
    where
        L: DeserializeOwned + Into<Page<T>>,
    {
        let mut items = Vec::new();
        while let Some(page) = self.next::<L, T>().await? {
            items.extend(page);
        }
        Ok(items)
    }

    /// Fetches the items from all remaining pages as unmodified JSON.
    pub(crate) async fn raw(self) -> Result<Vec<Value>, ClientError> {
        self.all::<Page<Value>, _>().await
    }
}

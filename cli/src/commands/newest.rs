//! The `--limit` option for lists that grow without bound.

use crate::client::{Client, Page, Pages};
use anyhow::Result;
use serde_json::{Value, json};

/// Maximum value of `--limit`.
const MOST_ITEMS: i64 = 10_000;

/// Limits a list to its latest items.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Newest {
    /// Maximum number of items to show, from 1 to 10000.
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..=MOST_ITEMS))]
    limit: u16,
}

impl Newest {
    /// Fetches up to `limit` items from the list at `path`, and returns them as a single page.
    pub(super) async fn read(self, client: &Client, path: &str) -> Result<Value> {
        let (mut pages, mut items) = (Pages::of(client, path), Vec::new());
        let limit = usize::from(self.limit);
        while items.len() < limit
            && let Some(page) = pages.next::<Page<Value>, Value>().await?
        {
            items.extend(page);
        }
        items.truncate(limit);
        Ok(json!({ "items": items }))
    }
}

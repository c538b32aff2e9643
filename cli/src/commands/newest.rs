//! `--limit`, for lists that grow without end.

use crate::client::{Client, Page, Pages};
use anyhow::Result;
use serde_json::{Value, json};

/// The largest `--limit`.
const MOST_ITEMS: i64 = 10_000;

/// How many of the newest items to read.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Newest {
    /// How many to show, 1 to 10000.
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..=MOST_ITEMS))]
    limit: u16,
}

impl Newest {
    /// The first items of the list at `path`, as one page.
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

//! Reads and writes whole pages, through SQLite's own transactions and cache.

use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::sqlite_file::{Chain, Layout};

/// A page and its number.
pub(super) type Page = (u32, Vec<u8>);

/// The last page of a chain, with remains behind what the row uses.
pub(super) struct End {
    /// The b-tree page whose cell the chain belongs to.
    pub(super) owner: u32,
    pub(super) number: u32,
    pub(super) used: usize,
    pub(super) page: Vec<u8>,
}

/// How the file is divided, and its number of pages.
pub(super) async fn layout(tx: &mut Tx) -> Result<(Layout, u32), StoreError> {
    const SQL: &str = "SELECT data, (SELECT page_count FROM pragma_page_count) AS pages
        FROM sqlite_dbpage WHERE pgno = 1";
    let row = tx.fetch_optional(SQL, params![]).await?;
    let row = row.ok_or(StoreError::Database(sqlx::Error::RowNotFound))?;
    let pages = u32::try_from(row.get::<i64>("pages")?).unwrap_or(u32::MAX);
    let layout = Layout::read(&row.get::<Vec<u8>>("data")?, pages);
    let unknown = "the pages of this SQLite file cannot be told apart, so unused bytes stay";
    Ok((layout.ok_or(StoreError::Database(sqlx::Error::Protocol(unknown.into())))?, pages))
}

/// The pages with these numbers, as far as they exist.
pub(super) async fn read(tx: &mut Tx, numbers: &[u32]) -> Result<Vec<Page>, StoreError> {
    const SQL: &str = "SELECT p.pgno AS number, p.data AS data
        FROM json_each($1) j CROSS JOIN sqlite_dbpage p ON p.pgno = j.value";
    let rows = tx.fetch_all(SQL, params![json(numbers)]).await?;
    rows.iter().map(|row| Ok((number(row.get("number")?), row.get("data")?))).collect()
}

/// Replaces a page. An UPDATE refuses what is no page; an INSERT could cut off the file.
pub(super) async fn write(tx: &mut Tx, number: u32, page: Vec<u8>) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE sqlite_dbpage SET data = $2 WHERE pgno = $1";
    tx.execute(SQL, params![number, page]).await.map(drop)
}

/// Those of `numbers` whose pages hold anything but zeros.
pub(super) async fn not_zero(
    tx: &mut Tx,
    layout: &Layout,
    numbers: &[u32],
) -> Result<Vec<u32>, StoreError> {
    const SQL: &str = "SELECT p.pgno AS number
        FROM json_each($1) j CROSS JOIN sqlite_dbpage p ON p.pgno = j.value
        WHERE p.data <> zeroblob($2)";
    let rows = tx.fetch_all(SQL, params![json(numbers), layout.page_size as i64]).await?;
    rows.iter().map(|row| Ok(number(row.get("number")?))).collect()
}

/// Fills whole pages with zeros.
pub(super) async fn zero(tx: &mut Tx, layout: &Layout, numbers: &[u32]) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE sqlite_dbpage SET data = zeroblob($2)
        WHERE pgno IN (SELECT value FROM json_each($1))";
    tx.execute(SQL, params![json(numbers), layout.page_size as i64]).await.map(drop)
}

/// The trunk pages of the freelist, the first one first. SQLite reads hexadecimal numbers in JSON alone.
pub(super) async fn trunks(tx: &mut Tx) -> Result<Vec<u32>, StoreError> {
    const SQL: &str = "WITH RECURSIVE trunks(number) AS (
            SELECT ('0x' || hex(substr(data, 33, 4))) ->> '$' FROM sqlite_dbpage WHERE pgno = 1
            UNION
            SELECT ('0x' || hex(substr(p.data, 1, 4))) ->> '$'
            FROM trunks CROSS JOIN sqlite_dbpage p ON p.pgno = trunks.number)
        SELECT number FROM trunks WHERE number > 0";
    let rows = tx.fetch_all(SQL, params![]).await?;
    rows.iter().map(|row| Ok(number(row.get("number")?))).collect()
}

/// The last pages of `chains` that have remains; each chain comes with the page that owns it.
pub(super) async fn ends(
    tx: &mut Tx,
    layout: &Layout,
    chains: &[(u32, Chain)],
) -> Result<Vec<End>, StoreError> {
    const SQL: &str = "WITH RECURSIVE chains(owner, number, more, used) AS (
            SELECT value ->> 0, value ->> 1, value ->> 2, value ->> 3 FROM json_each($1)
            UNION ALL
            SELECT owner, ('0x' || hex(substr(p.data, 1, 4))) ->> '$', more - 1, used
            FROM chains CROSS JOIN sqlite_dbpage p ON p.pgno = chains.number WHERE more > 0)
        SELECT owner, number, used, p.data AS data
        FROM chains CROSS JOIN sqlite_dbpage p ON p.pgno = chains.number
        WHERE more = 0 AND substr(p.data, 1, 4) = zeroblob(4)
            AND substr(p.data, used + 1, $2 - used) <> zeroblob($2 - used)";
    if chains.is_empty() {
        return Ok(Vec::new());
    }
    let list = chains.iter().map(|(owner, chain)| {
        let Chain { first, pages, last_used } = chain;
        serde_json::json!([owner, first, pages - 1, last_used])
    });
    let list = serde_json::Value::Array(list.collect()).to_string();
    let rows = tx.fetch_all(SQL, params![list, layout.usable as i64]).await?;
    rows.iter()
        .map(|row| {
            Ok(End {
                owner: number(row.get("owner")?),
                number: number(row.get("number")?),
                used: number(row.get("used")?) as usize,
                page: row.get("data")?,
            })
        })
        .collect()
}

fn json(numbers: &[u32]) -> String {
    serde_json::Value::from(numbers).to_string()
}

/// A page's number. No page has the number 0.
fn number(value: i64) -> u32 {
    u32::try_from(value).unwrap_or(0)
}

//! Splits delimited text, or a JSON array, into records.

use crate::lenient;
use crate::values::to_unquoted_string;
use anyhow::{Result, ensure};
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) const DELIMITERS: [u8; 4] = *b"\t;,|";
/// Maximum number of columns that are read from a row.
pub(super) const MAX_COLUMNS: usize = 1_000;

#[derive(Debug)]
pub(super) struct Record {
    /// The line number, or the position in a JSON array, starting at 1.
    pub(super) line: u64,
    pub(super) cells: Vec<String>,
}

/// Parses delimited records, skipping empty records, comments and the rules of Markdown tables.
pub(super) fn delimited(text: &str, delimiter: u8) -> impl Iterator<Item = Record> {
    let mut reader = csv::ReaderBuilder::new();
    let reader =
        reader.delimiter(delimiter).has_headers(false).flexible(true).from_reader(text.as_bytes());

    let records = reader.into_records().flatten().map(|record| {
        let (line, offset) = record
            .position()
            .map_or((1, 0), |position| (position.line(), position.byte() as usize));
        // The reader reports the position before any preceding blank lines, so add them to the line
        // number.
        let blank_lines =
            text.get(offset..).unwrap_or_default().bytes().take_while(|b| *b == b'\n').count();
        let cells = record.iter().take(MAX_COLUMNS).map(unquote).collect();
        Record { line: line + blank_lines as u64, cells }
    });
    records.filter(|Record { cells, .. }| {
        cells.iter().any(|cell| cell.contains(char::is_alphanumeric)) && !is_comment(&cells[0])
    })
}

/// Fails if a quoted cell never ends, because that cell would hide all the following rows.
pub(super) fn ensure_quotes_are_closed(text: &str, delimiter: u8) -> Result<()> {
    if !text.matches('"').count().is_multiple_of(2)
        && let Some(Record { line, cells }) = delimited(text, delimiter).last()
    {
        let spans_lines = cells.last().is_some_and(|cell| cell.contains('\n'));
        ensure!(!spans_lines, "line {line} has a quotation mark that is never closed");
    }
    Ok(())
}

/// Removes padding, quotes that follow a space, and the `="…"` that keeps a number as text in Excel.
fn unquote(cell: &str) -> String {
    let cell = cell.trim_matches(|c: char| c.is_whitespace() || c == '\u{200b}');
    let quoted = cell.strip_prefix('"').or_else(|| cell.strip_prefix("=\""));
    quoted.and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell).to_owned()
}

pub(super) fn is_comment(cell: &str) -> bool {
    cell.len() > 1 && cell.starts_with('#') && !cell[1..].starts_with(|c: char| c.is_ascii_digit())
}

/// Returns the array in a JSON export, which may be wrapped in an API response.
pub(super) fn json_items(root: &Value) -> Option<&[Value]> {
    let wrapped = ["monitors", "data", "checks", "sites", "urls"].map(|key| &root[key]);
    [root].into_iter().chain(wrapped).find_map(Value::as_array).map(Vec::as_slice)
}

/// Returns a warning if the export is one page of a longer API response.
pub(super) fn missing_pages_warning(root: &Value, count: usize) -> Option<String> {
    let total = root["pagination"]["total"].as_u64().filter(|total| *total > count as u64)?;
    Some(format!(
        "contains only {count} of {total} monitors. Export and import the other pages too"
    ))
}

/// Returns every key that occurs in the items.
pub(super) fn json_headings(items: &[Value]) -> Vec<String> {
    let fields = items.iter().filter_map(Value::as_object).flatten();
    let keys: BTreeSet<&String> = fields.map(|(key, _)| key).collect();
    keys.into_iter().take(MAX_COLUMNS).cloned().collect()
}

pub(super) fn json_cell(value: &Value) -> String {
    match value {
        _ if lenient::is_empty(value) => String::new(),
        Value::Array(items) => {
            let names = items.iter().map(|item| item.get("name").unwrap_or(item));
            names.map(to_unquoted_string).collect::<Vec<_>>().join(",")
        }
        _ => to_unquoted_string(value),
    }
}

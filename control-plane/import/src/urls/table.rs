//! Finds a list's header, and reads its rows.

use super::header::{Column, Dialect, Header};
use super::markers::UnmarkedList;
use super::number::{Number, TimeUnit};
use super::plain;
use super::records::{self, DELIMITERS, Record};
use super::target::CheckType;
use crate::imported::ImportOutput;
use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;

/// Maximum number of rows in a list.
const MAX_ROWS: usize = 200_000;
/// Maximum number of rows searched for the header, which may follow a title or notes.
const MAX_HEADER_SEARCH_ROWS: usize = 20;
/// Maximum size of a JSON list, which needs much more memory than CSV.
const MAX_JSON_BYTES: usize = 16 * 1024 * 1024;
/// Values that spreadsheets and databases export for an empty cell.
const EMPTY_MARKERS: [&str; 11] =
    ["-", "–", "—", "N/A", "#N/A", "NA", "NaN", "None", "NULL", "\\N", "undefined"];
/// A shorter interval without a unit was probably meant as minutes.
const SHORT_INTERVAL_SECS: f64 = 20.0;
const HEADER_LOCATION: &str = "the header row";

#[derive(Debug)]
pub(super) struct Row {
    pub(super) line: u64,
    cells: Vec<(Column, String)>,
    /// The first cell that isn't a URL, which is the name if the header isn't recognised.
    pub(super) first_text: Option<String>,
    /// The index of an unrecognised column that appears to affect this row's check.
    pub(super) unsupported_setting: Option<usize>,
}

impl Row {
    pub(super) fn new(line: u64, cells: &[String]) -> Self {
        let first_text = cells.iter().find(|cell| !cell.is_empty() && !cell.contains("://"));
        Self { line, cells: Vec::new(), first_text: first_text.cloned(), unsupported_setting: None }
    }

    pub(super) fn set(&mut self, column: Column, cell: String) {
        let is_empty = match column {
            Column::Name | Column::Password => cell.is_empty(),
            // A response can be expected to contain a word such as "None".
            Column::Keyword | Column::ForbiddenKeyword | Column::ExpectedValue => {
                is_blank(&cell) && (cell.is_empty() || !cell.chars().all(char::is_alphabetic))
            }
            _ => is_blank(&cell),
        };
        if !is_empty {
            self.cells.push((column, cell));
        }
    }

    pub(super) fn get(&self, column: Column) -> Option<&str> {
        self.cells.iter().find(|(key, _)| *key == column).map(|(_, cell)| cell.as_str())
    }
}

fn is_blank(cell: &str) -> bool {
    cell.is_empty() || EMPTY_MARKERS.iter().any(|marker| marker.eq_ignore_ascii_case(cell))
}

#[derive(Debug)]
pub(super) struct Table {
    pub(super) header: Header,
    pub(super) rows: Vec<Row>,
    /// What the report calls a row: "line", or "item" in JSON.
    pub(super) row_noun: &'static str,
}

/// A header, and where it was found.
struct Layout {
    header: Header,
    delimiter: u8,
    line: u64,
}

impl Layout {
    fn find(text: &str) -> Option<Self> {
        let candidates = DELIMITERS.into_iter().flat_map(|delimiter| {
            records::delimited(text, delimiter)
                .take(MAX_HEADER_SEARCH_ROWS)
                .filter(|record| !record.cells.iter().any(|cell| cell.contains("://")))
                .filter_map(move |Record { line, cells }| {
                    Some(Self { header: Header::parse(cells)?, delimiter, line })
                })
        });
        // A title may contain a URL, but below a URL, a lone word such as "Website" is data.
        let first_url_line = (1..).zip(text.lines()).find(|(_, line)| line.contains("://"));
        let first_url_line = first_url_line.map_or(u64::MAX, |(number, _)| number);
        candidates
            .filter(|layout| layout.line < first_url_line || layout.header.columns.len() > 2)
            .max_by_key(|Self { header, line, .. }| {
                (header.columns.len(), header.headings.len(), std::cmp::Reverse(*line))
            })
    }
}

impl Table {
    pub(super) fn parse(text: &str, file_name: &str, output: &mut ImportOutput) -> Result<Self> {
        if text.starts_with("PK\u{3}\u{4}") || text.contains('\0') {
            bail!("{file_name} is not a text file; export spreadsheets as CSV in UTF-8");
        }
        let mut start = text.chars().filter(|c| !c.is_whitespace());
        if matches!((start.next(), start.next()), (Some('[' | '{'), Some('{' | '"'))) {
            return Self::from_json(text, output).with_context(|| file_name.to_owned());
        }
        let text = &text.trim_end_matches('\u{1a}').replace("\r\n", "\n").replace('\r', "\n");

        let Some(Layout { header, delimiter, line }) = Layout::find(text) else {
            return Self::from_list(&UnmarkedList::new(text), file_name, output);
        };

        let is_below_header = |record: &Record| record.line > line;
        if header.headings.len() == 1 && !text.contains('"') {
            let list = UnmarkedList::new(text);
            return Self::without_header(
                plain::split_lines(&list.text).filter(is_below_header),
                output,
            );
        }
        records::ensure_quotes_are_closed(text, delimiter)?;
        Self::with_header(
            header,
            records::delimited(text, delimiter).filter(is_below_header),
            output,
        )
    }

    fn from_list(
        list: &UnmarkedList<'_>,
        file_name: &str,
        output: &mut ImportOutput,
    ) -> Result<Self> {
        let UnmarkedList { text, markers } = list;
        let mut table = match plain::find_delimiter(text, file_name) {
            Some(delimiter) => {
                records::ensure_quotes_are_closed(text, delimiter)?;
                Self::without_header(records::delimited(text, delimiter), output)?
            }
            None => Self::without_header(plain::split_lines(text), output)?,
        };

        // An earlier import may have named the monitor after its number.
        for row in &mut table.rows {
            if let Some(marker) = markers.get(&row.line) {
                let name = if marker.ends_with(' ') { row.get(Column::Name) } else { None };
                row.first_text = Some(format!("{marker}{}", name.unwrap_or_default()));
            }
        }
        Ok(table)
    }

    fn from_json(text: &str, output: &mut ImportOutput) -> Result<Self> {
        ensure!(text.len() <= MAX_JSON_BYTES, "a JSON list is limited to {MAX_JSON_BYTES} bytes");
        let root: Value = serde_json::from_str(&crate::normalise_spaces(text))
            .context("the file is not valid JSON")?;
        let items = records::json_items(&root).context("expected an array of monitors or URLs")?;
        if let Some(warning) = records::missing_pages_warning(&root, items.len()) {
            output.warn("the file", warning);
        }
        let headings = records::json_headings(items);
        let numbered_items = (1..).zip(items);

        let table = if headings.is_empty() {
            let records = numbered_items
                .map(|(line, item)| Record { line, cells: vec![records::json_cell(item)] });
            Self::without_header(records, output)?
        } else {
            let header = Header::parse(headings.clone()).context("no item has a `url` field")?;
            let records = numbered_items.map(|(line, item)| Record {
                line,
                cells: headings.iter().map(|key| records::json_cell(&item[key])).collect(),
            });
            Self::with_header(header, records, output)?
        };
        Ok(Self { row_noun: "item", ..table })
    }

    fn without_header(
        records: impl Iterator<Item = Record>,
        output: &mut ImportOutput,
    ) -> Result<Self> {
        let rows = limit_rows(records).map(|record| Ok(plain::infer_row(record?, output)));
        Ok(Self { header: Header::default(), rows: rows.collect::<Result<_>>()?, row_noun: "line" })
    }

    fn with_header(
        header: Header,
        records: impl Iterator<Item = Record>,
        output: &mut ImportOutput,
    ) -> Result<Self> {
        let unsupported_settings = header.unsupported_settings();
        let mut has_values = vec![false; header.headings.len()];
        let mut overlong_lines = Vec::new();
        let mut rows = Vec::new();
        for record in limit_rows(records.filter(|record| record.cells != header.headings)) {
            let Record { line, mut cells } = record?;
            if cells.iter().skip(header.headings.len()).any(|cell| !cell.is_empty()) {
                overlong_lines.push(line);
                continue;
            }
            for (has_value, cell) in has_values.iter_mut().zip(&cells) {
                *has_value |= !is_blank(cell);
            }

            let mut row = Row::new(line, &cells);
            let is_set = |cell: &String| !is_blank(cell) && super::parse_flag(cell) != Some(false);
            row.unsupported_setting = unsupported_settings
                .iter()
                .copied()
                .find(|index| cells.get(*index).is_some_and(is_set));
            for (column, index) in &header.columns {
                row.set(*column, cells.get_mut(*index).map(std::mem::take).unwrap_or_default());
            }
            rows.push(row);
        }

        let mut table = Self { header, rows, row_noun: "line" };
        table.discard_categories(Column::Type);
        table.discard_categories(Column::Protocol);
        table.report_unused_columns(&has_values, output);
        table.infer_unit(Column::Interval, output);
        table.infer_unit(Column::Timeout, output);
        for line in overlong_lines {
            let reason = "the row has more columns than the header; quote any values that contain \
                 the delimiter";
            output.skip(&format!("line {line}"), reason);
        }
        Ok(table)
    }

    /// Ignores a column that contains categories, such as "Blog", rather than check types.
    fn discard_categories(&mut self, column: Column) {
        let dialect = self.header.dialect;
        let mut cells = self.rows.iter().filter_map(|row| row.get(column));
        if dialect == Dialect::Spreadsheet
            && !cells.any(|cell| CheckType::is_unmistakable(cell, dialect))
        {
            self.header.columns.remove(&column);
            for row in &mut self.rows {
                row.cells.retain(|(key, _)| *key != column);
            }
        }
    }

    fn report_unused_columns(&self, has_values: &[bool], output: &mut ImportOutput) {
        let headings = self.header.headings.iter().enumerate();
        let unused: Vec<&str> = headings
            .filter(|(index, _)| has_values[*index] && !self.header.is_used(*index))
            .map(|(_, heading)| heading.as_str())
            .filter(|heading| heading.contains(char::is_alphanumeric))
            .collect();
        if !unused.is_empty() {
            let noun = if unused.len() == 1 { "column" } else { "columns" };
            output.add_omission(HEADER_LOCATION, format!("the {noun} `{}`", unused.join("`, `")));
        }
    }

    /// Sets the unit of a column whose heading has none, if its numbers are implausible as seconds.
    fn infer_unit(&mut self, column: Column, output: &mut ImportOutput) {
        let cells = self.rows.iter().filter_map(|row| row.get(column));
        let numbers: Vec<Number> =
            cells.filter_map(Number::parse).filter(|number| number.value > 0.0).collect();
        if numbers.is_empty() || self.header.units.contains_key(&column) {
            return;
        }

        let all = |test: fn(f64) -> bool| numbers.iter().all(|number| test(number.value));
        let (unit, name) = match (self.header.dialect, column) {
            (Dialect::Checkmate, _) if all(|value| value >= 1_000.0) => {
                self.header.units.insert(column, TimeUnit::Milliseconds);
                return;
            }
            // UptimeRobot has used both minutes and seconds, and checks at most every 30 seconds.
            (Dialect::UptimeRobot, Column::Interval)
                if all(|value| value <= 60.0) && !all(|value| value >= 30.0) =>
            {
                (TimeUnit::Minutes, "minutes")
            }
            (_, Column::Timeout) if all(|value| value >= 500.0) => {
                (TimeUnit::Milliseconds, "milliseconds")
            }
            _ if all(|value| value >= 10_000.0 && value % 5_000.0 == 0.0) => {
                (TimeUnit::Milliseconds, "milliseconds")
            }
            (_, Column::Interval)
                if numbers.iter().any(|number| number.value < SHORT_INTERVAL_SECS) =>
            {
                let message = "intervals without a unit were read as seconds. For minutes, add \
                     `(min)` to the heading";
                return output.warn(HEADER_LOCATION, message);
            }
            _ => return,
        };
        self.header.units.insert(column, unit);
        let heading = self.header.heading(column);
        let message = format!(
            "`{heading}` has no unit, and was read as {name}. For seconds, rename the column to \
             `{heading} (s)`"
        );
        output.warn(HEADER_LOCATION, message);
    }
}

fn limit_rows(records: impl Iterator<Item = Record>) -> impl Iterator<Item = Result<Record>> {
    records.enumerate().map(|(index, record)| {
        ensure!(index < MAX_ROWS, "the list has more than {MAX_ROWS} rows");
        Ok(record)
    })
}

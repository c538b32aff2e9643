//! Splits a URL list into rows and columns.

use super::url_of;
use crate::imported::Imported;
use crate::name::words;
use anyhow::{Result, bail};
use std::collections::BTreeMap;

const DELIMITERS: [u8; 4] = [b'\t', b';', b',', b'|'];
/// Maximum number of rows searched for the header, which may follow a title or notes.
const ROWS_ABOVE_HEADER: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Column {
    Url,
    Name,
    Interval,
    Timeout,
    Status,
    Text,
    Labels,
}

/// The accepted headings for each column, in order of preference.
const HEADINGS: [(Column, &str); 7] = [
    (Column::Url, "url urls uri target link endpoint address website site domain host"),
    (Column::Name, "name title monitor service"),
    (Column::Interval, "interval"),
    (Column::Timeout, "timeout"),
    (Column::Status, "status expected-status status-code"),
    (Column::Text, "text keyword expected-text contains"),
    (Column::Labels, "labels tags"),
];

#[derive(Debug)]
pub(super) struct Row {
    pub(super) line: u64,
    cells: BTreeMap<Column, String>,
}

impl Row {
    pub(super) fn get(&self, column: Column) -> Option<&str> {
        self.cells.get(&column).map(String::as_str).filter(|cell| !cell.is_empty())
    }
}

/// A line number and the cells on that line.
type Record = (u64, Vec<String>);

pub(super) fn rows(text: &str, file: &str, imported: &mut Imported) -> Result<Vec<Row>> {
    if text.starts_with("PK\u{3}\u{4}") || text.contains('\0') {
        bail!("{file} is not a text file; save a spreadsheet as CSV");
    }
    let text = &text.replace("\r\n", "\n").replace('\r', "\n");

    let headed = DELIMITERS.into_iter().filter_map(|delimiter| {
        let mut above = records(text, delimiter).take(ROWS_ABOVE_HEADER).enumerate();
        let headers =
            above.by_ref().take_while(|(_, (_, cells))| !cells.iter().any(|it| it.contains("://")));
        let headers = headers.map(|(at, (_, cells))| (columns(&cells), at, cells));
        let (columns, at, header) =
            headers.filter(|it| it.0.contains_key(&Column::Url)).max_by_key(|it| it.0.len())?;
        Some((delimiter, columns, at, header))
    });
    let Some((delimiter, columns, at, header)) = headed.max_by_key(|it| (it.1.len(), it.3.len()))
    else {
        return Ok(without_header(text, file, imported));
    };

    for (_, heading) in header
        .iter()
        .enumerate()
        .filter(|(at, it)| !it.is_empty() && !columns.values().any(|used| used == at))
    {
        imported.leave_out("the header", format!("the column `{heading}`"));
    }

    if header.len() == 1 && !text.contains('"') {
        let rest = lines(text).skip_while(|(_, cells)| *cells != header).skip(1);
        return Ok(rest.map(|record| unnamed(record, imported)).collect());
    }

    let mut rows = Vec::new();
    for (line, cells) in records(text, delimiter).skip(at + 1).filter(|(_, cells)| *cells != header)
    {
        if cells.iter().skip(header.len()).any(|cell| !cell.is_empty()) {
            let why =
                "it has more cells than the header; put quotes around a cell with the delimiter";
            imported.leave_out(&format!("line {line}"), why);
            continue;
        }
        let cell = |(column, at): (&Column, &usize)| Some((*column, cells.get(*at)?.clone()));
        rows.push(Row { line, cells: columns.iter().filter_map(cell).collect() });
    }
    Ok(rows)
}

fn columns(header: &[String]) -> BTreeMap<Column, usize> {
    let header: Vec<String> = header.iter().map(|it| words(&it.replace("URLs", "urls"))).collect();
    let find = |known: &str| {
        header.iter().zip(0..).find(|(heading, _)| *heading == known).map(|(_, at)| at)
    };
    let ending = |end: &str| header.iter().position(|heading| heading.ends_with(end));

    let position = |(column, known): (Column, &str)| {
        let compound = match column {
            Column::Url if header.len() > 1 => ending("-url"),
            Column::Name => ending("-name"),
            _ => None,
        };
        let mut known = known.split(' ');
        Some((column, known.next().and_then(find).or(compound).or_else(|| known.find_map(find))?))
    };
    HEADINGS.into_iter().filter_map(position).collect()
}

/// Parses delimited records, skipping empty records and comments.
fn records(text: &str, delimiter: u8) -> impl Iterator<Item = Record> {
    let mut reader = csv::ReaderBuilder::new();
    let reader =
        reader.delimiter(delimiter).has_headers(false).flexible(true).from_reader(text.as_bytes());

    let all = reader.into_records().flatten().map(|record| {
        let start = record.position().map_or((1, 0), |at| (at.line(), at.byte() as usize));
        // The reader reports the position before any preceding blank lines, so add them to the line
        // number.
        let empty =
            text.get(start.1..).unwrap_or_default().bytes().take_while(|b| *b == b'\n').count();
        let cell = |cell: &str| {
            let cell = cell.trim();
            cell.strip_prefix('"').and_then(|it| it.strip_suffix('"')).unwrap_or(cell).to_owned()
        };
        (start.0 + empty as u64, record.iter().map(cell).collect::<Vec<_>>())
    });
    all.filter(|(_, cells)| cells.iter().any(|it| !it.is_empty()) && !is_comment(&cells[0]))
}

fn is_comment(cell: &str) -> bool {
    cell.len() > 1 && cell.starts_with('#') && !cell[1..].starts_with(|c: char| c.is_ascii_digit())
}

/// Splits each line into whitespace-separated words.
fn lines(text: &str) -> impl Iterator<Item = Record> {
    let cells = |line: &str| {
        let words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
        let words = words.filter(|word| !matches!(*word, "-" | "*"));
        words
            .map(|word| word.trim_matches(['"', '<', '>']).trim_end_matches([',', ';']).to_owned())
            .collect::<Vec<_>>()
    };
    (1..).zip(text.lines().map(cells)).filter(|(_, cells)| !cells.is_empty())
}

/// Parses a list that has no header.
///
/// URLs can contain commas and semicolons, so these only count as delimiters in a CSV file or
/// before the URL's path.
fn without_header(text: &str, file: &str, imported: &mut Imported) -> Vec<Row> {
    let is_csv = file.to_lowercase().ends_with(".csv");
    let parts_cells = |delimiter: &u8| {
        let mark = char::from(*delimiter);
        let is_parted = |line: &str| match line.split_once(mark) {
            Some((first, _)) => {
                is_csv || mark == '\t' || !first.contains("://") || first.matches('/').count() == 2
            }
            None => false,
        };
        text.lines()
            .filter(|line| line.contains("://") || line.contains('.'))
            .all(|line| is_parted(line) || is_comment(line))
    };

    match DELIMITERS.into_iter().find(parts_cells) {
        Some(delimiter) => records(text, delimiter).map(|it| unnamed(it, imported)).collect(),
        None => lines(text).map(|it| unnamed(in_two(it), imported)).collect(),
    }
}

/// Separates a line's URL from the surrounding words, which are joined to form the monitor name.
fn in_two((line, words): Record) -> Record {
    let (mut cells, name): (Vec<_>, Vec<_>) =
        words.iter().cloned().partition(|word| word.contains("://"));
    if cells.is_empty() {
        return (line, vec![words.join(" ")]);
    }
    cells.push(name.join(" "));
    (line, cells)
}

/// Builds a row without a header, using the first cell that isn't a URL as the name.
fn unnamed((line, mut cells): Record, imported: &mut Imported) -> Row {
    cells.retain(|cell| !cell.is_empty());
    let at = cells
        .iter()
        .position(|it| it.contains("://"))
        .or_else(|| cells.iter().rposition(|it| url_of(it).is_some()));
    let url = at.map(|at| (Column::Url, cells.remove(at)));
    let name =
        cells.iter().position(|it| !it.contains("://")).map(|at| (Column::Name, cells.remove(at)));

    if url.is_some() && !cells.is_empty() {
        let why = "its further cells: write one URL in a line, or add a header such as `name,url,interval`";
        imported.leave_out(&format!("line {line}"), why);
    }
    Row { line, cells: url.into_iter().chain(name).collect() }
}

//! Converts a plain list of URLs, or a CSV file exported from a spreadsheet.

mod table;
#[cfg(test)]
mod tests;

use crate::draft::{Draft, Period};
use crate::imported::{Imported, free_title};
use crate::name::{distinct, hashed, slug, words};
use crate::{effects, loose};
use anyhow::{Result, ensure};
use hyperverge_protocol::monitor::{Kind, StatusRange};
use serde_json::json;
use std::collections::BTreeSet;
use table::{Column, Row};
use url::Url;

/// Maximum number of rows in a URL list.
const ROWS: usize = 200_000;

/// Converts the URL list in `text`, which was read from `file_name`.
pub fn convert(text: &str, file: &str) -> Result<Imported> {
    add(text, file, Imported::default())
}

pub(crate) fn add(text: &str, file: &str, mut imported: Imported) -> Result<Imported> {
    let rows = table::rows(text, file, &mut imported)?;
    ensure!(rows.len() <= ROWS, "the list has more than {ROWS} rows");

    let (mut drafts, mut seen) = (Vec::new(), BTreeSet::new());
    for row in &rows {
        let place = format!("line {}", row.line);
        match monitor(row) {
            Ok(draft) if !seen.insert((draft.spec.target.clone(), row.get(Column::Name))) => {
                imported.leave_out(&place, "an earlier line has the same URL");
            }
            Ok(draft) => drafts.push((place, draft)),
            Err(why) => imported.leave_out(&place, why),
        }
    }

    let names: Vec<_> =
        drafts.iter().map(|(_, it)| (it.spec.name.clone(), it.spec.target.as_str())).collect();
    for (name, (place, draft)) in distinct(&names).into_iter().zip(drafts) {
        imported.add_as(&name, &place, Ok(draft));
    }
    Ok(imported)
}

/// Parses a cell as a URL, assuming HTTPS if there is no scheme.
fn url_of(cell: &str) -> Option<(String, Url)> {
    let has_scheme = cell.contains("://");
    let text = if has_scheme { cell.to_owned() } else { format!("https://{cell}") };
    let url = Url::parse(&text).ok()?;
    let host = url.host_str()?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || ".-_:[]".contains(c);
    // Compare the host with the original text, because the URL parser accepts numbers such as
    // `12.5` as IP addresses.
    let is_name =
        host.contains('.') && cell.to_lowercase().starts_with(host) || host.contains("xn--");
    let is_url = host.chars().all(is_plain)
        && (has_scheme || (is_name && !cell.contains(char::is_whitespace)));
    is_url.then(|| (text.replace(' ', "%20"), url))
}

fn monitor(row: &Row) -> Result<Draft, String> {
    let cell = row.get(Column::Url).ok_or("it has no URL")?;
    let (target, url) = url_of(cell).ok_or("it has no URL such as https://example.com/health")?;
    let mut draft = Draft::new(Kind::Http, &target);

    let address = format!("{} {}", url.host_str().unwrap_or_default(), url.path());
    draft.spec.name = slug(row.get(Column::Name).unwrap_or(&address));
    if url.query().is_some() && row.get(Column::Name).is_none() {
        // Hash the URL into the name, so that the name stays stable if a line with a different
        // query is added.
        draft.spec.name = hashed(&draft.spec.name, &target);
    }
    draft.spec.title = row.get(Column::Name).and_then(free_title);

    let period = |column, name: &str| match row.get(column) {
        None => Ok(None),
        Some(cell) => match loose::plain(&json!(cell.replace(' ', ""))) {
            // Reject values such as `1.000`, which a spreadsheet may use for one thousand seconds.
            Some(known @ Period::Known(_)) if !has_thousands(cell) => Ok(Some(known)),
            _ => Err(format!("its {name} `{cell}` must be a duration, such as 30s or 5m")),
        },
    };
    draft.set_periods(period(Column::Interval, "interval")?, period(Column::Timeout, "timeout")?);

    let (status, word): (Vec<_>, Vec<_>) = row
        .get(Column::Status)
        .into_iter()
        .partition(|it| it.contains(|c: char| c.is_ascii_digit()));
    draft
        .left_out
        .extend(word.iter().map(|cell| format!("its status `{cell}`, which is no status of HTTP")));
    if let [cell] = status[..] {
        let each = list(cell)
            .flat_map(str::split_whitespace)
            .map(|it| it.trim_end_matches(".0").parse::<StatusRange>());
        let refusal =
            |_| format!("its status `{cell}` must be a number or a range, such as 200 or 2xx");
        draft.spec.expect.status = each.collect::<Result<_, _>>().map_err(refusal)?;
        if draft.spec.expect.status.iter().all(|it| (300..400).contains(&it.first)) {
            draft.spec.http.redirects = 0;
        }
    }

    draft.spec.expect.body = row.get(Column::Text).map(str::to_owned);
    for label in row.get(Column::Labels).into_iter().flat_map(list) {
        let (name, value) = label.split_once(['=', ':']).unwrap_or((label, "true"));
        draft.spec.labels.insert(words(name), value.trim().to_owned());
    }

    if let Some(verb) = effects::in_path(url.path()) {
        draft.warnings.push(format!("it seems to {verb} something, and each check repeats that"));
    }
    Ok(draft)
}

fn has_thousands(cell: &str) -> bool {
    cell.split_once('.')
        .is_some_and(|(_, end)| end.bytes().take_while(u8::is_ascii_digit).count() == 3)
}

fn list(cell: &str) -> impl Iterator<Item = &str> {
    cell.split([',', ';', '|']).map(str::trim).filter(|item| !item.is_empty())
}

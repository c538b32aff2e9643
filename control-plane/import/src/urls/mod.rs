//! Converts a plain list of URLs, a spreadsheet, or another monitoring tool's CSV or JSON export.
//!
//! | Step | Modules |
//! |---|---|
//! | Split the file into rows | `table`, `records`, `plain`, `markers` |
//! | Recognise the columns and their units | `header`, `number` |
//! | Convert each row | `target`, `http` |

mod header;
mod http;
mod markers;
mod number;
mod plain;
mod records;
mod table;
mod target;
#[cfg(test)]
mod tests;

use crate::draft::{Draft, DurationValue};
use crate::imported::{ImportOutput, display_title};
use crate::lenient;
use crate::name::{make_unique, slugify, slugify_address, to_kebab_case, with_hash_suffix};
use anyhow::Result;
use header::{Column, Dialect, Header, normalise};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde_json::json;
use std::collections::BTreeSet;
use table::{Row, Table};

/// Converts the URL list in `text`, which was read from `file_name`.
pub fn convert(text: &str, file_name: &str) -> Result<ImportOutput> {
    import_into(text, file_name, ImportOutput::default())
}

/// A row that can be converted.
struct ValidRow<'a> {
    row: &'a Row,
    name: String,
    target: String,
}

pub(crate) fn import_into(
    text: &str,
    file_name: &str,
    mut output: ImportOutput,
) -> Result<ImportOutput> {
    let Table { header, rows, row_noun } = Table::parse(text, file_name, &mut output)?;
    let location = |row: &Row| format!("{row_noun} {}", row.line);

    // A name depends on all other rows. Convert each row twice, because keeping every draft in the
    // meantime would take several kilobytes per row.
    let mut valid_rows = Vec::new();
    let mut seen_checks = BTreeSet::new();
    for row in &rows {
        match convert_row(row, &header) {
            Ok(draft) if !record_check(&draft.spec, &mut seen_checks) => {
                output.skip(&location(row), "duplicate of an earlier URL");
            }
            Ok(Draft { spec, .. }) => {
                valid_rows.push(ValidRow { row, name: spec.name, target: spec.target });
            }
            Err(reason) => output.skip(&location(row), reason),
        }
    }

    let names: Vec<_> =
        valid_rows.iter().map(|valid| (valid.name.clone(), valid.target.as_str())).collect();
    for (name, ValidRow { row, .. }) in make_unique(&names).into_iter().zip(valid_rows) {
        let draft = convert_row(row, &header)
            .map(|draft| Draft { former_names: former_names(row, &draft.spec), ..draft });
        output.add_named_monitor(&name, &location(row), draft);
    }
    Ok(output)
}

/// Records a row's check. Returns `false` if an earlier row with the same name sends the same request,
/// and this row expects nothing new from the response.
fn record_check(spec: &MonitorSpec, seen_checks: &mut BTreeSet<String>) -> bool {
    let MonitorSpec { name, title, kind, target, enabled, http, expect, assert, dns, .. } = spec;
    let request = json!([
        name,
        title,
        enabled,
        kind,
        target,
        http.method,
        http.headers,
        http.body,
        dns.record
    ]);
    let is_new_request = seen_checks.insert(request.to_string());
    if expect.body.is_none() && expect.body_without.is_none() && assert.is_empty() {
        return is_new_request;
    }
    seen_checks.insert(json!([request, expect.body, expect.body_without, assert]).to_string())
}

/// Returns the names that an earlier import may have given the row's monitor, because other rows had
/// the same name or the name column wasn't recognised.
fn former_names(row: &Row, spec: &MonitorSpec) -> Vec<String> {
    let url = row.get(Column::Url).and_then(target::parse_url);
    let url = url.map_or_else(|| spec.target.clone(), |(text, _)| text);
    let names = [spec.name.clone(), name_from_target(&url)];
    let names = names.into_iter().chain(row.first_text.as_deref().map(slugify));
    names.flat_map(|name| [with_hash_suffix(&name, &url), name]).collect()
}

fn name_from_target(target: &str) -> String {
    let url = target::parse_address(target).filter(|_| target.contains("://"));
    let Some(url) = url else { return slugify_address(target) };
    let name = slugify_address(&format!("{}{}", url.host_str().unwrap_or_default(), url.path()));
    // Hash the URL into the name, so that the name stays stable if a line with a different query is
    // added.
    if url.query().is_some() { with_hash_suffix(&name, target) } else { name }
}

fn convert_row(row: &Row, header: &Header) -> Result<Draft, String> {
    let mut draft = target::create_draft(row, header.dialect)?;
    let name = row.get(Column::Name);
    draft.spec.name = name.map_or_else(|| name_from_target(&draft.spec.target), slugify_address);
    draft.spec.title = name.and_then(display_title);

    let read_duration = |column, noun: &str| {
        let parse = |cell| {
            number::parse_duration(cell, header.units.get(&column).copied())
                .map(DurationValue::Literal)
                .map_err(|error| format!("the {noun} `{cell}` {error}"))
        };
        row.get(column).map(parse).transpose()
    };
    let kind = draft.spec.kind;
    draft.set_interval_and_timeout(
        read_duration(Column::Interval, "interval")?,
        read_duration(Column::Timeout, "timeout")?.filter(|_| kind != Kind::Heartbeat),
    );

    if kind == Kind::Http {
        http::apply(row, header, &mut draft)?;
    } else if let Some(column) = http::content_column(row)
        && header.dialect == Dialect::Spreadsheet
    {
        let heading = header.heading(column);
        draft.pause(&format!("the column `{heading}`, which only applies to HTTP checks"));
    }
    if let Some(cell) = row.get(Column::RecordType).filter(|_| kind == Kind::Dns) {
        draft.spec.dns.record = lenient::from_value(&json!(cell))
            .ok_or_else(|| format!("the record type `{cell}` is not supported"))?;
    }
    if read_flag(row, header, Column::IgnoreTls)? == Some(true)
        || read_flag(row, header, Column::VerifyTls)? == Some(false)
    {
        draft.disable_tls_verification();
    }
    if let Some(index) = row.unsupported_setting {
        let heading = &header.headings[index];
        draft.pause(&format!(
            "the column `{heading}`: rename it to a supported heading, such as `expected status`, \
             `text` or `http password`, or remove it if it doesn't affect the check"
        ));
    }

    apply_state(row, header, &mut draft)?;
    let labels = &mut draft.spec.labels;
    labels.extend(row.get(Column::Group).map(|group| ("group".to_owned(), slugify(group))));
    for label in row.get(Column::Labels).into_iter().flat_map(split_list) {
        let (name, value) = label.split_once(['=', ':']).unwrap_or((label, "true"));
        labels.insert(to_kebab_case(name), value.trim().to_owned());
    }
    Ok(draft)
}

/// Disables the monitor if the row is paused in the source.
fn apply_state(row: &Row, header: &Header, draft: &mut Draft) -> Result<(), String> {
    let status = row.get(Column::Status).unwrap_or_default();
    let is_running = match normalise(status).as_str() {
        "0" if header.dialect == Dialect::UptimeRobot => false,
        // These are results of the latest check, or status codes.
        "" | "down" | "false" | "offline" | "seems-down" | "looks-down" | "not-checked-yet"
        | "pending" | "initializing" | "degraded" | "maintenance" | "unknown" => true,
        other if other.contains(|c: char| c.is_ascii_digit()) => true,
        _ => parse_flag(status).unwrap_or_else(|| {
            draft.add_omission(format!(
                "the status `{status}`, which is not an HTTP status code or a state such as Paused"
            ));
            true
        }),
    };
    draft.spec.enabled &= is_running
        && read_flag(row, header, Column::Enabled)? != Some(false)
        && read_flag(row, header, Column::Paused)? != Some(true);
    Ok(())
}

fn read_flag(row: &Row, header: &Header, column: Column) -> Result<Option<bool>, String> {
    let Some(cell) = row.get(column) else { return Ok(None) };
    let heading = header.heading(column);
    // A state such as "Active" means the same under a `Paused` heading as under an `Enabled` one.
    let flag = match parse_state(cell) {
        Some(is_running) => Some(is_running != (column == Column::Paused)),
        None => parse_flag(cell),
    };
    flag.map(Some).ok_or_else(|| format!("`{heading}` is `{cell}`, but must be true or false"))
}

/// Parses a state, or a Boolean as spreadsheets write it in common languages.
fn parse_flag(cell: &str) -> Option<bool> {
    match cell.to_lowercase().as_str() {
        "t" | "x" | "✓" | "✔" | "wahr" | "vrai" | "verdadero" | "ja" | "oui" | "sí" => {
            Some(true)
        }
        "f" | "falsch" | "faux" | "falso" | "nein" | "non" => Some(false),
        _ => parse_state(cell).or_else(|| lenient::from_value(&json!(cell))),
    }
}

/// Returns whether a monitor in the given state is running.
fn parse_state(cell: &str) -> Option<bool> {
    match cell.to_lowercase().as_str() {
        "active" | "enabled" | "started" | "running" | "up" | "ok" | "online" | "live" => {
            Some(true)
        }
        "paused" | "inactive" | "disabled" | "stopped" | "suspended" | "archived" => Some(false),
        _ => None,
    }
}

fn split_list(cell: &str) -> impl Iterator<Item = &str> {
    cell.split([',', ';', '|']).map(str::trim).filter(|item| !item.is_empty())
}

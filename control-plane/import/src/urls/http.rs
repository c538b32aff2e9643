//! Converts the columns that describe an HTTP request and its expected response.

use super::header::{Column, Dialect, Header, normalise};
use super::number::Number;
use super::table::Row;
use super::target::CheckType;
use super::{read_flag, split_list};
use crate::draft::Draft;
use crate::{json_path, lenient, side_effects};
use hyperverge_protocol::monitor::{Auth, Basic, Kind, Method, StatusRange};
use serde_json::json;
use std::collections::BTreeMap;
use url::Url;

pub(super) fn apply(row: &Row, header: &Header, draft: &mut Draft) -> Result<(), String> {
    apply_request(row, draft);
    apply_status(row, header.dialect, draft)?;
    if read_flag(row, header, Column::FollowRedirects)? == Some(false) {
        draft.spec.http.redirects = 0;
    }

    let check_type = row.get(Column::Type).and_then(|cell| CheckType::parse(cell, header.dialect));
    // UptimeRobot only uses the keyword of a Keyword monitor.
    if header.dialect != Dialect::UptimeRobot
        || check_type != Some(CheckType::Supported(Kind::Http))
    {
        apply_keyword(row, draft);
    }
    draft.expect_body_text(row.get(Column::ForbiddenKeyword).unwrap_or_default(), false);
    apply_expected_value(row, draft);
    if check_type == Some(CheckType::Keyword) && content_column(row).is_none() {
        draft.pause("the keyword, which is missing from the list: set `expect.body`");
    }
    Ok(())
}

/// Returns a column in which the row has an expectation about the response's content.
pub(super) fn content_column(row: &Row) -> Option<Column> {
    [Column::Keyword, Column::ForbiddenKeyword, Column::ExpectedValue, Column::JsonPath]
        .into_iter()
        .find(|column| row.get(*column).is_some())
}

fn apply_request(row: &Row, draft: &mut Draft) {
    if let Some(cell) = row.get(Column::Method) {
        let method = lenient::from_value(&json!(cell));
        match method {
            Some(Method::Get | Method::Head | Method::Options) => {}
            Some(_) => draft.pause(&format!(
                "repeating a {cell} request, which may change data: remove `enabled: false` if \
                 that is safe"
            )),
            None => draft.pause(&format!("the method `{cell}`")),
        }
        draft.spec.http.method = method.unwrap_or_default();
    }
    match row.get(Column::Headers).map(parse_headers) {
        Some(Some(headers)) => draft.spec.http.headers = headers,
        Some(None) => draft.pause("the headers: use a JSON object, or one `Name: value` per line"),
        None => {}
    }

    draft.spec.http.body = row.get(Column::Body).map(str::to_owned);
    draft.spec.http.auth = row.get(Column::Username).map(|username| {
        let password = row.get(Column::Password).unwrap_or_default().to_owned();
        Auth::Basic(Basic { username: username.to_owned(), password })
    });

    let url = Url::parse(&draft.spec.target).ok();
    if let Some(verb) = url.and_then(|url| side_effects::mutating_verb_in_path(url.path())) {
        draft.pause(&format!(
            "repeating a request that may have side effects ({verb}): remove `enabled: false` if \
             that is safe"
        ));
    }
}

fn parse_headers(cell: &str) -> Option<BTreeMap<String, String>> {
    if cell.starts_with(['{', '[']) {
        return lenient::from_value(&serde_json::from_str(cell).ok()?);
    }
    let parse_line = |line: &str| {
        // Reject several headers on one line, because a value can contain any separator.
        let (name, value) = line.split_once(':').filter(|(_, value)| !value.contains(": "))?;
        Some((name.trim().to_owned(), value.trim().to_owned()))
    };
    cell.lines().map(parse_line).collect()
}

fn apply_status(row: &Row, dialect: Dialect, draft: &mut Draft) -> Result<(), String> {
    let has_digit = |text: &&str| text.contains(|c: char| c.is_ascii_digit());
    let status = row.get(Column::Status).filter(|_| dialect != Dialect::UptimeRobot);
    let Some(cell) = row.get(Column::ExpectedStatus).or(status.filter(has_digit)) else {
        return Ok(());
    };

    // Undo number formats such as `200,00`, but not a list such as `200,301`.
    let number = Number::parse(cell).filter(|number| number.value < 1_000.0);
    let text = number.map_or_else(|| cell.replace('–', "-"), |number| number.value.to_string());
    let text = text.replace(" - ", "-").replace(['[', ']', '"', '/'], " ");
    // Words may follow a code, as in `200 OK`, but a leading word such as "not" changes its meaning.
    let codes = split_list(&text).flat_map(|item| {
        let mut words = item.split_whitespace();
        let first = words.next();
        first.into_iter().chain(words.filter(has_digit))
    });
    let ranges: Result<Vec<StatusRange>, _> = codes.map(str::parse).collect();
    match ranges {
        Ok(ranges) if ranges.is_empty() => {}
        Ok(ranges) => {
            if ranges.iter().all(|range| (300..400).contains(&range.first)) {
                draft.spec.http.redirects = 0;
            }
            draft.spec.expect.status = ranges;
        }
        Err(_) if super::parse_flag(cell) == Some(true) && !has_digit(&cell) => {}
        Err(_) => {
            return Err(format!(
                "the status `{cell}` must be an HTTP status code or range, such as 200 or 2xx"
            ));
        }
    }
    Ok(())
}

fn apply_keyword(row: &Row, draft: &mut Draft) {
    let Some(keyword) = row.get(Column::Keyword) else { return };
    let keyword_type = row.get(Column::KeywordType).unwrap_or_default();
    let condition = normalise(keyword_type).replace('-', "");
    let condition = ["alert", "when", "if", "keyword"]
        .into_iter()
        .fold(condition.as_str(), |rest, word| rest.trim_start_matches(word));
    // UptimeRobot's "exists" and "not exists" say when to alert, not what a healthy page contains.
    let must_contain = match condition {
        "" | "2" | "notexists" | "notexist" | "doesnotexist" | "contains" => true,
        "1" | "exists" | "exist" | "notcontains" | "doesnotcontain" => false,
        _ => {
            draft.pause(&format!(
                "the keyword type `{keyword_type}`: use `contains` or `not contains`"
            ));
            return;
        }
    };

    let case = normalise(row.get(Column::KeywordCase).unwrap_or_default());
    if case == "1" || case.ends_with("insensitive") {
        let escape =
            |c: char| if r"\.+*?()|[]{}^$".contains(c) { format!("\\{c}") } else { c.into() };
        let pattern = format!("(?i){}", keyword.chars().map(escape).collect::<String>());
        let negation = if must_contain { "" } else { "!" };
        draft.spec.assert.push(format!("{negation}response.body.matches({})", json!(pattern)));
    } else {
        draft.expect_body_text(keyword, must_contain);
    }
}

/// Converts Checkmate's comparison of the body, or of one JSON field, with an expected value.
fn apply_expected_value(row: &Row, draft: &mut Draft) {
    let path = row.get(Column::JsonPath);
    let expected = row.get(Column::ExpectedValue);
    let actual = match path.map(json_path::to_cel) {
        None => "response.body".to_owned(),
        Some(Some(field)) if expected.is_some() => format!("string({field})"),
        Some(_) => return draft.pause("the JSON path: rewrite it as an `assert` expression"),
    };
    let Some(expected) = expected else { return };

    let literal = json!(expected);
    match normalise(row.get(Column::MatchMethod).unwrap_or("equal")).trim_end_matches('s') {
        "include" | "contain" if path.is_none() => draft.expect_body_text(expected, true),
        "include" | "contain" => draft.spec.assert.push(format!("{actual}.contains({literal})")),
        "equal" => draft.spec.assert.push(format!("{actual} == {literal}")),
        "regex" => draft.spec.assert.push(format!("{actual}.matches({literal})")),
        _ => draft.pause("the match method: use `equal`, `include` or `regex`"),
    }
}

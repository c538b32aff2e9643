//! Writes test results as JUnit XML, with one test case per monitor.

use super::report::{Counts, Report, State, reasons, word};
use crate::print::plain_lines;
use anyhow::{Context, Result};
use hyperverge_api_types::{CheckResult, TestedMonitor};
use std::path::Path;

/// Writes the report to `file`. If the run didn't complete, `error` is added as a separate test
/// case.
pub(super) fn write(file: &Path, report: &Report, error: Option<&str>) -> Result<()> {
    let folder = file.parent().unwrap_or(Path::new(""));
    std::fs::create_dir_all(folder)
        .and_then(|()| std::fs::write(file, document(report, error)))
        .with_context(|| format!("writing {}", file.display()))
}

fn document(report: &Report, error: Option<&str>) -> String {
    let mut items: Vec<_> = report.items.iter().collect();
    items.sort_by_key(|item| &item.name);
    let mut cases: Vec<_> = items.into_iter().map(monitor).collect();
    let error_case = |text| case("hyperverge test", 0, &element("error", text, text));
    cases.extend(error.map(error_case));

    let Counts { failed, skipped, .. } = report.counts();
    let (tests, errors) = (cases.len(), usize::from(error.is_some()));
    let counts = format!(r#"tests="{tests}" failures="{failed}" errors="{errors}""#);
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuites {counts}>
  <testsuite name="hyperverge" {counts} skipped="{skipped}">
{}  </testsuite>
</testsuites>
"#,
        cases.concat()
    )
}

fn monitor(item: &TestedMonitor) -> String {
    let reasons = reasons(item).join("\n");
    let content = match State::of(item) {
        State::Up => String::new(),
        State::Failed => element("failure", &format!("{}: {}", word(item), item.target), &reasons),
        State::Skipped => element("skipped", &reasons, ""),
    };
    let millis = |result: &CheckResult| result.ended_at.0.saturating_sub(result.started_at.0);
    let slowest = item.check.iter().flat_map(|check| &check.items).map(millis).max();
    case(&item.name, slowest.unwrap_or(0).max(0), &content)
}

fn case(name: &str, millis: i64, content: &str) -> String {
    let (name, time) = (escaped(name), format!("{}.{:03}", millis / 1_000, millis % 1_000));
    format!(
        "    <testcase classname=\"hyperverge\" name=\"{name}\" time=\"{time}\">{content}</testcase>\n"
    )
}

fn element(tag: &str, message: &str, text: &str) -> String {
    format!(r#"<{tag} message="{}">{}</{tag}>"#, escaped(message), escaped(text))
}

/// Escapes `text` for XML, replacing characters that XML can't represent: most control characters,
/// U+FFFE and U+FFFF.
fn escaped(text: &str) -> String {
    let text = plain_lines(text).replace(['\u{fffe}', '\u{ffff}'], " ");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::super::report::tests::tested;
    use super::*;

    #[test]
    fn document_counts_cases_and_escapes_text() {
        let items = vec![tested("shop", Some("down")), tested("api", Some("up"))];
        let text = document(&Report { items, ..Report::default() }, Some("\"<\u{1b}\u{ffff}>"));
        for part in [
            r#"tests="3" failures="1" errors="1" skipped="0""#,
            r#"name="api" time="0.000"></testcase>"#,
            r#"<failure message="down: https://shop.example/?a&amp;b">"#,
            r#"<error message="&quot;&lt;  &gt;">"#,
        ] {
            assert!(text.contains(part), "{part} is not in {text}");
        }
    }
}

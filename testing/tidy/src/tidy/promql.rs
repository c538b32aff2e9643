//! Extracts the metric names from a PromQL expression.
//!
//! This is a simple tokeniser that is sufficient for this repository's rules and dashboards. It
//! skips words that can't be metrics: those inside `{}`, `[]` or quotes, those before a `(`, and
//! the label lists after keywords such as `by` and `on`.

const KEYWORDS: [&str; 14] = [
    "and",
    "atan2",
    "bool",
    "by",
    "end",
    "group_left",
    "group_right",
    "ignoring",
    "inf",
    "nan",
    "offset",
    "on",
    "or",
    "start",
];
const MORE_KEYWORDS: [&str; 2] = ["unless", "without"];
/// Keywords that are followed by a parenthesised list of labels.
const LABEL_LIST_KEYWORDS: [&str; 6] =
    ["by", "without", "on", "ignoring", "group_left", "group_right"];

/// Returns the metric names in `expression` in order of appearance, including duplicates.
pub(super) fn extract_metrics(expression: &str) -> Vec<&str> {
    let mut metrics = Vec::new();
    let mut rest = expression;
    let mut expect_label_list = false;
    while let Some(first_char) = rest.chars().next() {
        if is_name_start(first_char) {
            let end = rest.find(|c| !is_name_char(c)).unwrap_or(rest.len());
            let (word, tail) = rest.split_at(end);
            rest = tail;
            let lowercase_word = word.to_ascii_lowercase();
            let is_keyword = KEYWORDS.contains(&lowercase_word.as_str())
                || MORE_KEYWORDS.contains(&lowercase_word.as_str());
            expect_label_list = LABEL_LIST_KEYWORDS.contains(&lowercase_word.as_str());

            // A word followed by `(`, `by` or `without` is a function, as in `sum (x)` and
            // `sum by (y) (x)`.
            let next = tail.trim_start();
            let is_function =
                next.starts_with('(') || next.starts_with("by") || next.starts_with("without");
            if !is_keyword && !is_function {
                metrics.push(word);
            }
            continue;
        }

        rest = match first_char {
            '{' => skip_past(rest, '}'),
            '[' => skip_past(rest, ']'),
            '(' if expect_label_list => skip_past(rest, ')'),
            '"' | '\'' => skip_past(&rest[1..], first_char),
            // Skip a number together with any letters in it, as in `5m`, `1e3` and `0x1f`.
            '0'..='9' | '.' => {
                &rest[rest.find(|c: char| !is_name_char(c) && c != '.').unwrap_or(rest.len())..]
            }
            other => &rest[other.len_utf8()..],
        };
        expect_label_list = expect_label_list && first_char.is_whitespace();
    }
    metrics
}

fn skip_past(text: &str, delimiter: char) -> &str {
    text.find(delimiter).map_or("", |end| &text[end + delimiter.len_utf8()..])
}

fn is_name_start(c: char) -> bool {
    c.is_ascii_alphabetic() || c == '_' || c == ':'
}

fn is_name_char(c: char) -> bool {
    is_name_start(c) || c.is_ascii_digit()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn promql_parser_extracts_only_metric_names() {
        let cases: [(&str, &[&str]); 6] = [
            ("up == 0", &["up"]),
            ("sum by (region) (rate(probe_total{kind=\"http\"}[5m])) > 1e3", &["probe_total"]),
            (
                "sum(rate(a_total[1h])) by (region) / on (region) group_left (x) b_total",
                &["a_total", "b_total"],
            ),
            (
                "histogram_quantile(0.99, sum(rate(d_seconds_bucket[5m])) by (le))",
                &["d_seconds_bucket"],
            ),
            ("a_total offset 5m unless b_total", &["a_total", "b_total"]),
            ("label_replace(a_total, \"x\", \"$1\", \"y\", \"(.*)\")", &["a_total"]),
        ];
        for (expression, metrics) in cases {
            assert_eq!(extract_metrics(expression), metrics, "{expression}");
        }
    }
}

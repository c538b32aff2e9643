//! Markdown result tables and performance goals.

use std::fmt::Write;

/// A performance goal and whether it was met.
#[derive(Debug)]
pub(crate) struct Goal {
    name: String,
    expected: String,
    actual: String,
    pub(crate) met: bool,
}

/// Renders the goals as a Markdown table.
pub(crate) fn render_goals(goals: &[Goal]) -> String {
    let mut table = Table::new("goals", &["", "goal", "reached", "met"]);
    for goal in goals {
        let met = if goal.met { "yes" } else { "**no**" };
        table.add_row([
            goal.name.clone(),
            goal.expected.clone(),
            goal.actual.clone(),
            met.to_owned(),
        ]);
    }
    table.to_markdown()
}

/// A result table with a title, notes and goals.
#[derive(Debug, Default)]
pub(crate) struct Table {
    title: String,
    header: Vec<&'static str>,
    rows: Vec<Vec<String>>,
    notes: Vec<String>,
    pub(crate) goals: Vec<Goal>,
}

impl Table {
    pub(crate) fn new(title: impl Into<String>, header: &[&'static str]) -> Self {
        Self { title: title.into(), header: header.to_vec(), rows: Vec::new(), ..Self::default() }
    }

    pub(crate) fn add_row(&mut self, cells: impl IntoIterator<Item = String>) {
        self.rows.push(cells.into_iter().collect());
    }

    pub(crate) fn add_note(&mut self, note: impl Into<String>) {
        self.notes.push(note.into());
    }

    /// Records a goal and whether the measurement met it.
    pub(crate) fn add_goal(
        &mut self,
        name: impl Into<String>,
        expected: &str,
        actual: String,
        met: bool,
    ) {
        self.goals.push(Goal { name: name.into(), expected: expected.to_owned(), actual, met });
    }

    pub(crate) fn to_markdown(&self) -> String {
        let mut out = format!("## {}\n\n| {} |\n", self.title, self.header.join(" | "));
        let _ok = writeln!(out, "|{}", "---|".repeat(self.header.len()));
        for row in &self.rows {
            let _ok = writeln!(out, "| {} |", row.join(" | "));
        }
        for note in &self.notes {
            let _ok = write!(out, "\n{note}\n");
        }
        out
    }
}

/// Formats `value` with `digits` decimal places.
pub(crate) fn format_decimal(value: f64, digits: usize) -> String {
    format!("{value:.digits$}")
}

/// Formats the median of `values`, followed by their minimum and maximum.
pub(crate) fn format_spread(values: &[f64], digits: usize) -> String {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    match sorted.as_slice() {
        [] => "none".to_owned(),
        [value] => format_decimal(*value, digits),
        [low, .., high] => format!(
            "{} ({} to {})",
            format_decimal(median(values), digits),
            format_decimal(*low, digits),
            format_decimal(*high, digits)
        ),
    }
}

/// Returns the median of `values`.
pub(crate) fn median(values: &[f64]) -> f64 {
    crate::tally::quantile(values.iter().copied(), 0.5)
}

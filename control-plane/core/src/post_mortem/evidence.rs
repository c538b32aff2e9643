//! Writes the evidence of an incident: a failed check with its answer, beside a successful one.

use super::markdown::{head, inline, quote, row};

/// A failed check and a successful one, as texts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evidence {
    /// No region was healthy, so the successful check is from before the failure.
    pub is_healthy_earlier: bool,
    /// The name of each fact, and its value in the failed and in the successful check.
    pub facts: Vec<(&'static str, [String; 2])>,
    /// Names and values of the failed answer's headers.
    pub headers: Vec<(String, String)>,
    /// The beginning of the failed answer.
    pub sample: Option<String>,
}

impl Evidence {
    /// The names of the columns of [`Self::facts`].
    pub fn columns(&self) -> [&'static str; 3] {
        ["What", "Failed", if self.is_healthy_earlier { "Before the failure" } else { "Healthy" }]
    }
}

pub(super) fn section(evidence: &Evidence) -> String {
    let mut text = "## Evidence\n\n".to_owned() + &head(evidence.columns());
    for (name, [failed, healthy]) in &evidence.facts {
        text += &row([name, &inline(failed), &inline(healthy)]);
    }
    if !evidence.headers.is_empty() {
        text += "\n### Headers of the failed answer\n\n";
        text += &head(["Header", "Value"]);
        for (name, value) in &evidence.headers {
            text += &row([&inline(name), &inline(value)]);
        }
    }
    if let Some(sample) = &evidence.sample {
        text += "\n### Beginning of the failed answer\n\n";
        text += &quote(sample);
    }
    text + "\n"
}

//! Renders the evidence section, which compares a failed check and its response with a successful
//! check.

use super::markdown::{head, inline, quote, row};

/// A failed check and a successful check, formatted for display.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evidence {
    /// Whether the successful check predates the failure, because no region was healthy during the
    /// incident.
    pub is_healthy_earlier: bool,
    /// Table rows, each with a label and the values from the failed and successful checks.
    pub facts: Vec<(&'static str, [String; 2])>,
    /// Header names and values from the failed response.
    pub headers: Vec<(String, String)>,
    /// The start of the failed response's body.
    pub sample: Option<String>,
}

impl Evidence {
    /// Returns the column headings for [`Self::facts`].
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

//! Size-limited response headers of failed HTTP checks.
//!
//! The agent removes cookies and secrets beforehand (see `agent/core/src/secrets/`).

use crate::limits::{ANSWER_HEADERS, ANSWER_HEADERS_BYTES};
use crate::probes::cut;
use crate::wire;
use serde::{Deserialize, Serialize};

/// An HTTP response header.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AnswerHeader {
    /// The header name, in lower case.
    pub name: String,
    pub value: String,
}

impl AnswerHeader {
    /// Collects headers in order, up to the count and size limits. A header that does not fit is
    /// skipped, so that shorter headers after it are still included.
    pub fn bounded(headers: &mut dyn Iterator<Item = Self>) -> Vec<Self> {
        let (mut kept, mut room) = (Vec::new(), ANSWER_HEADERS_BYTES);
        for header in headers {
            if kept.len() == ANSWER_HEADERS {
                break;
            }
            if let Some(left) = room.checked_sub(header.name.len() + header.value.len()) {
                room = left;
                kept.push(header);
            }
        }
        kept
    }

    fn new(name: &str, value: &str) -> Self {
        Self { name: cut(name), value: cut(value) }
    }

    /// Converts headers to the wire format, enforcing the limits.
    pub fn to_wire(headers: &[Self]) -> Vec<wire::AnswerHeader> {
        let kept = Self::bounded(&mut headers.iter().map(|one| Self::new(&one.name, &one.value)));
        kept.into_iter().map(|Self { name, value }| wire::AnswerHeader { name, value }).collect()
    }

    /// Converts headers from the wire format, enforcing the limits.
    pub fn from_wire(headers: &[wire::AnswerHeader]) -> Vec<Self> {
        Self::bounded(&mut headers.iter().map(|one| Self::new(&one.name, &one.value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_are_cut_to_their_number_and_bytes() {
        let short = AnswerHeader::new("via", "1.1 edge");
        assert_eq!(AnswerHeader::to_wire(&vec![short.clone(); 100]).len(), ANSWER_HEADERS);

        let long = AnswerHeader { name: "link".into(), value: "\u{e4}".repeat(5_000) };
        let sent = AnswerHeader::to_wire(&[vec![long; 20], vec![short.clone()]].concat());
        let bytes: usize = sent.iter().map(|one| one.name.len() + one.value.len()).sum();
        assert!((ANSWER_HEADERS_BYTES / 2..=ANSWER_HEADERS_BYTES).contains(&bytes), "{bytes}");
        assert_eq!(AnswerHeader::from_wire(&sent).last(), Some(&short));
    }
}

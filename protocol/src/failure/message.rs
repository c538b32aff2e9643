//! Builds a failure's message together with its details, so that the two always agree.

use super::{Context, FailureDetails, Observed};
use crate::egress::EgressViolation;
use crate::limits::MAX_MESSAGE_BYTES;
use crate::outcome::node::{node_name, node_suffix, truncate_with_ellipsis};
use std::fmt::Display;
use std::ops::Range;

/// A failure message under construction. A plain string converts to a message with empty details.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FailureMessage {
    pub text: String,
    pub metadata: Box<MessageMetadata>,
}

/// Structured details and redaction hints that accompany a failure message.
///
/// This contains offsets into the text, so only edit the text through [`FailureMessage`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MessageMetadata {
    pub details: FailureDetails,
    /// The parts of the message that may contain secrets. Never sent to the control plane, because
    /// the agent redacts the message itself.
    pub(crate) untrusted_parts: UntrustedParts,
}

/// The parts of a message that came from the target, and so may contain secrets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum UntrustedParts {
    /// Any part of the message. This is the default so that new messages are redacted too.
    #[default]
    Anywhere,
    /// Everything from this byte offset onwards.
    FromOffset(usize),
    /// The strings that an assertion read, in message order.
    AssertionValues(Vec<QuotedValue>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct QuotedValue {
    /// The value's source, such as `response.json().token`.
    pub(crate) path: String,
    pub(crate) range: Range<usize>,
}

impl UntrustedParts {
    /// Updates the offsets after the text has been edited.
    pub(crate) fn map_offsets(&mut self, map: impl Fn(usize) -> usize) {
        match self {
            Self::Anywhere => {}
            Self::FromOffset(start) => *start = map(*start),
            Self::AssertionValues(values) => {
                for value in values {
                    value.range = map(value.range.start)..map(value.range.end);
                }
            }
        }
    }
}

impl FailureMessage {
    /// Describes a value that differs from what the monitor expects.
    pub fn mismatch(observed: Observed, expected: impl Display) -> Self {
        Self::from(observed).append(&format!(", expected {expected}"))
    }

    /// Creates a message whose text isn't searched for credentials. Appended text is still searched,
    /// and the monitor's known secrets are masked everywhere.
    pub fn trusted(text: impl Into<String>) -> Self {
        let mut message = Self::from(text.into());
        message.metadata.untrusted_parts = UntrustedParts::FromOffset(message.text.len());
        message
    }

    /// Flags part of a [`Self::trusted`] message as possibly containing credentials. `data` is that
    /// part: a DNS record or a body pattern.
    ///
    /// Redaction starts at the first `: ` or ` (` in `data`, so that a plain `name=value` stays
    /// readable.
    #[must_use]
    pub fn quoting(mut self, data: &str) -> Self {
        let separator = [": ", " ("].iter().filter_map(|separator| data.find(separator)).min();
        if let (UntrustedParts::FromOffset(start), Some(separator)) =
            (&mut self.metadata.untrusted_parts, separator)
        {
            *start = self.text.find(data).map_or(0, |offset| offset + separator).min(*start);
        }
        self
    }

    /// Creates an assertion's failure message. Data from the target must only be added with
    /// [`Self::append_value`].
    pub fn assertion(text: impl Into<String>) -> Self {
        let mut message = Self::from(text.into());
        message.metadata.untrusted_parts = UntrustedParts::AssertionValues(Vec::new());
        message
    }

    /// Appends the string that an assertion read from `path`.
    #[must_use]
    pub fn append_value(mut self, path: &str, value: &str) -> Self {
        if let UntrustedParts::AssertionValues(values) = &mut self.metadata.untrusted_parts {
            let start = self.text.len();
            values.push(QuotedValue { path: path.to_owned(), range: start..start + value.len() });
        }
        self.append(value)
    }

    #[must_use]
    pub fn append(mut self, suffix: &str) -> Self {
        // Also append to a schema violation's details, because alerts show its full text, including
        // any suffix.
        if let Some(Observed::SchemaViolation { problem }) = &mut self.metadata.details.observed {
            problem.push_str(suffix);
        }
        self.text.push_str(suffix);
        self
    }

    /// Adds a prefix, which must not contain data received from the target.
    #[must_use]
    pub fn prepend(mut self, prefix: &str) -> Self {
        self.text.insert_str(0, prefix);
        match &mut self.metadata.untrusted_parts {
            parts @ UntrustedParts::AssertionValues(_) => {
                parts.map_offsets(|offset| offset + prefix.len())
            }
            parts => *parts = UntrustedParts::FromOffset(prefix.len()),
        }
        self
    }

    /// Records which part of the check failed.
    #[must_use]
    pub fn with_context(self, context: Context) -> Self {
        let mut message = self.prepend(&context.to_string());
        message.metadata.details.context.insert(0, context);
        message
    }

    /// Records which server responded, shortening the text if necessary to make room.
    #[must_use]
    pub fn with_node(mut self, node: &str) -> Self {
        let node = node_name(node);
        let suffix = node_suffix(&node);
        self.text = truncate_with_ellipsis(&self.text, MAX_MESSAGE_BYTES - suffix.len());
        self.metadata.details.node = (!node.is_empty()).then_some(node);
        self.truncated().append(&suffix)
    }

    /// Records the destination that the egress policy blocked.
    #[must_use]
    pub fn with_blocked_destination(mut self, destination: impl Display) -> Self {
        self.metadata.details.blocked_destination = Some(destination.to_string());
        self
    }

    /// Limits the text to [`MAX_MESSAGE_BYTES`].
    #[must_use]
    pub fn truncated(mut self) -> Self {
        self.text.truncate(self.text.floor_char_boundary(MAX_MESSAGE_BYTES));
        self.metadata.untrusted_parts.map_offsets(|offset| self.text.floor_char_boundary(offset));
        self
    }
}

impl From<String> for FailureMessage {
    fn from(text: String) -> Self {
        Self { text, metadata: Box::default() }
    }
}

impl From<&str> for FailureMessage {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<Observed> for FailureMessage {
    fn from(observed: Observed) -> Self {
        let mut message = Self::from(observed.to_string());
        message.metadata.details.observed = Some(observed);
        message
    }
}

impl From<&EgressViolation> for FailureMessage {
    fn from(violation: &EgressViolation) -> Self {
        let message = Self::from(violation.to_string());
        match violation {
            EgressViolation::NotPublic(address) => message.with_blocked_destination(address),
            // Metadata services can never be allowed, so don't record a destination for the user to
            // allow.
            EgressViolation::Metadata(_) | EgressViolation::MetadataName(_) => message,
        }
    }
}

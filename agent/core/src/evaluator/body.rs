//! Response body rules: `expect.body`, `body_without` and `body_regex`.
//!
//! The body is converted to UTF-8 and searched as it streams in. It is only buffered if a regular
//! expression or assertion needs all of it.

use super::charset::CharsetDecoder;
use super::{BodyCapture, ResponseData, Violation};
use hyperverge_protocol::failure::FailureMessage;
use hyperverge_protocol::limits::MAX_SAMPLE_BYTES;
use hyperverge_protocol::monitor::{Aspect, MonitorSpec};
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::pattern::Pattern;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::redaction::excerpt;
use memchr::memmem::Finder;
use sha2::{Digest, Sha256};

/// Maximum number of characters of a search string to quote in a message.
const MAX_QUOTED_CHARS: usize = 80;

#[derive(Debug)]
pub(super) struct BodyRules {
    // Boxed because a `Finder` takes hundreds of bytes, and most monitors don't need one.
    required_text: Option<Box<Finder<'static>>>,
    forbidden_text: Option<Box<Finder<'static>>>,
    /// The compiled `body_regex`, and its source for use in messages.
    regex: Option<(Pattern, Box<str>)>,
    /// Whether an assertion needs the whole body.
    needs_full_body: bool,
    /// Whether to hash the body, so that the control plane can compare it across regions.
    needs_hash: bool,
}

impl BodyRules {
    pub(super) fn new(spec: &MonitorSpec, needs_full_body: bool) -> Result<Self, FieldProblem> {
        let expect = &spec.expect;
        let finder = |text: &Option<String>| {
            text.as_ref().map(|needle| Box::new(Finder::new(needle).into_owned()))
        };
        let regex = expect.body_regex.as_ref().map(|source| {
            Pattern::parse(source)
                .map(|pattern| (pattern, source.as_str().into()))
                .map_err(|error| FieldProblem::new("expect.body_regex", error.to_string()))
        });
        Ok(Self {
            required_text: finder(&expect.body),
            forbidden_text: finder(&expect.body_without),
            regex: regex.transpose()?,
            needs_full_body,
            needs_hash: spec.agree.contains(&Aspect::Body),
        })
    }

    pub(super) fn capture_mode(&self) -> BodyCapture {
        if self.needs_full_body || self.regex.is_some() {
            BodyCapture::Buffer
        } else if self.required_text.is_some() || self.forbidden_text.is_some() {
            BodyCapture::Search
        } else {
            BodyCapture::Count
        }
    }

    pub(super) fn reader(&self) -> BodyReader<'_> {
        let buffer_limit = match self.capture_mode() {
            BodyCapture::Buffer => usize::MAX,
            BodyCapture::Search | BodyCapture::Count => MAX_SAMPLE_BYTES,
        };
        BodyReader {
            required_search: self.required_text.as_deref().map(StreamingSearch::new),
            forbidden_search: self.forbidden_text.as_deref().map(StreamingSearch::new),
            buffer_limit,
            hasher: self.needs_hash.then(Box::default),
            ..BodyReader::sample_only()
        }
    }

    /// Checks the body rules. For a truncated body, the message notes that missing text may lie
    /// beyond the limit.
    pub(super) fn check_required(&self, response: &ResponseData<'_>) -> Result<(), Violation> {
        if let Some(text) = &self.required_text
            && !response.matches.has_required
        {
            return Err(no_match_violation(response, &format!("contain {}", quote(text.needle()))));
        }
        if let Some(text) = &self.forbidden_text
            && response.matches.has_forbidden
        {
            let text = quote(text.needle());
            let message = format!("response body contains the forbidden text {text}");
            return Err(Violation::fail(
                Reason::Body,
                FailureMessage::trusted(message).quoting(&text),
            ));
        }

        let Some((regex, source)) = &self.regex else { return Ok(()) };
        match regex.is_match(response.body) {
            Ok(true) => Ok(()),
            Ok(false) => {
                Err(no_match_violation(response, &format!("match {}", quote(source.as_bytes()))))
            }
            Err(_) => {
                let message =
                    "the body pattern exceeded the complexity limit for regular expressions";
                Err(Violation::fail(Reason::Body, FailureMessage::trusted(message)))
            }
        }
    }

    /// Warns if the body was truncated and the unread part could contain forbidden content.
    ///
    /// `negative_assertion` is the index of an assertion that forbids some content.
    pub(super) fn check_warnings(
        &self,
        response: &ResponseData<'_>,
        negative_assertion: Option<String>,
    ) -> Result<(), Violation> {
        let forbidden_description = match (&self.forbidden_text, negative_assertion) {
            _ if !response.is_truncated => return Ok(()),
            (Some(text), _) => format!("the forbidden text {}", quote(text.needle())),
            (None, Some(field)) => format!("content that fails `{field}`"),
            (None, None) => return Ok(()),
        };
        let message = format!(
            "response body was truncated, and the remainder may contain \
             {forbidden_description}{RAISE_LIMIT_HINT}"
        );
        Err(Violation::degraded(
            Reason::BodyTooLarge,
            FailureMessage::trusted(message).quoting(&forbidden_description),
        ))
    }
}

const RAISE_LIMIT_HINT: &str = "; increase `http.body_limit`";

fn quote(text: &[u8]) -> String {
    format!("\"{}\"", excerpt(&String::from_utf8_lossy(text), MAX_QUOTED_CHARS))
}

fn no_match_violation(response: &ResponseData<'_>, expectation: &str) -> Violation {
    if !response.is_truncated {
        return Violation::fail(
            Reason::Body,
            FailureMessage::trusted(format!("response body does not {expectation}"))
                .quoting(expectation),
        );
    }
    let message = format!(
        "response body was truncated, and the downloaded part does not \
         {expectation}{RAISE_LIMIT_HINT}"
    );
    Violation::fail(Reason::BodyTooLarge, FailureMessage::trusted(message).quoting(expectation))
}

/// Records which search strings were found in a body.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BodyMatches {
    /// Whether the `expect.body` string was found.
    pub has_required: bool,
    /// Whether the `expect.body_without` string was found.
    pub has_forbidden: bool,
}

/// Processes a body incrementally: counts bytes, searches for strings, and buffers as much as the
/// rules need.
#[derive(Debug)]
pub struct BodyReader<'a> {
    required_search: Option<StreamingSearch<'a>>,
    forbidden_search: Option<StreamingSearch<'a>>,
    decoder: CharsetDecoder,
    buffer_limit: usize,
    buffer: Vec<u8>,
    bytes_read: u64,
    is_truncated: bool,
    /// Boxed because the hasher is large and few monitors need it.
    hasher: Option<Box<Sha256>>,
}

impl<'a> BodyReader<'a> {
    /// Creates a reader that only keeps a sample, for a response that has already failed.
    pub fn sample_only() -> Self {
        Self {
            required_search: None,
            forbidden_search: None,
            decoder: CharsetDecoder::Utf8,
            buffer_limit: MAX_SAMPLE_BYTES,
            buffer: Vec::new(),
            bytes_read: 0,
            is_truncated: false,
            hasher: None,
        }
    }

    /// Buffers the entire body, even if the rules don't need it.
    #[must_use]
    pub fn buffer_all(self) -> Self {
        Self { buffer_limit: usize::MAX, ..self }
    }

    /// Selects the charset from the response's `Content-Type`.
    pub fn with_content_type(self, content_type: Option<&str>) -> Self {
        Self { decoder: CharsetDecoder::from_content_type(content_type), ..self }
    }

    /// Processes the next chunk. Returns `false` once the body exceeds `limit` bytes.
    pub fn push(&mut self, mut chunk: &[u8], limit: usize) -> bool {
        let remaining = (limit as u64).saturating_sub(self.bytes_read);
        if chunk.len() as u64 > remaining {
            chunk = &chunk[..usize::try_from(remaining).unwrap_or(usize::MAX)];
            self.is_truncated = true;
        }

        self.bytes_read += chunk.len() as u64;
        if let Some(hash) = &mut self.hasher {
            hash.update(chunk);
        }
        let text = self.decoder.push(chunk);
        self.process_decoded(&text);
        !self.is_truncated
    }

    /// Flushes the decoder at the end of the body.
    pub fn finish(&mut self) {
        let rest = self.decoder.finish();
        self.process_decoded(&rest);
    }

    fn process_decoded(&mut self, text: &[u8]) {
        let len = self.buffer_limit.saturating_sub(self.buffer.len()).min(text.len());
        self.buffer.extend_from_slice(&text[..len]);
        for search in [&mut self.required_search, &mut self.forbidden_search].into_iter().flatten()
        {
            search.push(text);
        }
    }

    pub fn bytes_read(&self) -> u64 {
        self.bytes_read
    }

    /// Returns the hex-encoded SHA-256 of the bytes read, or an empty string if the monitor does
    /// not compare bodies.
    pub fn sha256(&self) -> String {
        self.hasher
            .as_ref()
            .map(|hash| hex::encode(Sha256::clone(hash).finalize()))
            .unwrap_or_default()
    }

    /// Returns the allocated size of the buffer, in bytes.
    pub fn memory_usage(&self) -> usize {
        self.buffer.capacity()
    }

    /// Returns `true` if the body exceeded the limit.
    pub fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// Returns the response data to pass to [`Evaluator::evaluate`](super::Evaluator::evaluate).
    pub fn response_data<'s>(&'s self, headers: &'s [(String, String)]) -> ResponseData<'s> {
        let found = |search: &Option<StreamingSearch<'_>>| search.as_ref().is_some_and(|s| s.found);
        ResponseData {
            headers,
            body: &self.buffer,
            is_truncated: self.is_truncated,
            matches: BodyMatches {
                has_required: found(&self.required_search),
                has_forbidden: found(&self.forbidden_search),
            },
            ..ResponseData::default()
        }
    }

    /// Returns up to [`MAX_SAMPLE_BYTES`] from the start of the body.
    pub fn into_sample(mut self) -> Vec<u8> {
        if self.buffer.len() > MAX_SAMPLE_BYTES {
            self.buffer.truncate(MAX_SAMPLE_BYTES);
            self.buffer.shrink_to_fit();
        }
        self.buffer
    }
}

/// A substring search across chunks. Retains at most the needle's length between chunks.
#[derive(Debug)]
struct StreamingSearch<'a> {
    finder: &'a Finder<'static>,
    tail: Vec<u8>,
    found: bool,
}

impl<'a> StreamingSearch<'a> {
    fn new(finder: &'a Finder<'static>) -> Self {
        Self { finder, tail: Vec::new(), found: false }
    }

    fn push(&mut self, chunk: &[u8]) {
        let overlap = self.finder.needle().len().saturating_sub(1);
        if self.found {
            return;
        }

        if !self.tail.is_empty() {
            // A match that spans the chunk boundary must end within this chunk's first `overlap`
            // bytes.
            self.tail.extend_from_slice(&chunk[..overlap.min(chunk.len())]);
            self.found = self.finder.find(&self.tail).is_some();
        }
        self.found = self.found || self.finder.find(chunk).is_some();

        if chunk.len() >= overlap {
            self.tail.clear();
            self.tail.extend_from_slice(&chunk[chunk.len() - overlap..]);
        } else if self.tail.is_empty() {
            self.tail.extend_from_slice(chunk);
        } else {
            let excess = self.tail.len().saturating_sub(overlap);
            self.tail.drain(..excess);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn rules_requiring(text: &[u8]) -> BodyRules {
        BodyRules {
            required_text: Some(Box::new(Finder::new(text).into_owned())),
            forbidden_text: None,
            regex: None,
            needs_full_body: false,
            needs_hash: false,
        }
    }

    fn read_chunks(
        rules: &BodyRules,
        chunks: &[&[u8]],
        limit: usize,
    ) -> (bool, bool, u64, Vec<u8>) {
        let mut reader = rules.reader();
        for chunk in chunks {
            if !reader.push(chunk, limit) {
                break;
            }
        }
        let found = reader.response_data(&[]).matches.has_required;
        (found, reader.is_truncated(), reader.bytes_read(), reader.into_sample())
    }

    #[test]
    fn body_is_truncated_exactly_at_limit() {
        let rules = rules_requiring(b"end");
        assert_eq!(read_chunks(&rules, &[b"abcend"], 6), (true, false, 6, b"abcend".to_vec()));
        assert_eq!(read_chunks(&rules, &[b"abcend"], 5), (false, true, 5, b"abcen".to_vec()));
        assert_eq!(
            read_chunks(&rules, &[b"abc", b"en", b"d"], 5),
            (false, true, 5, b"abcen".to_vec())
        );

        let long_body = vec![b'x'; 5_000];
        let (_, is_truncated, bytes, sample) = read_chunks(&rules, &[&long_body], 10_000);
        assert_eq!((is_truncated, bytes, sample.len()), (false, 5_000, MAX_SAMPLE_BYTES));

        let buffering_rules = BodyRules { needs_full_body: true, ..rules };
        let mut reader = buffering_rules.reader();
        assert!(reader.push(&long_body, 10_000));
        assert_eq!(reader.response_data(&[]).body.len(), 5_000);
        assert_eq!(reader.into_sample().len(), MAX_SAMPLE_BYTES);
    }

    proptest! {
        #[test]
        fn search_is_independent_of_chunk_boundaries(
            body in proptest::collection::vec(0u8..3, 0..64),
            needle in proptest::collection::vec(0u8..3, 1..6),
            chunk_sizes in proptest::collection::vec(1usize..8, 64),
        ) {
            let mut chunks = Vec::new();
            let mut rest = &body[..];
            for size in chunk_sizes {
                let (chunk, after) = rest.split_at(size.min(rest.len()));
                chunks.push(chunk);
                rest = after;
            }
            let expected = body.windows(needle.len()).any(|window| window == needle);
            prop_assert_eq!(read_chunks(&rules_requiring(&needle), &chunks, 1_000).0, expected);
        }
    }
}

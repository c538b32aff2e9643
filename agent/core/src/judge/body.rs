//! Response body rules: `expect.body`, `body_without` and `body_regex`.
//!
//! The body is converted to UTF-8 and searched as it streams in. It is only buffered if a regular
//! expression or assertion needs all of it.

use super::charset::Charset;
use super::{Answer, Judgement, WantsBody};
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
const TEXT_CHARS: usize = 80;

#[derive(Debug)]
pub(super) struct Body {
    // Boxed because a `Finder` takes hundreds of bytes, and most monitors don't need one.
    text: Option<Box<Finder<'static>>>,
    without: Option<Box<Finder<'static>>>,
    /// The compiled `body_regex`, and its source for use in messages.
    regex: Option<(Pattern, Box<str>)>,
    /// Whether an assertion needs the whole body.
    whole: bool,
    /// Whether to hash the body, so that the control plane can compare it across regions.
    hashed: bool,
}

impl Body {
    pub(super) fn new(spec: &MonitorSpec, whole: bool) -> Result<Self, FieldProblem> {
        let expect = &spec.expect;
        let finder =
            |text: &Option<String>| text.as_ref().map(|t| Box::new(Finder::new(t).into_owned()));
        let regex = expect.body_regex.as_ref().map(|source| {
            Pattern::parse(source)
                .map(|pattern| (pattern, source.as_str().into()))
                .map_err(|rule| FieldProblem::new("expect.body_regex", rule.to_string()))
        });
        Ok(Self {
            text: finder(&expect.body),
            without: finder(&expect.body_without),
            regex: regex.transpose()?,
            whole,
            hashed: spec.agree.contains(&Aspect::Body),
        })
    }

    pub(super) fn wants(&self) -> WantsBody {
        if self.whole || self.regex.is_some() {
            WantsBody::Whole
        } else if self.text.is_some() || self.without.is_some() {
            WantsBody::Search
        } else {
            WantsBody::Count
        }
    }

    pub(super) fn reader(&self) -> BodyReader<'_> {
        let keep = match self.wants() {
            WantsBody::Whole => usize::MAX,
            WantsBody::Search | WantsBody::Count => MAX_SAMPLE_BYTES,
        };
        BodyReader {
            text: self.text.as_deref().map(Search::new),
            without: self.without.as_deref().map(Search::new),
            keep,
            hash: self.hashed.then(Box::default),
            ..BodyReader::sampling()
        }
    }

    /// Checks the body rules. For a truncated body, the message notes that missing text may lie
    /// beyond the limit.
    pub(super) fn must(&self, answer: &Answer<'_>) -> Result<(), Judgement> {
        if let Some(text) = &self.text
            && !answer.found.text
        {
            return Err(missing(answer, &format!("contain {}", quoted(text.needle()))));
        }
        if let Some(text) = &self.without
            && answer.found.without
        {
            let text = quoted(text.needle());
            let message = format!("the body contains the forbidden text {text}");
            return Err(Judgement::fail(
                Reason::Body,
                FailureMessage::trusted(message).quoting(&text),
            ));
        }

        let Some((regex, source)) = &self.regex else { return Ok(()) };
        match regex.is_match(answer.body) {
            Ok(true) => Ok(()),
            Ok(false) => Err(missing(answer, &format!("match {}", quoted(source.as_bytes())))),
            Err(_) => {
                let message = "the body takes too many steps to match with the expected pattern";
                Err(Judgement::fail(Reason::Body, FailureMessage::trusted(message)))
            }
        }
    }

    /// Warns if the body was truncated and the unread part could contain forbidden content.
    ///
    /// `negative_assertion` is the index of an assertion that forbids some content.
    pub(super) fn should(
        &self,
        answer: &Answer<'_>,
        denial: Option<usize>,
    ) -> Result<(), Judgement> {
        let rule = match (&self.without, denial) {
            _ if !answer.cut => return Ok(()),
            (Some(text), _) => format!("the forbidden text {}", quoted(text.needle())),
            (None, Some(index)) => format!("what `assert[{index}]` forbids"),
            (None, None) => return Ok(()),
        };
        let message = format!("the body was cut off, and its rest may contain {rule}{RAISE_LIMIT}");
        Err(Judgement::degraded(
            Reason::BodyTooLarge,
            FailureMessage::trusted(message).quoting(&rule),
        ))
    }
}

const RAISE_LIMIT: &str = "; raise `http.body_limit`";

fn quoted(text: &[u8]) -> String {
    format!("\"{}\"", excerpt(&String::from_utf8_lossy(text), TEXT_CHARS))
}

fn missing(answer: &Answer<'_>, what: &str) -> Judgement {
    if !answer.cut {
        return Judgement::fail(
            Reason::Body,
            FailureMessage::trusted(format!("the body does not {what}")).quoting(what),
        );
    }
    let message =
        format!("the body, cut off at the limit, does not {what} up to there{RAISE_LIMIT}");
    Judgement::fail(Reason::BodyTooLarge, FailureMessage::trusted(message).quoting(what))
}

/// Records which search strings were found in a body.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Found {
    /// Whether the `expect.body` string was found.
    pub text: bool,
    /// Whether the `expect.body_without` string was found.
    pub without: bool,
}

/// Processes a body incrementally: counts bytes, searches for strings, and buffers as much as the
/// rules need.
#[derive(Debug)]
pub struct BodyReader<'a> {
    text: Option<Search<'a>>,
    without: Option<Search<'a>>,
    charset: Charset,
    keep: usize,
    kept: Vec<u8>,
    bytes: u64,
    cut: bool,
    /// Boxed because the hasher is large and few monitors need it.
    hash: Option<Box<Sha256>>,
}

impl<'a> BodyReader<'a> {
    /// Creates a reader that only keeps a sample, for a response that has already failed.
    pub fn sampling() -> Self {
        Self {
            text: None,
            without: None,
            charset: Charset::Utf8,
            keep: MAX_SAMPLE_BYTES,
            kept: Vec::new(),
            bytes: 0,
            cut: false,
            hash: None,
        }
    }

    /// Buffers the entire body, even if the rules don't need it.
    #[must_use]
    pub fn keeping_all(self) -> Self {
        Self { keep: usize::MAX, ..self }
    }

    /// Selects the charset from the response's `Content-Type`.
    pub fn declared(self, content_type: Option<&str>) -> Self {
        Self { charset: Charset::declared(content_type), ..self }
    }

    /// Processes the next chunk. Returns `false` once the body exceeds `limit` bytes.
    pub fn take(&mut self, mut chunk: &[u8], limit: usize) -> bool {
        let room = (limit as u64).saturating_sub(self.bytes);
        if chunk.len() as u64 > room {
            chunk = &chunk[..usize::try_from(room).unwrap_or(usize::MAX)];
            self.cut = true;
        }

        self.bytes += chunk.len() as u64;
        if let Some(hash) = &mut self.hash {
            hash.update(chunk);
        }
        let text = self.charset.take(chunk);
        self.read(&text);
        !self.cut
    }

    /// Flushes the decoder at the end of the body.
    pub fn end(&mut self) {
        let rest = self.charset.end();
        self.read(&rest);
    }

    fn read(&mut self, text: &[u8]) {
        let wanted = self.keep.saturating_sub(self.kept.len()).min(text.len());
        self.kept.extend_from_slice(&text[..wanted]);
        for search in [&mut self.text, &mut self.without].into_iter().flatten() {
            search.take(text);
        }
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the hex-encoded SHA-256 of the bytes read, or an empty string if the monitor does
    /// not compare bodies.
    pub fn sha256(&self) -> String {
        self.hash
            .as_ref()
            .map(|hash| hex::encode(Sha256::clone(hash).finalize()))
            .unwrap_or_default()
    }

    /// Returns the allocated size of the buffer, in bytes.
    pub fn memory(&self) -> usize {
        self.kept.capacity()
    }

    /// Returns `true` if the body exceeded the limit.
    pub fn cut(&self) -> bool {
        self.cut
    }

    /// Returns the response data to pass to [`Evaluator::evaluate`](super::Evaluator::evaluate).
    pub fn answer<'s>(&'s self, headers: &'s [(String, String)]) -> Answer<'s> {
        let found = |search: &Option<Search<'_>>| search.as_ref().is_some_and(|s| s.found);
        Answer {
            headers,
            body: &self.kept,
            cut: self.cut,
            found: Found { text: found(&self.text), without: found(&self.without) },
            ..Answer::default()
        }
    }

    /// Returns up to [`MAX_SAMPLE_BYTES`] from the start of the body.
    pub fn into_sample(mut self) -> Vec<u8> {
        if self.kept.len() > MAX_SAMPLE_BYTES {
            self.kept.truncate(MAX_SAMPLE_BYTES);
            self.kept.shrink_to_fit();
        }
        self.kept
    }
}

/// A substring search across chunks. Retains at most the needle's length between chunks.
#[derive(Debug)]
struct Search<'a> {
    finder: &'a Finder<'static>,
    tail: Vec<u8>,
    found: bool,
}

impl<'a> Search<'a> {
    fn new(finder: &'a Finder<'static>) -> Self {
        Self { finder, tail: Vec::new(), found: false }
    }

    fn take(&mut self, chunk: &[u8]) {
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
            let surplus = self.tail.len().saturating_sub(overlap);
            self.tail.drain(..surplus);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn looking_for(text: &[u8]) -> Body {
        Body {
            text: Some(Box::new(Finder::new(text).into_owned())),
            without: None,
            regex: None,
            whole: false,
            hashed: false,
        }
    }

    fn read(body: &Body, chunks: &[&[u8]], limit: usize) -> (bool, bool, u64, Vec<u8>) {
        let mut reader = body.reader();
        for chunk in chunks {
            if !reader.take(chunk, limit) {
                break;
            }
        }
        let found = reader.answer(&[]).found.text;
        (found, reader.cut(), reader.bytes(), reader.into_sample())
    }

    #[test]
    fn a_body_is_cut_at_the_limit_and_not_before() {
        let body = looking_for(b"end");
        assert_eq!(read(&body, &[b"abcend"], 6), (true, false, 6, b"abcend".to_vec()));
        assert_eq!(read(&body, &[b"abcend"], 5), (false, true, 5, b"abcen".to_vec()));
        assert_eq!(read(&body, &[b"abc", b"en", b"d"], 5), (false, true, 5, b"abcen".to_vec()));

        let long = vec![b'x'; 5_000];
        let (_, cut, bytes, sample) = read(&body, &[&long], 10_000);
        assert_eq!((cut, bytes, sample.len()), (false, 5_000, MAX_SAMPLE_BYTES));

        let whole = Body { whole: true, ..body };
        let mut reader = whole.reader();
        assert!(reader.take(&long, 10_000));
        assert_eq!(reader.answer(&[]).body.len(), 5_000);
        assert_eq!(reader.into_sample().len(), MAX_SAMPLE_BYTES);
    }

    proptest! {
        #[test]
        fn chunks_change_nothing(
            body in proptest::collection::vec(0u8..3, 0..64),
            needle in proptest::collection::vec(0u8..3, 1..6),
            cuts in proptest::collection::vec(1usize..8, 64),
        ) {
            let mut chunks = Vec::new();
            let mut rest = &body[..];
            for cut in cuts {
                let (chunk, after) = rest.split_at(cut.min(rest.len()));
                chunks.push(chunk);
                rest = after;
            }
            let whole = body.windows(needle.len()).any(|window| window == needle);
            prop_assert_eq!(read(&looking_for(&needle), &chunks, 1_000).0, whole);
        }
    }
}

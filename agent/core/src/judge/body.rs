//! `expect.body`, `body_without` and `body_regex`: expectations about an answer's body.
//!
//! Texts are searched while the body arrives, so it need not be stored. Only regular expressions
//! and assertions need all of it. The body is converted to UTF-8 first.

use super::charset::Charset;
use super::{Answer, Judgement, WantsBody};
use hyperverge_protocol::failure::FailureMessage;
use hyperverge_protocol::limits::SAMPLE_BYTES;
use hyperverge_protocol::monitor::{Aspect, MonitorSpec};
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::pattern::Pattern;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::redaction::excerpt;
use memchr::memmem::Finder;
use sha2::{Digest, Sha256};

/// Characters of an expected text in a message.
const TEXT_CHARS: usize = 80;

#[derive(Debug)]
pub(super) struct Body {
    // A finder has hundreds of bytes, and most monitors have none.
    text: Option<Box<Finder<'static>>>,
    without: Option<Box<Finder<'static>>>,
    /// With its source, for messages.
    regex: Option<(Pattern, Box<str>)>,
    /// Whether an assertion needs the whole body.
    whole: bool,
    /// Whether the control plane compares the bodies of regions.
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
            WantsBody::Search | WantsBody::Count => SAMPLE_BYTES,
        };
        BodyReader {
            text: self.text.as_deref().map(Search::new),
            without: self.without.as_deref().map(Search::new),
            keep,
            hash: self.hashed.then(Box::default),
            ..BodyReader::sampling()
        }
    }

    /// If the body was cut, a missing text may be in the rest, and the message says so.
    pub(super) fn must(&self, answer: &Answer<'_>) -> Result<(), Judgement> {
        if let Some(text) = self.text.as_ref().filter(|_| !answer.found.text) {
            return Err(missing(answer, &format!("contain {}", quoted(text.needle()))));
        }
        if let Some(text) = self.without.as_ref().filter(|_| answer.found.without) {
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

    /// The rest of a body that was cut may have what is forbidden. `denial` is the position of an
    /// assertion that forbids something.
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

/// The texts that were found while the body arrived.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Found {
    /// The text of `expect.body`.
    pub text: bool,
    /// The text of `expect.body_without`.
    pub without: bool,
}

/// Reads a body in chunks. Counts its bytes, keeps what the rules need, and searches for texts.
#[derive(Debug)]
pub struct BodyReader<'a> {
    text: Option<Search<'a>>,
    without: Option<Search<'a>>,
    charset: Charset,
    keep: usize,
    kept: Vec<u8>,
    bytes: u64,
    cut: bool,
    /// In a box, because it is large and few monitors need it.
    hash: Option<Box<Sha256>>,
}

impl<'a> BodyReader<'a> {
    /// Only keeps a sample, for an answer that has failed already.
    pub fn sampling() -> Self {
        Self {
            text: None,
            without: None,
            charset: Charset::Utf8,
            keep: SAMPLE_BYTES,
            kept: Vec::new(),
            bytes: 0,
            cut: false,
            hash: None,
        }
    }

    /// Keeps the whole body, whatever the rules need.
    #[must_use]
    pub fn keeping_all(self) -> Self {
        Self { keep: usize::MAX, ..self }
    }

    /// Prepares for an answer with this `Content-Type`.
    pub fn declared(self, content_type: Option<&str>) -> Self {
        Self { charset: Charset::declared(content_type), ..self }
    }

    /// Reads `chunk`. Returns `false` once the body exceeds `limit` bytes.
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

    /// Ends the body.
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

    /// Bytes read so far.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// SHA-256 of the part that was read, as hex digits. Empty if the monitor does not compare
    /// bodies.
    pub fn sha256(&self) -> String {
        self.hash
            .as_ref()
            .map(|hash| hex::encode(Sha256::clone(hash).finalize()))
            .unwrap_or_default()
    }

    /// Memory for the part that is kept, in bytes.
    pub fn memory(&self) -> usize {
        self.kept.capacity()
    }

    /// Whether the body exceeded the limit.
    pub fn cut(&self) -> bool {
        self.cut
    }

    /// Makes the answer for [`Judge::judge`](super::Judge::judge).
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

    /// The beginning of the body, at most [`SAMPLE_BYTES`].
    pub fn into_sample(mut self) -> Vec<u8> {
        if self.kept.len() > SAMPLE_BYTES {
            self.kept.truncate(SAMPLE_BYTES);
            self.kept.shrink_to_fit();
        }
        self.kept
    }
}

/// Searches chunks for a text. Stores at most as many bytes as the text has.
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
            // A match that crosses the chunks ends within the first `overlap` bytes of this one.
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
        assert_eq!((cut, bytes, sample.len()), (false, 5_000, SAMPLE_BYTES));
        let whole = Body { whole: true, ..body };
        let mut reader = whole.reader();
        assert!(reader.take(&long, 10_000));
        assert_eq!(reader.answer(&[]).body.len(), 5_000);
        assert_eq!(reader.into_sample().len(), SAMPLE_BYTES);
    }

    proptest! {
        /// However a body is cut into chunks, it holds the text or does not.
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

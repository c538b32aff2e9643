//! Regular expressions whose cost is bounded for any pattern and input.
//!
//! Matching time is linear in both the input and the compiled pattern: `(?:.{1,500}x){1,5}` takes
//! 15 s on 1 MiB of text. The compiled size is therefore limited. A search that could exceed
//! [`MAX_SEARCH_STEPS`] uses a lazy DFA instead, which takes one step per byte and gives up if its
//! cache fills too often.

use regex_automata::hybrid::dfa::DFA;
use regex_automata::nfa::thompson;
use regex_automata::util::syntax;
use regex_automata::{Input, meta};
use std::sync::OnceLock;

use crate::limits::PATTERN_BYTES;

/// Maximum size of a compiled pattern. Each pattern is kept in three forms.
const COMPILED_BYTES: usize = 256 * 1024;
/// Size of the lazy DFA's state cache for one search.
const CACHE_BYTES: usize = 1024 * 1024;
/// Maximum number of times the lazy DFA's cache may fill up during one search.
const CACHE_FILLS: usize = 8;
/// Maximum cost of a search on the general-purpose engine, measured as input bytes times NFA
/// states.
const STEPS: usize = 16 * 1024 * 1024;
/// Maximum nesting depth of groups.
const NESTING: u32 = 64;

/// An error compiling a pattern. The message is worded to follow a field name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatternRule {
    #[error("must be 1 to {PATTERN_BYTES} bytes")]
    Length,
    #[error("must be a regular expression: {0}")]
    Syntax(String),
    #[error("must be a smaller regular expression: its repetitions multiply")]
    TooLarge,
}

/// The error returned when a search is aborted for taking too many steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the regular expression takes too many steps on this text")]
pub struct TooManySteps;

/// A regular expression in the `regex` crate's syntax. It matches bytes, which need not be valid
/// UTF-8.
#[derive(Debug)]
pub struct Pattern {
    source_bytes: usize,
    general: meta::Regex,
    nfa: thompson::NFA,
    /// Fallback for inputs that are too long for `regex`. Built on first use, and `None` if
    /// building failed.
    patient: OnceLock<Option<Box<DFA>>>,
}

impl Pattern {
    /// Compiles `source`, enforcing the size and nesting limits.
    pub fn parse(source: &str) -> Result<Self, PatternRule> {
        Self::compile(source, thompson::WhichCaptures::None)
    }

    /// Like [`Self::parse`], but enables the capture groups that [`Self::extract`] needs.
    pub(crate) fn parse_with_groups(source: &str) -> Result<Self, PatternRule> {
        Self::compile(source, thompson::WhichCaptures::All)
    }

    fn compile(source: &str, captures: thompson::WhichCaptures) -> Result<Self, PatternRule> {
        if !(1..=PATTERN_BYTES).contains(&source.len()) {
            return Err(PatternRule::Length);
        }

        let syntax = syntax::Config::new().utf8(false).nest_limit(NESTING);
        let nfa = thompson::Config::new()
            .utf8(false)
            .which_captures(thompson::WhichCaptures::None)
            .nfa_size_limit(Some(COMPILED_BYTES));
        let nfa = thompson::NFA::compiler()
            .syntax(syntax)
            .configure(nfa)
            .build(source)
            .map_err(|error| rule(&error, error.size_limit().is_some()))?;

        let general = meta::Config::new()
            .utf8_empty(false)
            .which_captures(captures)
            .nfa_size_limit(Some(2 * COMPILED_BYTES))
            // One-pass automata would only speed up captures, which are rare.
            .onepass(false)
            .hybrid_cache_capacity(CACHE_BYTES);
        let general = meta::Regex::builder()
            .syntax(syntax)
            .configure(general)
            .build(source)
            .map_err(|error| rule(&error, error.size_limit().is_some()))?;

        Ok(Self { source_bytes: source.len(), general, nfa, patient: OnceLock::new() })
    }

    /// Returns the length of the pattern's source.
    pub(crate) fn source_bytes(&self) -> usize {
        self.source_bytes
    }

    /// Returns the size of the NFA. The pattern's other two compiled forms are similar in size.
    pub(crate) fn compiled_bytes(&self) -> usize {
        self.nfa.memory_usage()
    }

    /// Returns the worst-case cost of searching `len` bytes, in expression evaluation steps (about
    /// 30 ns each).
    pub fn steps(&self, len: usize) -> usize {
        let most = len.saturating_mul(self.nfa.states().len());
        1 + most.min(STEPS) / 32
    }

    /// Returns the first capture group of the first match, or the whole match if the pattern has no
    /// groups.
    pub(crate) fn extract<'t>(&self, text: &'t [u8]) -> Result<Option<&'t [u8]>, TooManySteps> {
        if text.len().saturating_mul(self.nfa.states().len()) > STEPS {
            return Err(TooManySteps);
        }

        let mut groups = self.general.create_captures();
        self.general.captures(text, &mut groups);
        let span = groups.get_group(usize::from(groups.group_len() > 1));
        Ok(span.map(|span| &text[span.range()]))
    }

    /// Returns `true` if the pattern matches anywhere in `text`.
    pub fn is_match(&self, text: &[u8]) -> Result<bool, TooManySteps> {
        if text.len().saturating_mul(self.nfa.states().len()) <= STEPS {
            return Ok(self.general.is_match(text));
        }

        let dfa = self.patient.get_or_init(|| patient(&self.nfa).map(Box::new));
        let dfa = dfa.as_deref().ok_or(TooManySteps)?;
        let mut cache = dfa.create_cache();
        dfa.try_search_fwd(&mut cache, &Input::new(text).earliest(true))
            .map(|found| found.is_some())
            .map_err(|_| TooManySteps)
    }
}

fn patient(nfa: &thompson::NFA) -> Option<DFA> {
    let config = DFA::config()
        .cache_capacity(CACHE_BYTES)
        .minimum_cache_clear_count(Some(CACHE_FILLS))
        .unicode_word_boundary(true);
    DFA::builder().configure(config).build_from_nfa(nfa.clone()).ok()
}

/// Converts a regex build error, using its innermost source because that is the most specific. Only
/// the last line is kept, because the others quote the pattern.
fn rule(error: &dyn std::error::Error, too_large: bool) -> PatternRule {
    if too_large {
        return PatternRule::TooLarge;
    }

    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }

    let text = innermost.to_string();
    let sentence = text.lines().rev().find_map(|line| line.strip_prefix("error: "));
    PatternRule::Syntax(sentence.unwrap_or(&text).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(pattern: &str, text: &[u8]) -> Result<bool, TooManySteps> {
        Pattern::parse(pattern).expect(pattern).is_match(text)
    }

    #[test]
    fn patterns_people_write() {
        assert_eq!(found(r#""status":\s*"(ok|up)""#, br#"{"status": "up"}"#), Ok(true));
        assert_eq!(found(r"(?i)^nginx/1\.\d+$", b"NGINX/1.26"), Ok(true));
        assert_eq!(found("^a$", b"b\na\nb"), Ok(false));
        assert_eq!(found("(?m)^a$", b"b\na\nb"), Ok(true));
        assert_eq!(found("gr\u{fc}n.", "gr\u{fc}n\u{e9}".as_bytes()), Ok(true));
        assert_eq!(found(r"(?-u)\xff\x00", b"..\xff\x00"), Ok(true));
    }

    #[test]
    fn what_cannot_be_compiled_is_refused_with_its_rule() {
        let refused = |source: &str| Pattern::parse(source).expect_err(source);
        assert_eq!(refused(""), PatternRule::Length);
        assert_eq!(refused(&"a".repeat(PATTERN_BYTES + 1)), PatternRule::Length);
        for bomb in ["(a{1000}){1000}", r"(?:\w{1,200}){50}", "((((a{9}){9}){9}){9}){9}"] {
            assert_eq!(refused(bomb), PatternRule::TooLarge, "{bomb}");
        }
        assert_eq!(refused("(a").to_string(), "must be a regular expression: unclosed group");
        assert!(matches!(refused(&"(".repeat(500)), PatternRule::Syntax(_)));
        assert!(matches!(refused(r"(a)\1"), PatternRule::Syntax(_)));
    }

    #[test]
    fn a_long_text_takes_one_step_for_each_byte_or_is_given_up() {
        let text = b"ab".repeat(128 * 1024);
        assert_eq!(found(r"[ab]{90}c", &text), Ok(false));
        assert_eq!(found(r"(?:.{1,40}x){1,5}", &text), Ok(false));
        assert_eq!(found(r"[a-b]{3}$", &text), Ok(true));

        // In random input, a match could start anywhere, so DFA states never repeat and the cache
        // overflows.
        let mut noise = Vec::with_capacity(text.len());
        let mut x = 1_u64;
        while noise.len() < text.len() {
            x = x.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            noise.push(if x >> 63 == 0 { b'a' } else { b'b' });
        }
        assert_eq!(found(r"a[ab]{500}c", &noise), Err(TooManySteps));
    }
}

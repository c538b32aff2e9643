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

use crate::limits::MAX_PATTERN_BYTES;

/// Maximum size of a compiled pattern. Each pattern is compiled into three representations.
const MAX_COMPILED_BYTES: usize = 256 * 1024;
/// Size of the lazy DFA's state cache for one search.
const DFA_CACHE_BYTES: usize = 1024 * 1024;
/// Maximum number of times the lazy DFA's cache may fill up during one search.
const MAX_CACHE_CLEARS: usize = 8;
/// Maximum cost of a search on the general-purpose engine, measured as input bytes times NFA
/// states.
const MAX_SEARCH_STEPS: usize = 16 * 1024 * 1024;
/// Maximum nesting depth of groups.
const MAX_NESTING: u32 = 64;

/// An error compiling a pattern. The error message is meant to be appended to the name of the
/// invalid field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    #[error("must be 1 to {MAX_PATTERN_BYTES} bytes")]
    Length,
    #[error("must be a valid regular expression: {0}")]
    Syntax(String),
    #[error("must be a simpler regular expression; reduce nested or large repetitions")]
    TooLarge,
}

/// The error returned when a search is aborted for taking too many steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the regular expression exceeded the complexity limit on this input")]
pub struct TooManySteps;

/// A regular expression in the `regex` crate's syntax. It matches bytes, which need not be valid
/// UTF-8.
#[derive(Debug)]
pub struct Pattern {
    source_bytes: usize,
    regex: meta::Regex,
    nfa: thompson::NFA,
    /// Fallback for inputs that are too long for `regex`. Built on first use, and `None` if
    /// building failed.
    lazy_dfa: OnceLock<Option<Box<DFA>>>,
}

impl Pattern {
    /// Compiles `source`, enforcing the size and nesting limits.
    pub fn parse(source: &str) -> Result<Self, PatternError> {
        Self::compile(source, thompson::WhichCaptures::None)
    }

    /// Like [`Self::parse`], but enables the capture groups that [`Self::extract`] needs.
    pub(crate) fn parse_with_groups(source: &str) -> Result<Self, PatternError> {
        Self::compile(source, thompson::WhichCaptures::All)
    }

    fn compile(source: &str, captures: thompson::WhichCaptures) -> Result<Self, PatternError> {
        if !(1..=MAX_PATTERN_BYTES).contains(&source.len()) {
            return Err(PatternError::Length);
        }

        let syntax = syntax::Config::new().utf8(false).nest_limit(MAX_NESTING);
        let nfa_config = thompson::Config::new()
            .utf8(false)
            .which_captures(thompson::WhichCaptures::None)
            .nfa_size_limit(Some(MAX_COMPILED_BYTES));
        let nfa = thompson::NFA::compiler()
            .syntax(syntax)
            .configure(nfa_config)
            .build(source)
            .map_err(|error| map_build_error(&error, error.size_limit().is_some()))?;

        let regex_config = meta::Config::new()
            .utf8_empty(false)
            .which_captures(captures)
            .nfa_size_limit(Some(2 * MAX_COMPILED_BYTES))
            // One-pass automata would only speed up captures, which are rare.
            .onepass(false)
            .hybrid_cache_capacity(DFA_CACHE_BYTES);
        let regex = meta::Regex::builder()
            .syntax(syntax)
            .configure(regex_config)
            .build(source)
            .map_err(|error| map_build_error(&error, error.size_limit().is_some()))?;

        Ok(Self { source_bytes: source.len(), regex, nfa, lazy_dfa: OnceLock::new() })
    }

    /// Returns the length of the pattern's source.
    pub(crate) fn source_bytes(&self) -> usize {
        self.source_bytes
    }

    /// Returns the size of the NFA in bytes. The pattern's other two compiled representations are
    /// similar in size.
    pub(crate) fn compiled_bytes(&self) -> usize {
        self.nfa.memory_usage()
    }

    /// Returns the worst-case cost of searching `len` bytes, in expression evaluation steps (about
    /// 30 ns each).
    pub fn steps(&self, len: usize) -> usize {
        let worst_case = len.saturating_mul(self.nfa.states().len());
        1 + worst_case.min(MAX_SEARCH_STEPS) / 32
    }

    /// Returns the first capture group of the first match, or the whole match if the pattern has no
    /// groups.
    pub(crate) fn extract<'t>(&self, text: &'t [u8]) -> Result<Option<&'t [u8]>, TooManySteps> {
        if text.len().saturating_mul(self.nfa.states().len()) > MAX_SEARCH_STEPS {
            return Err(TooManySteps);
        }

        let mut groups = self.regex.create_captures();
        self.regex.captures(text, &mut groups);
        let span = groups.get_group(usize::from(groups.group_len() > 1));
        Ok(span.map(|span| &text[span.range()]))
    }

    /// Returns `true` if the pattern matches anywhere in `text`.
    pub fn is_match(&self, text: &[u8]) -> Result<bool, TooManySteps> {
        if text.len().saturating_mul(self.nfa.states().len()) <= MAX_SEARCH_STEPS {
            return Ok(self.regex.is_match(text));
        }

        let dfa = self.lazy_dfa.get_or_init(|| build_lazy_dfa(&self.nfa).map(Box::new));
        let dfa = dfa.as_deref().ok_or(TooManySteps)?;
        let mut cache = dfa.create_cache();
        dfa.try_search_fwd(&mut cache, &Input::new(text).earliest(true))
            .map(|found| found.is_some())
            .map_err(|_| TooManySteps)
    }
}

fn build_lazy_dfa(nfa: &thompson::NFA) -> Option<DFA> {
    let config = DFA::config()
        .cache_capacity(DFA_CACHE_BYTES)
        .minimum_cache_clear_count(Some(MAX_CACHE_CLEARS))
        .unicode_word_boundary(true);
    DFA::builder().configure(config).build_from_nfa(nfa.clone()).ok()
}

/// Converts a regex build error, using its innermost source because that is the most specific. Only
/// the last line is kept, because the others quote the pattern.
fn map_build_error(error: &dyn std::error::Error, too_large: bool) -> PatternError {
    if too_large {
        return PatternError::TooLarge;
    }

    let mut root_cause = error;
    while let Some(source) = root_cause.source() {
        root_cause = source;
    }

    let text = root_cause.to_string();
    let message = text.lines().rev().find_map(|line| line.strip_prefix("error: "));
    PatternError::Syntax(message.unwrap_or(&text).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_match(pattern: &str, text: &[u8]) -> Result<bool, TooManySteps> {
        Pattern::parse(pattern).expect(pattern).is_match(text)
    }

    #[test]
    fn common_patterns_match_as_expected() {
        assert_eq!(is_match(r#""status":\s*"(ok|up)""#, br#"{"status": "up"}"#), Ok(true));
        assert_eq!(is_match(r"(?i)^nginx/1\.\d+$", b"NGINX/1.26"), Ok(true));
        assert_eq!(is_match("^a$", b"b\na\nb"), Ok(false));
        assert_eq!(is_match("(?m)^a$", b"b\na\nb"), Ok(true));
        assert_eq!(is_match("gr\u{fc}n.", "gr\u{fc}n\u{e9}".as_bytes()), Ok(true));
        assert_eq!(is_match(r"(?-u)\xff\x00", b"..\xff\x00"), Ok(true));
    }

    #[test]
    fn invalid_or_oversized_patterns_are_rejected() {
        let parse_error = |source: &str| Pattern::parse(source).expect_err(source);
        assert_eq!(parse_error(""), PatternError::Length);
        assert_eq!(parse_error(&"a".repeat(MAX_PATTERN_BYTES + 1)), PatternError::Length);
        for bomb in ["(a{1000}){1000}", r"(?:\w{1,200}){50}", "((((a{9}){9}){9}){9}){9}"] {
            assert_eq!(parse_error(bomb), PatternError::TooLarge, "{bomb}");
        }
        assert_eq!(
            parse_error("(a").to_string(),
            "must be a valid regular expression: unclosed group"
        );
        assert!(matches!(parse_error(&"(".repeat(500)), PatternError::Syntax(_)));
        assert!(matches!(parse_error(r"(a)\1"), PatternError::Syntax(_)));
    }

    #[test]
    fn regex_search_of_long_input_has_bounded_cost() {
        let text = b"ab".repeat(128 * 1024);
        assert_eq!(is_match(r"[ab]{90}c", &text), Ok(false));
        assert_eq!(is_match(r"(?:.{1,40}x){1,5}", &text), Ok(false));
        assert_eq!(is_match(r"[a-b]{3}$", &text), Ok(true));

        // In random input, a match could start anywhere, so DFA states never repeat and the cache
        // overflows.
        let mut noise = Vec::with_capacity(text.len());
        let mut rng_state = 1_u64;
        while noise.len() < text.len() {
            rng_state = rng_state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            noise.push(if rng_state >> 63 == 0 { b'a' } else { b'b' });
        }
        assert_eq!(is_match(r"a[ab]{500}c", &noise), Err(TooManySteps));
    }
}

//! Redacts a monitor's secrets from its results.
//!
//! A target may echo data from the request, and its response ends up in messages, samples,
//! dashboards and notifications. Every probe result therefore passes through [`Secrets::redact`],
//! which uses a [`Redactor`] to replace potential secrets with `***`.
//!
//! To cover a new part of the monitor spec, see `gather.rs`. To support a new body format, see
//! `body.rs`.

mod body;
mod gather;
mod headers;
mod json;
mod preview;

use hyperverge_protocol::limits::MAX_DETAIL_TEXT_BYTES;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Details, Observation, Outcome};
use hyperverge_protocol::redaction::{ELLIPSIS, MAX_SECRET_BYTES, MASK, Redactor, MIN_SECRET_BYTES};
use memchr::memmem;
use std::sync::OnceLock;

pub use headers::{secrets_of_headers, shown_headers};
pub use preview::{hide_in_preview, previewed};

/// Maximum number of secrets to search for per monitor. Above this, all text is redacted.
const SECRETS: usize = 256;
/// Maximum total size of the secrets for one check. Above this, all text is redacted.
const SECRETS_BYTES: usize = 512 * 1024;

/// Replacement for all text when a monitor has too many secrets.
const ALL_REDACTED: &str = "*** (the monitor sends too many secrets to tell what they are not in)";

/// The potential secrets in a monitor's configuration.
#[derive(Debug, Default)]
pub struct Secrets {
    found: Vec<Vec<u8>>,
    /// Whether a limit was exceeded, in which case `values` is empty.
    too_many: bool,
    /// Built lazily on the first failed check, because most monitors never fail.
    redactor: OnceLock<Redactor>,
}

impl Secrets {
    /// Collects every value in `spec` that could be a secret.
    pub fn new(spec: &MonitorSpec) -> Self {
        Self::of(gather::gather(spec), SECRETS)
    }

    fn of(mut found: Vec<Vec<u8>>, most: usize) -> Self {
        found.iter_mut().for_each(|secret| secret.truncate(MAX_SECRET_BYTES));
        found.retain(|secret| secret.len() >= MIN_SECRET_BYTES);
        found.sort_unstable();
        found.dedup();
        let bytes: usize = found.iter().map(Vec::len).sum();
        let too_many = found.len() > most || bytes > SECRETS_BYTES;
        if too_many {
            found = Vec::new();
        }
        Self { found, too_many, redactor: OnceLock::new() }
    }

    /// Redacts secrets from all text in `observation`. A routine success contains no text and is
    /// skipped.
    ///
    /// `received` lists secrets that the target sent during this check, such as tokens and cookies.
    pub fn hide(&self, seen: &mut Observation, received: &[String]) {
        if seen.outcome == Outcome::Ok && seen.message.is_empty() {
            return;
        }
        if received.is_empty() || self.too_many {
            return self.redact(seen);
        }
        // Search for both sets at once, because masking one secret inside another would expose the
        // rest of the outer secret.
        let all = [self.found.clone(), gather::received(received)].concat();
        Self::of(all, usize::MAX).redact(seen);
    }

    fn redact(&self, seen: &mut Observation) {
        if self.found.is_empty() && !self.too_many {
            return;
        }
        // Always treat the sample as truncated, because the body limit or the target may have cut
        // it short.
        seen.sample = self.redacted(&seen.sample, &[seen.sample.len()]);
        self.redact_message(seen);
        let http = seen.details.iter_mut().flat_map(|details| &mut details.http);
        for header in http.flat_map(|http| &mut http.headers) {
            self.redact_text(&mut header.name, &[]);
            self.redact_excerpt(&mut header.value, MAX_DETAIL_TEXT_BYTES);
        }
        for text in seen.details.as_deref_mut().into_iter().flat_map(texts) {
            self.redact_text(text, cut(text, MAX_DETAIL_TEXT_BYTES).as_slice());
        }
    }

    fn redact_message(&self, observation: &mut Observation) {
        let mut message = observation.take_message();
        if self.too_many && !message.text.is_empty() {
            message = ALL_REDACTED.into();
        } else {
            self.redactor().redact_failure(&mut message);
        }
        observation.set_message(message);
    }

    /// Redacts text in which [`ELLIPSIS`] marks truncation points.
    fn redact_excerpt(&self, text: &mut String, limit: usize) {
        let marked = memmem::find_iter(text.as_bytes(), ELLIPSIS);
        let cuts: Vec<usize> = marked.chain(cut(text, limit)).collect();
        self.redact_text(text, &cuts);
    }

    fn redact_text(&self, text: &mut String, cuts: &[usize]) {
        *text = String::from_utf8_lossy(&self.redacted(text.as_bytes(), cuts)).into_owned();
    }

    fn redacted(&self, text: &[u8], cuts: &[usize]) -> Vec<u8> {
        if self.too_many && !text.is_empty() {
            return ALL_REDACTED.into();
        }
        self.redactor().redact_bytes(text, cuts)
    }

    fn redactor(&self) -> &Redactor {
        self.redactor.get_or_init(|| Redactor::new(&self.found, MASK))
    }
}

/// Returns the strings in `details` that are controlled by the target.
fn texts(details: &mut Details) -> impl Iterator<Item = &mut String> {
    let tls = details.tls.iter_mut().flat_map(|tls| [&mut tls.subject, &mut tls.issuer]);
    let dns = details.dns.iter_mut().flat_map(|dns| dns.answers.iter_mut());
    tls.chain(dns).chain(details.facts.texts_mut())
}

/// Returns the end offset of `text` if it may have been truncated to `limit` bytes. Truncating at a
/// character boundary can remove up to three extra bytes.
fn cut(text: &str, limit: usize) -> Option<usize> {
    (text.len() + 3 >= limit).then_some(text.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::limits::MAX_SAMPLE_BYTES;
    use hyperverge_protocol::outcome::Reason;

    #[test]
    fn received_secret_is_redacted_around_a_configured_one() {
        let secrets = Secrets::of(vec![b"probe".to_vec()], SECRETS);
        let mut seen = Observation::new(Outcome::Fail, Some(Reason::Body), "a1probe2b, k4Jq81Lm");
        secrets.hide(&mut seen, &["a1probe2b".to_owned(), "Bearer k4Jq81Lm".to_owned()]);
        assert_eq!(seen.message, "***, ***");
    }

    #[test]
    fn an_ellipsis_is_a_cut_in_our_own_messages_only() {
        let secrets = Secrets::of(vec![b"hunter2".to_vec(), "a\u{2026}b\u{2026}c".into()], SECRETS);
        let mut seen = Observation::new(
            Outcome::Fail,
            Some(Reason::Body),
            "is \"hunt\u{2026}\" or hunt or a\u{2026}b\u{2026}",
        );
        seen.sample = "is \"hunt\u{2026}\"".into();
        secrets.hide(&mut seen, &[]);
        assert_eq!(seen.message, "is \"***\u{2026}\" or hunt or ***\u{2026}");
        assert_eq!(seen.sample, "is \"hunt\u{2026}\"".as_bytes());
    }

    #[test]
    fn forms_are_made_at_the_first_failure_and_kept() {
        let secrets = Secrets::of(vec![b"hunter2".to_vec()], SECRETS);
        secrets.hide(&mut Observation::new(Outcome::Ok, None, ""), &[]);
        assert!(secrets.redactor.get().is_none());
        let hide = || {
            secrets.hide(&mut Observation::new(Outcome::Fail, Some(Reason::Body), "hunter2"), &[]);
            secrets.redactor.get().map(std::ptr::from_ref)
        };
        assert!(hide().is_some());
        assert_eq!(hide(), hide());
    }

    #[test]
    fn with_too_many_secrets_nothing_is_told() {
        let told = |count: usize| {
            let secrets =
                Secrets::of((0..count).map(|n| format!("key-{n:04}").into()).collect(), SECRETS);
            let mut seen = Observation::new(Outcome::Fail, Some(Reason::Body), "has key-0007");
            seen.sample = b"key-0007 and text".to_vec();
            secrets.hide(&mut seen, &[]);
            (seen.message, String::from_utf8(seen.sample).expect("text"))
        };
        assert_eq!(told(SECRETS), ("has ***".to_owned(), "*** and text".to_owned()));
        let all = ALL_REDACTED.to_owned();
        assert_eq!(told(SECRETS + 1), (all.clone(), all));
    }

    #[test]
    fn a_sample_that_was_cut_in_a_secret_keeps_no_part_of_it() {
        let secrets = Secrets::of(vec![b"hunter2-hunter2".to_vec()], SECRETS);
        let mut seen = Observation::new(Outcome::Fail, Some(Reason::Status), "answered 500");
        // Test both a full-length sample and a body that was truncated earlier.
        for length in [MAX_SAMPLE_BYTES, 20] {
            seen.sample = [vec![b'.'; length - 8], b"hunter2-".to_vec()].concat();
            secrets.hide(&mut seen, &[]);
            assert!(seen.sample.ends_with(b".***"));
            assert_eq!(seen.message, "answered 500");
        }
    }
}

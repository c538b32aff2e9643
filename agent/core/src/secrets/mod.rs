//! Removes a monitor's secrets from its results.
//!
//! A target may repeat what a monitor sends, and its answer gets into messages, samples, dashboards
//! and notifications. So the result of every probe passes through [`Secrets::hide`], which replaces
//! everything that may be a secret by `***`. [`Redactor`] does the search.
//!
//! To add a section of a monitor with secrets, see `gather.rs`. To add a language of bodies, see
//! `body.rs`.

mod body;
mod gather;
mod headers;
mod json;
mod preview;

use hyperverge_protocol::limits::DETAIL_TEXT_BYTES;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Details, Observation, Outcome};
use hyperverge_protocol::redaction::{ELLIPSIS, LONGEST, MASK, Redactor, SHORTEST};
use memchr::memmem;
use std::sync::OnceLock;

pub use headers::{secrets_of_headers, shown_headers};
pub use preview::{hide_in_preview, previewed};

/// Secrets of one monitor to search for. If there are more, all texts are replaced.
const SECRETS: usize = 256;
/// The same for the bytes of all secrets of one check.
const SECRETS_BYTES: usize = 512 * 1024;

/// Replaces all texts of a monitor with too many secrets.
const ALL_REDACTED: &str = "*** (the monitor sends too many secrets to tell what they are not in)";

/// The secrets of one monitor.
#[derive(Debug, Default)]
pub struct Secrets {
    found: Vec<Vec<u8>>,
    /// A limit is exceeded, and `found` is empty.
    too_many: bool,
    /// Made at the first failure, because most monitors have none.
    redactor: OnceLock<Redactor>,
}

impl Secrets {
    /// Finds everything in `spec` that may be a secret.
    pub fn new(spec: &MonitorSpec) -> Self {
        Self::of(gather::gather(spec), SECRETS)
    }

    fn of(mut found: Vec<Vec<u8>>, most: usize) -> Self {
        found.iter_mut().for_each(|secret| secret.truncate(LONGEST));
        found.retain(|secret| secret.len() >= SHORTEST);
        found.sort_unstable();
        found.dedup();
        let bytes: usize = found.iter().map(Vec::len).sum();
        let too_many = found.len() > most || bytes > SECRETS_BYTES;
        if too_many {
            found = Vec::new();
        }
        Self { found, too_many, redactor: OnceLock::new() }
    }

    /// Removes the secrets from the texts of `seen`. A plain success has none. `received` are the
    /// secrets that the target gave to this check, such as tokens and cookies.
    pub fn hide(&self, seen: &mut Observation, received: &[String]) {
        if seen.outcome == Outcome::Ok && seen.message.is_empty() {
            return;
        }
        if received.is_empty() || self.too_many {
            return self.redact(seen);
        }
        // One search for both: a replacement within another secret would leave the rest of it.
        let all = [self.found.clone(), gather::received(received)].concat();
        Self::of(all, usize::MAX).redact(seen);
    }

    fn redact(&self, seen: &mut Observation) {
        if self.found.is_empty() && !self.too_many {
            return;
        }
        // A short sample may be cut too, by the limit for bodies or by the target.
        seen.sample = self.redacted(&seen.sample, &[seen.sample.len()]);
        self.redact_message(seen);
        let http = seen.details.iter_mut().flat_map(|details| &mut details.http);
        for header in http.flat_map(|http| &mut http.headers) {
            self.redact_text(&mut header.name, &[]);
            self.redact_excerpt(&mut header.value, DETAIL_TEXT_BYTES);
        }
        for text in seen.details.as_deref_mut().into_iter().flat_map(texts) {
            self.redact_text(text, cut(text, DETAIL_TEXT_BYTES).as_slice());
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

    /// Redacts a text in which [`ELLIPSIS`] marks cuts.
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
        self.redactor().bytes(text, cuts)
    }

    fn redactor(&self) -> &Redactor {
        self.redactor.get_or_init(|| Redactor::new(&self.found, MASK))
    }
}

/// The texts that the target chose.
fn texts(details: &mut Details) -> impl Iterator<Item = &mut String> {
    let tls = details.tls.iter_mut().flat_map(|tls| [&mut tls.subject, &mut tls.issuer]);
    let dns = details.dns.iter_mut().flat_map(|dns| dns.answers.iter_mut());
    tls.chain(dns).chain(details.facts.texts_mut())
}

/// The end of `text` if it was cut to `limit` bytes. A cut is between characters, up to three bytes
/// earlier.
fn cut(text: &str, limit: usize) -> Option<usize> {
    (text.len() + 3 >= limit).then_some(text.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::limits::SAMPLE_BYTES;
    use hyperverge_protocol::outcome::Reason;

    #[test]
    fn received_secret_is_redacted_around_a_configured_one() {
        let secrets = Secrets::of(vec![b"probe".to_vec()], SECRETS);
        let mut seen = Observation::bare(Outcome::Fail, Some(Reason::Body), "a1probe2b, k4Jq81Lm");
        secrets.hide(&mut seen, &["a1probe2b".to_owned(), "Bearer k4Jq81Lm".to_owned()]);
        assert_eq!(seen.message, "***, ***");
    }

    #[test]
    fn an_ellipsis_is_a_cut_in_our_own_messages_only() {
        let secrets = Secrets::of(vec![b"hunter2".to_vec(), "a\u{2026}b\u{2026}c".into()], SECRETS);
        let mut seen = Observation::bare(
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
        secrets.hide(&mut Observation::bare(Outcome::Ok, None, ""), &[]);
        assert!(secrets.redactor.get().is_none());
        let hide = || {
            secrets.hide(&mut Observation::bare(Outcome::Fail, Some(Reason::Body), "hunter2"), &[]);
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
            let mut seen = Observation::bare(Outcome::Fail, Some(Reason::Body), "has key-0007");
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
        let mut seen = Observation::bare(Outcome::Fail, Some(Reason::Status), "answered 500");
        // Whether the sample is full, or the body was cut off before that.
        for length in [SAMPLE_BYTES, 20] {
            seen.sample = [vec![b'.'; length - 8], b"hunter2-".to_vec()].concat();
            secrets.hide(&mut seen, &[]);
            assert!(seen.sample.ends_with(b".***"));
            assert_eq!(seen.message, "answered 500");
        }
    }
}

//! What the database knows about keys: their fingerprints, and who trusts which.

use super::KeyKind;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeSet;

/// The database has a word that this version does not know.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` is neither a kind nor a state of a key")]
pub struct UnknownWord(String);

impl UnknownWord {
    pub(super) fn of(word: &str) -> Self {
        Self(word.to_owned())
    }
}

/// The place of a key in a rotation.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::EnumString, strum::IntoStaticStr,
)]
#[strum(serialize_all = "lowercase", parse_err_ty = UnknownWord, parse_err_fn = UnknownWord::of)]
pub enum KeyState {
    /// It is replaced, and still works until it is retired.
    Old,
    Current,
    /// It becomes current when every running process has it.
    Next,
}

/// A key of the installation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownKey {
    pub kind: KeyKind,
    pub fingerprint: String,
    pub state: KeyState,
    pub created_at: Timestamp,
}

/// A set of fingerprints. Its text is sorted, with spaces between them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fingerprints(BTreeSet<String>);

impl Fingerprints {
    pub fn contains(&self, fingerprint: &str) -> bool {
        self.0.contains(fingerprint)
    }

    /// Whether an agent or a token with these keys works with that one. Without any, it is from
    /// before the first rotation, and knows the only keys that there are.
    pub fn trusts(&self, fingerprint: &str) -> bool {
        self.0.is_empty() || self.contains(fingerprint)
    }

    /// The kinds whose current key an agent or a token with these keys does not know.
    pub fn lacks<'a>(&'a self, known: &'a [KnownKey]) -> impl Iterator<Item = KeyKind> + 'a {
        let needed =
            known.iter().filter(|it| it.state == KeyState::Current && it.kind.is_for_agents());
        needed.filter(|it| !self.trusts(&it.fingerprint)).map(|it| it.kind)
    }
}

impl<T: Into<String>> FromIterator<T> for Fingerprints {
    fn from_iter<I: IntoIterator<Item = T>>(fingerprints: I) -> Self {
        Self(fingerprints.into_iter().map(Into::into).collect())
    }
}

impl std::str::FromStr for Fingerprints {
    type Err = std::convert::Infallible;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(text.split_whitespace().collect())
    }
}

impl std::fmt::Display for Fingerprints {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0.iter().map(String::as_str).collect::<Vec<_>>().join(" "))
    }
}

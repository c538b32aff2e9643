//! What the requests of one check share.

use super::cookies::Jar;
use ::http::HeaderMap;

/// The state that the requests of one check share.
#[derive(Debug, Default)]
pub(in crate::probe) struct Session {
    pub(super) jar: Jar,
    /// Values of the answers by name, the newest last.
    pub(super) taken: Vec<(String, String)>,
    /// Set if the caller reads the answer itself.
    pub(super) last: Option<Box<LastAnswer>>,
}

/// The final answer of a request whose status was the expected one.
#[derive(Debug, Default)]
pub(in crate::probe) struct LastAnswer {
    /// Headers and trailers.
    pub(in crate::probe) fields: HeaderMap,
    pub(in crate::probe) body: Vec<u8>,
}

impl Session {
    /// A session that keeps the answer for [`Self::take_answer`].
    pub(in crate::probe) fn keeping_answer() -> Self {
        Self { last: Some(Box::default()), ..Self::default() }
    }

    pub(in crate::probe) fn take_answer(&mut self) -> LastAnswer {
        *self.last.take().unwrap_or_default()
    }

    /// The newest value with this name.
    pub(in crate::probe) fn value(&self, name: &str) -> String {
        let newest = self.taken.iter().rfind(|(other, _)| other == name);
        newest.map(|(_, value)| value.clone()).unwrap_or_default()
    }

    /// Everything that the target gave to this check for its later requests.
    pub(in crate::probe) fn into_received(self) -> Vec<String> {
        self.taken.into_iter().map(|(_, value)| value).chain(self.jar.values).collect()
    }
}

//! The memory of one request: its body, what it is parsed into, and a large answer.
//!
//! A request reserves memory before it uses it. It never waits for memory, because it would hold
//! what it has meanwhile.

use super::{lock, refusal};
use crate::limits::{ANONYMOUS_MEMORY, ORGANISATION_MEMORY, SMALL_REQUEST_MEMORY};
use crate::{Api, Problem};
use bytes::Bytes;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_services::metrics::labels::RequestLimit;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How long a refused client should wait.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The reservation of a request. It ends when its last clone is dropped.
#[derive(Debug, Clone)]
pub(crate) struct Memory(Arc<Reservation>);

#[derive(Debug)]
struct Reservation {
    api: Api,
    organisation: Option<OrganisationId>,
    bytes: Mutex<usize>,
}

impl Memory {
    pub(super) fn new(api: &Api, organisation: Option<OrganisationId>) -> Self {
        Self(Arc::new(Reservation { api: api.clone(), organisation, bytes: Mutex::new(0) }))
    }

    /// The reservation that the layer has made for `request`.
    pub(crate) fn of<B>(request: &http::Request<B>, api: &Api) -> Self {
        request.extensions().get().cloned().unwrap_or_else(|| Self::new(api, None))
    }

    /// Reserves more bytes. Returns 429 if other requests hold them.
    pub(crate) fn reserve(&self, more: usize) -> Result<(), Problem> {
        let Reservation { api, organisation, bytes } = &*self.0;
        let mut bytes = lock(bytes);
        let missing = self.0.counted(*bytes + more) - self.0.counted(*bytes);
        if missing > 0 {
            let taken = lock(&api.admission.memory).take(*organisation, missing, self.0.share());
            taken.map_err(|_| refusal(&api.shared.metrics, RequestLimit::Memory, RETRY_AFTER))?;
        }
        *bytes += more;
        Ok(())
    }

    /// Keeps the reservation until the client has read `answer`.
    pub(crate) fn until_sent(self, answer: Vec<u8>) -> Bytes {
        Bytes::from_owner(Answer { answer, _memory: self })
    }
}

impl Reservation {
    fn share(&self) -> usize {
        if self.organisation.is_some() { ORGANISATION_MEMORY } else { ANONYMOUS_MEMORY }
    }

    /// What the budget counts of `bytes`. At most the share, so a request alone always fits.
    fn counted(&self, bytes: usize) -> usize {
        if bytes <= SMALL_REQUEST_MEMORY { 0 } else { bytes.min(self.share()) }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let counted = self.counted(*lock(&self.bytes));
        if counted > 0 {
            lock(&self.api.admission.memory).release(self.organisation, counted);
        }
    }
}

struct Answer {
    answer: Vec<u8>,
    _memory: Memory,
}

impl AsRef<[u8]> for Answer {
    fn as_ref(&self) -> &[u8] {
        &self.answer
    }
}

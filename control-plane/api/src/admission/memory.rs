//! Accounts for the memory used by a request's body, its parsed form and any large response.
//!
//! A request must reserve memory before using it. Reservations fail instead of waiting, because a
//! waiting request would keep holding the memory that it already has.

use super::{lock, refusal};
use crate::limits::{ANONYMOUS_MEMORY, ORGANISATION_MEMORY, SMALL_REQUEST_MEMORY};
use crate::{Api, Problem};
use bytes::Bytes;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_services::metrics::labels::RequestLimit;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The `Retry-After` delay for requests rejected for lack of memory.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// A handle to a request's memory reservation, which is released when the last clone is dropped.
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

    /// Returns the reservation that the admission middleware attached to `request`.
    pub(crate) fn of<B>(request: &http::Request<B>, api: &Api) -> Self {
        request.extensions().get().cloned().unwrap_or_else(|| Self::new(api, None))
    }

    /// Reserves `additional` bytes. Fails with HTTP 429 if other requests have used up the budget.
    pub(crate) fn reserve(&self, more: usize) -> Result<(), Problem> {
        let Reservation { api, organisation, bytes } = &*self.0;
        let mut bytes = lock(bytes);
        let missing = self.0.counted(*bytes + more) - self.0.counted(*bytes);
        if missing > 0 {
            let taken = lock(&api.admission.memory).try_reserve(*organisation, missing, self.0.share());
            taken.map_err(|_| refusal(&api.shared.metrics, RequestLimit::Memory, RETRY_AFTER))?;
        }
        *bytes += more;
        Ok(())
    }

    /// Wraps `body` so that the reservation is held until the response has been sent.
    pub(crate) fn until_sent(self, answer: Vec<u8>) -> Bytes {
        Bytes::from_owner(Answer { answer, _memory: self })
    }
}

impl Reservation {
    fn share(&self) -> usize {
        if self.organisation.is_some() { ORGANISATION_MEMORY } else { ANONYMOUS_MEMORY }
    }

    /// Returns how much of `bytes` is charged to the budget. It is capped at the quota, so that a
    /// request running alone always fits.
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

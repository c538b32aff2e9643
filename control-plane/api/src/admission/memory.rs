//! Accounts for the memory used by a request's body, its parsed form and any large response.
//!
//! A request must reserve memory before using it. Reservations fail instead of waiting, because a
//! waiting request would keep holding the memory that it already has.

use super::{lock, rate_limit_error};
use crate::limits::{ANONYMOUS_MEMORY_QUOTA, ORGANISATION_MEMORY_QUOTA, SMALL_REQUEST_BYTES};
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
pub(crate) struct RequestMemory(Arc<Reservation>);

#[derive(Debug)]
struct Reservation {
    api: Api,
    organisation: Option<OrganisationId>,
    bytes: Mutex<usize>,
}

impl RequestMemory {
    pub(super) fn new(api: &Api, organisation: Option<OrganisationId>) -> Self {
        Self(Arc::new(Reservation { api: api.clone(), organisation, bytes: Mutex::new(0) }))
    }

    /// Returns the reservation that the admission middleware attached to `request`.
    pub(crate) fn for_request<B>(request: &http::Request<B>, api: &Api) -> Self {
        request.extensions().get().cloned().unwrap_or_else(|| Self::new(api, None))
    }

    /// Reserves `additional` bytes. Fails with HTTP 429 if other requests have used up the budget.
    pub(crate) fn reserve(&self, additional: usize) -> Result<(), Problem> {
        let Reservation { api, organisation, bytes } = &*self.0;
        let mut bytes = lock(bytes);
        let bytes_to_reserve =
            self.0.charged_bytes(*bytes + additional) - self.0.charged_bytes(*bytes);
        if bytes_to_reserve > 0 {
            let result = lock(&api.admission.memory).try_reserve(
                *organisation,
                bytes_to_reserve,
                self.0.quota(),
            );
            result.map_err(|_| {
                rate_limit_error(&api.shared.metrics, RequestLimit::Memory, RETRY_AFTER)
            })?;
        }
        *bytes += additional;
        Ok(())
    }

    /// Wraps `body` so that the reservation is held until the response has been sent.
    pub(crate) fn hold_until_sent(self, body: Vec<u8>) -> Bytes {
        Bytes::from_owner(ReservedBody { body, _memory: self })
    }
}

impl Reservation {
    fn quota(&self) -> usize {
        if self.organisation.is_some() { ORGANISATION_MEMORY_QUOTA } else { ANONYMOUS_MEMORY_QUOTA }
    }

    /// Returns how much of `bytes` is charged to the budget. It is capped at the quota, so that a
    /// request running alone always fits.
    fn charged_bytes(&self, bytes: usize) -> usize {
        if bytes <= SMALL_REQUEST_BYTES { 0 } else { bytes.min(self.quota()) }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let reserved_bytes = self.charged_bytes(*lock(&self.bytes));
        if reserved_bytes > 0 {
            lock(&self.api.admission.memory).release(self.organisation, reserved_bytes);
        }
    }
}

struct ReservedBody {
    body: Vec<u8>,
    _memory: RequestMemory,
}

impl AsRef<[u8]> for ReservedBody {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}

//! Keeps the order of a region comparison while a client pages through it.
//!
//! Sorting reads every monitor, so doing it for each page would take quadratic time. A replica
//! without the order computes it again, from the time in the cursor.

use crate::limits::MAX_CACHED_COMPARISONS;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

/// Monitors with their sort keys, in ascending order.
pub(super) type Order = Arc<[(String, MonitorId)]>;

/// Everything that determines an order.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Listing {
    pub(super) organisation: OrganisationId,
    pub(super) as_of: Timestamp,
    pub(super) range: Range<Timestamp>,
    pub(super) filters: [Option<String>; 4],
}

/// The orders of unfinished listings, least recently used first.
#[derive(Debug, Default)]
pub(crate) struct OrderCache(Mutex<VecDeque<(Listing, Order)>>);

impl OrderCache {
    pub(super) fn take(&self, listing: &Listing) -> Option<Order> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let index = entries.iter().position(|(cached, _)| cached == listing)?;
        entries.remove(index).map(|(_, order)| order)
    }

    pub(super) fn insert(&self, listing: Listing, order: Order) {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if entries.len() >= MAX_CACHED_COMPARISONS {
            entries.pop_front();
        }
        entries.push_back((listing, order));
    }
}

//! Whether this gateway still reaches its database.
//!
//! Without it, a gateway answers heartbeats but stores nothing. So it sends its agents away, and
//! refuses new ones, which makes agents of every version try their next address.

use crate::clock;
use crate::limits::GATEWAY_CUT_OFF;
use crate::store::Dialect;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

/// When the database last took a write of this gateway.
#[derive(Debug)]
pub(super) struct Contact {
    last: Mutex<Instant>,
    has_replicas: bool,
}

impl Contact {
    pub(super) fn new(dialect: Dialect) -> Self {
        Self { last: Mutex::new(clock::monotonic()), has_replicas: dialect == Dialect::Postgres }
    }

    /// A write has succeeded.
    pub(super) fn note(&self) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = clock::monotonic();
    }

    pub(super) fn is_lost(&self) -> bool {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).elapsed() > GATEWAY_CUT_OFF
    }

    /// With SQLite there is no other gateway, so agents stay.
    pub(super) fn sends_away(&self) -> bool {
        self.has_replicas && self.is_lost()
    }
}

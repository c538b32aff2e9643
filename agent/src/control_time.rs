//! The time source for certificate validation.
//!
//! A host's wall clock can be wrong by years, which would make every certificate appear expired or
//! not yet valid. Certificates are therefore validated against control plane time. The wall clock
//! is only used until the first contact with the control plane after boot.

use crate::clock;
use rustls::time_provider::TimeProvider;
use rustls_pki_types::UnixTime;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::Duration;

/// A clock that follows control plane time. Clones share the same offset.
#[derive(Debug, Clone)]
pub struct ControlTime(Arc<AtomicI64>);

/// Sentinel for an offset that isn't known yet. No real offset can be this low.
const UNKNOWN_OFFSET: i64 = i64::MIN;

impl Default for ControlTime {
    fn default() -> Self {
        Self(Arc::new(AtomicI64::new(UNKNOWN_OFFSET)))
    }
}

impl ControlTime {
    /// Sets the offset of control plane time from the boot clock.
    pub fn set_offset(&self, offset_us: i64) {
        self.0.store(offset_us, Relaxed);
    }

    /// Returns the current time in seconds since the Unix epoch.
    pub fn unix_s(&self) -> i64 {
        self.unix_ms().div_euclid(1_000)
    }

    /// Returns the current time in milliseconds since the Unix epoch.
    pub fn unix_ms(&self) -> i64 {
        match self.0.load(Relaxed) {
            UNKNOWN_OFFSET => clock::wall_ms(),
            offset_us => clock::boot_us().saturating_add(offset_us).div_euclid(1_000),
        }
    }
}

impl TimeProvider for ControlTime {
    fn current_time(&self) -> Option<UnixTime> {
        let unix_s = u64::try_from(self.unix_s()).ok()?;
        Some(UnixTime::since_unix_epoch(Duration::from_secs(unix_s)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wall_clock_is_used_until_offset_is_set() {
        let time = ControlTime::default();
        let wall = clock::wall_ms() / 1_000;
        let cloned_time = time.clone();
        assert!((time.unix_s() - wall).abs() <= 5);
        cloned_time.set_offset(4_000_000_000_000_000 - clock::boot_us());
        assert!((4_000_000_000..4_000_000_005).contains(&time.unix_s()), "{}", time.unix_s());
        let provider_secs = time.current_time().expect("a time").as_secs();
        assert!((4_000_000_000..4_000_000_005).contains(&provider_secs), "{provider_secs}");
    }
}

//! All access to clocks and randomness in this crate goes through this module.
//!
//! Checks are scheduled with the boot clock plus an offset (see `hyperverge_agent_core::clock`),
//! because the boot clock runs during suspend and is never adjusted. Durations use the monotonic
//! clock. The wall clock is never used to timestamp results.

use hyperverge_platform::os;
use rand::SeedableRng;
use rand::rngs::StdRng;
use rustix::time::{ClockId, clock_gettime};
use std::time::{Duration, Instant};

/// Reads the monotonic clock. Use this for durations, never for timestamps.
#[expect(clippy::disallowed_methods, reason = "this is where the clock is read")]
pub fn monotonic() -> Instant {
    Instant::now()
}

/// Returns the wall clock time in milliseconds since the Unix epoch.
///
/// This is reported so that users can see clock skew. Its only other use is validating certificates
/// until control plane time is known (see `crate::control_time`).
pub fn wall_ms() -> i64 {
    i64::try_from(wall().as_millis()).unwrap_or(i64::MAX)
}

/// Returns the wall clock time since the Unix epoch, at full precision. Kernel packet timestamps
/// use this clock.
#[expect(clippy::disallowed_methods, reason = "this is where the clock is read")]
pub fn wall() -> Duration {
    std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default()
}

/// Returns the microseconds since boot, including time spent suspended.
pub fn boot_us() -> i64 {
    let time = clock_gettime(os::BOOT_CLOCK);
    time.tv_sec.saturating_mul(1_000_000).saturating_add(time.tv_nsec / 1_000)
}

/// Returns the milliseconds since boot, including time spent suspended.
pub fn boot_ms() -> i64 {
    boot_us() / 1_000
}

/// Returns the CPU time that all threads of this process have used.
pub fn cpu_time() -> Duration {
    clock_gettime(ClockId::ProcessCPUTime).try_into().unwrap_or_default()
}

/// Simultaneous readings of the boot clock and the monotonic clock, which stops during suspend.
#[derive(Debug, Clone, Copy)]
pub struct ClockReading {
    pub boot_us: i64,
    pub monotonic: Instant,
}

impl ClockReading {
    pub fn now() -> Self {
        Self { boot_us: boot_us(), monotonic: monotonic() }
    }

    /// Returns how long the host was suspended between this reading and `later`.
    pub fn suspended_duration(&self, later: &Self) -> Duration {
        let elapsed = later.boot_us.saturating_sub(self.boot_us).max(0);
        let awake_duration = later.monotonic.saturating_duration_since(self.monotonic);
        Duration::from_micros(elapsed.unsigned_abs()).saturating_sub(awake_duration)
    }
}

/// Returns the kernel's boot ID, or a random ID if it is unavailable.
///
/// The fallback is safe: a restarted agent just has to resynchronise its clock with the control
/// plane.
pub fn kernel_boot_id() -> [u8; 16] {
    let text = os::boot_id().unwrap_or_default();
    match uuid::Uuid::parse_str(text.trim()) {
        Ok(id) => id.into_bytes(),
        Err(_) => random_id(),
    }
}

/// Reads the monotonic clock and the wall clock together, for converting kernel packet timestamps
/// into durations.
pub fn monotonic_and_wall() -> (Instant, Duration) {
    let mut best_reading: Option<(Duration, Instant, Duration)> = None;
    // Preemption between the two reads would skew every timestamp, so retry and keep the closest
    // pair.
    for _ in 0..MAX_PAIRED_READ_ATTEMPTS {
        let read_at = monotonic();
        let wall = wall();
        let gap = monotonic().saturating_duration_since(read_at);
        if best_reading.is_none_or(|(smallest_gap, ..)| gap < smallest_gap) {
            best_reading = Some((gap, read_at, wall));
        }
        if gap <= MAX_PAIRED_READ_GAP {
            break;
        }
    }
    best_reading.map_or_else(|| (monotonic(), Duration::ZERO), |(_, now, wall)| (now, wall))
}

const MAX_PAIRED_READ_ATTEMPTS: u32 = 4;
/// Upper bound on the time between two clock reads when the thread isn't preempted.
const MAX_PAIRED_READ_GAP: Duration = Duration::from_micros(5);

/// Generates a random 128-bit ID.
pub fn random_id() -> [u8; 16] {
    rand::RngExt::random(&mut rng())
}

/// Returns a random number generator seeded from system entropy.
#[expect(clippy::disallowed_methods, reason = "this is where entropy is read")]
pub fn rng() -> StdRng {
    StdRng::from_rng(&mut rand::rng())
}

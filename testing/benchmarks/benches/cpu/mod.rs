//! CPU time of the thread that asks.

use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};

/// CPU time of the calling thread, kernel included.
pub(crate) fn thread_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    let (secs, nanos) = (u64::try_from(time.tv_sec), u32::try_from(time.tv_nsec));
    Duration::new(secs.unwrap_or_default(), nanos.unwrap_or_default())
}

/// A runtime that works on the thread that calls it.
pub(crate) fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime")
}

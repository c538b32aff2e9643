//! Helpers for measuring the current thread's CPU time.

use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};

/// Returns the calling thread's CPU time, including time in the kernel.
pub(crate) fn thread_cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    let secs = u64::try_from(time.tv_sec);
    let nanos = u32::try_from(time.tv_nsec);
    Duration::new(secs.unwrap_or_default(), nanos.unwrap_or_default())
}

/// Creates a runtime that runs all tasks on the calling thread.
pub(crate) fn current_thread_runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime")
}

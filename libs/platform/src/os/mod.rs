//! The clocks, limits and process details that differ between Linux and macOS.
//!
//! Each system's module defines the same items, so that callers need no `cfg`. The socket options
//! that only checks use are in `agent/src/probe/os/`.

#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
mod native;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;

pub(crate) use native::MAX_OPEN_FILES;
pub use native::{
    BOOT_CLOCK, boot_id, current_executable, default_gateway, is_other_users_connection,
    limit_memory,
};

/// Returns this machine's host name, or an empty string if none is set.
pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// Permanently lowers one of this process's resource limits to at most `max`.
pub fn lower_rlimit(resource: Resource, max: u64) -> io::Result<()> {
    let limit = Some(getrlimit(resource).current.map_or(max, |current| current.min(max)));
    Ok(setrlimit(resource, Rlimit { current: limit, maximum: limit })?)
}

//! The macOS implementation.

use rustix::time::ClockId;
use std::io;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

/// Unlike on Linux, this clock runs during sleep. `Instant` uses another clock, which doesn't.
pub const BOOT_CLOCK: ClockId = ClockId::Monotonic;

/// `OPEN_MAX`, the highest soft limit that every version of macOS accepts.
pub(crate) const MAX_OPEN_FILES: u64 = 10_240;

/// Returns a UUID that changes at every boot, followed by a newline.
pub fn boot_id() -> Option<String> {
    // Calling `sysctlbyname` directly would need unsafe code.
    static BOOT_ID: LazyLock<Option<String>> = LazyLock::new(|| {
        let output = Command::new("/usr/sbin/sysctl").args(["-n", "kern.bootsessionuuid"]).output();
        String::from_utf8(output.ok()?.stdout).ok()
    });
    BOOT_ID.clone()
}

/// Returns the path of this binary, or an empty path if it is unknown.
pub fn current_executable() -> PathBuf {
    std::env::current_exe().unwrap_or_default()
}

/// Does nothing, because macOS rejects a limit below the address space that it has already reserved.
pub fn limit_memory(_max_bytes: u64) -> io::Result<()> {
    Ok(())
}

/// Returns `None`, because the gateway only matters in containers, which run Linux.
pub fn default_gateway() -> Option<Ipv4Addr> {
    None
}

/// Returns `false`, because macOS doesn't list the owners of connections.
pub fn is_other_users_connection(_client_port: u16, _server_port: u16) -> bool {
    false
}

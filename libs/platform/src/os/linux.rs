//! The Linux implementation.

use rustix::process::Resource;
use rustix::time::ClockId;
use std::io;
use std::net::Ipv4Addr;
use std::path::PathBuf;

/// A clock that starts at boot, runs during suspend, and is never stepped.
pub const BOOT_CLOCK: ClockId = ClockId::Boottime;

/// The default of `fs.nr_open`, which applies when the hard limit is unlimited.
pub(crate) const MAX_OPEN_FILES: u64 = 1 << 20;

/// Returns a UUID that changes at every boot, followed by a newline.
pub fn boot_id() -> Option<String> {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()
}

/// Returns a path that starts this binary, even after an upgrade has replaced its file.
pub fn current_executable() -> PathBuf {
    PathBuf::from("/proc/self/exe")
}

/// Limits this process's heap, and makes the process the OOM killer's first choice.
pub fn limit_memory(max_bytes: u64) -> io::Result<()> {
    // Some hosts don't allow changing the score.
    std::fs::write("/proc/self/oom_score_adj", "1000").ok();
    super::lower_rlimit(Resource::Data, max_bytes)
}

/// Returns the router of the default IPv4 route.
pub fn default_gateway() -> Option<Ipv4Addr> {
    let routes = std::fs::read_to_string("/proc/net/route").ok()?;
    routes.lines().find_map(|line| {
        let fields: Vec<_> = line.split_whitespace().collect();
        let [_, "00000000", gateway, ..] = fields[..] else { return None };
        Some(u32::from_str_radix(gateway, 16).ok()?.to_ne_bytes().into())
    })
}

/// Returns `true` unless root or this process's user holds the client's end of a loopback TCP
/// connection. Returns `false` if the system doesn't list its connections.
pub fn is_other_users_connection(client_port: u16, server_port: u16) -> bool {
    const ESTABLISHED: &str = "01";
    let Ok(mut table) = std::fs::read_to_string("/proc/self/net/tcp") else { return false };
    table += &std::fs::read_to_string("/proc/self/net/tcp6").unwrap_or_default();

    let client_suffix = format!(":{client_port:04X}");
    let server_suffix = format!(":{server_port:04X}");
    let mut owners = Vec::new();
    for line in table.lines() {
        let fields: Vec<_> = line.split_whitespace().collect();
        // A closed connection is listed as root's.
        if let [_, local, remote, ESTABLISHED, _, _, _, uid, ..] = fields[..]
            && local.ends_with(&client_suffix)
            && remote.ends_with(&server_suffix)
        {
            owners.push(uid);
        }
    }
    let own_uid = rustix::process::geteuid().as_raw().to_string();
    owners.is_empty() || owners.iter().any(|uid| *uid != "0" && *uid != own_uid)
}

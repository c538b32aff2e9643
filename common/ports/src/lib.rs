//! Reserves ports for programs that need the same port after a restart.
//!
//! Port 0 gives a new port each time. A free port from the kernel's own range may go to an
//! outgoing connection before the program uses it. So these ports are below that range, and
//! a locked file reserves each one among the processes of this user.

use anyhow::{Context, Result, bail};
use std::fs::{File, OpenOptions};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::path::PathBuf;

/// Below the ranges for outgoing connections: from 32768 in Linux, from 49152 at IANA.
const RANGE: std::ops::Range<u16> = 21_000..31_000;

/// A loopback port that is free for TCP and UDP. No other [`ReservedPort`] has it.
#[derive(Debug)]
pub struct ReservedPort {
    number: u16,
    /// Closing the file releases the port.
    _lock: File,
}

impl ReservedPort {
    /// Finds and reserves a port.
    pub fn reserve() -> Result<Self> {
        let folder = lock_folder();
        std::fs::create_dir_all(&folder).with_context(|| format!("making {}", folder.display()))?;
        // Each process starts at another port, so that two processes seldom try the same one.
        let start = usize::try_from(std::process::id()).unwrap_or_default() * 7 % RANGE.len();
        for number in RANGE.skip(start).chain(RANGE.take(start)) {
            let path = folder.join(number.to_string());
            let lock = OpenOptions::new()
                .create(true)
                .truncate(false)
                .write(true)
                .open(&path)
                .with_context(|| format!("opening {}", path.display()))?;
            if lock.try_lock().is_ok() && is_free(number) {
                return Ok(Self { number, _lock: lock });
            }
        }
        bail!("no free port between {} and {}", RANGE.start, RANGE.end)
    }

    /// The port's number.
    pub fn number(&self) -> u16 {
        self.number
    }

    /// The port on 127.0.0.1, as text.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.number)
    }
}

fn is_free(number: u16) -> bool {
    let address = (Ipv4Addr::LOCALHOST, number);
    TcpListener::bind(address).is_ok() && UdpSocket::bind(address).is_ok()
}

/// The folder of the locked files. Each user has one, because others may not lock these files.
fn lock_folder() -> PathBuf {
    let user = rustix::process::getuid().as_raw();
    std::env::temp_dir().join(format!("hyperverge-ports-{user}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reserved_port_is_not_given_twice() {
        let first = ReservedPort::reserve().expect("a port");
        let second = ReservedPort::reserve().expect("another");
        assert_ne!(first.number(), second.number());
        assert!(is_free(first.number()), "reserved, but free to listen on");
    }
}

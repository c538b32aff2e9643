//! The socket and DNS features that differ between operating systems.
//!
//! Each system's module defines the same items, so that the probes need no `cfg`. To type-check the
//! macOS module on Linux, run `scripts/campaigns/cli-platforms`.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(target_os = "macos")]
mod macos;

#[cfg(target_os = "linux")]
pub use linux::*;
#[cfg(target_os = "macos")]
pub use macos::*;

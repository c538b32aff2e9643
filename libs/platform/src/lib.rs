//! Adapts the binaries to the host, container or cluster that runs them.
//!
//! A platform may inject variables ([`environment`]), override settings ([`config_file`]), mount
//! most of the file system read-only ([`directories`]), and allow few open files (`open_files`).
//! `os` contains the calls that differ between Linux and macOS. [`text`] decodes files, and
//! [`atomic_file`] replaces them. `ownership` returns the files that root creates to the service's user.

pub mod atomic_file;
pub mod config_file;
pub mod directories;
pub mod environment;
#[cfg(unix)]
pub mod open_files;
#[cfg(unix)]
pub mod os;
#[cfg(unix)]
pub mod ownership;
pub mod text;

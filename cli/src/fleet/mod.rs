//! Runs a control plane and agents on one machine, for the demo and the end-to-end tests.
//!
//! The fleet uses the production binaries with real configuration files. Agents enrol with tokens
//! and connect over QUIC on loopback.

mod agent;
mod binaries;
mod control_plane;
mod process;

pub use agent::Agent;
pub use binaries::Binaries;
pub use control_plane::ControlPlane;
pub use hyperverge_ports::ReservedPort;
pub use process::Process;

use std::path::PathBuf;

/// The binaries, working directory and settings shared by a fleet's processes.
#[derive(Debug, Clone)]
pub struct FleetConfig {
    pub binaries: Binaries,
    /// Directory for configuration files, databases, keys, spools and logs.
    pub dir: PathBuf,
    /// Environment variables to set for the control plane.
    pub control_plane_env: Vec<(String, String)>,
    /// Environment variables to set for every agent.
    pub agent_env: Vec<(String, String)>,
}

impl FleetConfig {
    /// Creates a configuration with default settings, rooted at `dir`.
    pub fn new(binaries: Binaries, dir: PathBuf) -> Self {
        Self { binaries, dir, control_plane_env: Vec::new(), agent_env: Vec::new() }
    }

    fn log_path(&self, name: &str) -> PathBuf {
        self.dir.join("logs").join(format!("{name}.log"))
    }
}

/// Quotes and escapes `text` as a TOML string.
fn toml_string(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

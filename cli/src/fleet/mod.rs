//! Runs a control plane and agents on one machine, for the demo and the end-to-end tests.
//!
//! These are the programs that people install, with real configuration files. The agents
//! enrol with tokens and connect by QUIC over loopback.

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

/// The programs, the folder and the settings of a fleet.
#[derive(Debug, Clone)]
pub struct Place {
    pub binaries: Binaries,
    /// The folder for configuration, databases, keys, spools and logs.
    pub dir: PathBuf,
    /// Settings of the control plane, as environment variables.
    pub control_plane_env: Vec<(String, String)>,
    /// Settings of every agent, as environment variables.
    pub agent_env: Vec<(String, String)>,
}

impl Place {
    /// A fleet in `dir` with the default settings.
    pub fn new(binaries: Binaries, dir: PathBuf) -> Self {
        Self { binaries, dir, control_plane_env: Vec::new(), agent_env: Vec::new() }
    }

    fn log(&self, name: &str) -> PathBuf {
        self.dir.join("logs").join(format!("{name}.log"))
    }
}

/// `text` as a TOML string.
fn toml_text(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

//! Limits enforced by the simulator.

/// Maximum number of monitors in a scenario.
pub const MONITORS: usize = 20_000;
/// Maximum number of regions in a scenario.
pub const REGIONS: usize = 64;
/// Maximum number of agents in a region.
pub const AGENTS: u32 = 20;
/// Maximum number of control plane replicas.
pub const REPLICAS: u32 = 5;
/// Maximum number of faults in a scenario.
pub const FAULTS: usize = 1_000;
/// Maximum duration of a run (one week), in milliseconds.
pub const DURATION_MS: i64 = 7 * 24 * 3_600_000;
/// Maximum number of channels in a scenario.
pub const CHANNELS: usize = 100;
/// Maximum number of violations that are reported individually.
pub const VIOLATIONS: usize = 50;
/// Maximum size of a scenario file, in bytes.
pub const FILE_BYTES: u64 = 4 * 1024 * 1024;

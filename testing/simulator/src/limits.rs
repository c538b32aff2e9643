//! Limits enforced by the simulator.

/// Maximum number of monitors in a scenario.
pub const MAX_MONITORS: usize = 20_000;
/// Maximum number of regions in a scenario.
pub const MAX_REGIONS: usize = 64;
/// Maximum number of agents in a region.
pub const MAX_AGENTS_PER_REGION: u32 = 20;
/// Maximum number of control plane replicas.
pub const MAX_REPLICAS: u32 = 5;
/// Maximum number of faults in a scenario.
pub const MAX_FAULTS: usize = 1_000;
/// Maximum duration of a run (one week), in milliseconds.
pub const MAX_DURATION_MS: i64 = 7 * 24 * 3_600_000;
/// Maximum number of channels in a scenario.
pub const MAX_CHANNELS: usize = 100;
/// Maximum number of violations that are reported individually.
pub const MAX_REPORTED_VIOLATIONS: usize = 50;
/// Maximum size of a scenario file, in bytes.
pub const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

//! Limits of a generated past. The core's `PastPlan` limits its length.

/// The size of the plan's file. A monitor in five regions takes about 300 bytes.
pub const PAST_PLAN_BYTES: u64 = 16 * 1024 * 1024;

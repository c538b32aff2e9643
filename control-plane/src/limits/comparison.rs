//! Limits of the comparison of regions, and of learning.

/// Series whose new checks one transaction learns.
pub const LEARNED_SERIES: i64 = 100;
/// The newest checks from which a series first learns, and the most that a later visit unpacks.
pub const FIRST_LEARNED_CHECKS: usize = 200;
/// See [`FIRST_LEARNED_CHECKS`].
pub const LEARNED_CHECKS: usize = 5_000;
/// A page of the comparison ends with the monitor that reaches this many series.
pub const COMPARED_SERIES: usize = 400;
/// Slowdowns of one series in an answer.
pub const LISTED_SLOWDOWNS: i64 = 20;
/// Monitors whose differences are read, and how many of them one difference names.
pub const DIFFERING_MONITORS: i64 = 5_000;
/// See [`DIFFERING_MONITORS`].
pub const LISTED_DIFFERING_MONITORS: usize = 50;
/// Up to this many differing monitors are read anew for each request.
pub const UNCACHED_DIFFERING_MONITORS: usize = 100;

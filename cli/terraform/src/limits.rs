//! The provider's limits.

use std::time::Duration;

/// Maximum size of a gRPC request, which contains up to three copies of one resource.
pub(crate) const MAX_REQUEST_BYTES: usize = 32 * 1024 * 1024;
/// Maximum nesting of an attribute. Terraform has no recursive types.
pub(crate) const MAX_SCHEMA_DEPTH: usize = 16;
/// How often the provider checks that Terraform is still running.
pub(crate) const PARENT_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of edits that are searched for a changed secret, which is one page.
pub(crate) const MAX_EDITS: usize = 200;

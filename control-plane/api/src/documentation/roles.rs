//! Documents the minimum role for each operation. The handlers enforce the roles, and the tenancy
//! tests check that the document agrees with them.

use utoipa::openapi::path::Operation;

/// Adds `x-required-role` to an authenticated operation, unless the operation declares it.
pub(super) fn add_required_role(path: &str, is_write: bool, operation: &mut Operation) {
    let segments: Vec<_> = path.trim_start_matches("/api/v1/").split('/').collect();
    let role = match segments[..] {
        _ if operation.security.is_some() => return,
        ["api-tokens" | "audit-log" | "capacity" | "enrollment-tokens" | "people", ..] => "admin",
        ["backups", ..] | ["organisation", "smtp", ..] if is_write => "owner",
        ["organisation", "smtp"] | ["readiness"] => "admin",
        ["agents" | "organisation" | "sources", ..] if is_write => "admin",
        ["auth" | "backtests" | "me", ..] | ["routes", "test"] => "viewer",
        ["status-subscribers", ..] => "editor",
        _ if is_write => "editor",
        _ => "viewer",
    };
    let extensions = operation.extensions.get_or_insert_default();
    extensions.entry("x-required-role".to_owned()).or_insert(role.into());
}

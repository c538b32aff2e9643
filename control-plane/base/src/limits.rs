//! The limits that every crate of the control plane can use.
//!
//! A limit bounds a queue, a body, a page or a wait. Put it into the lowest crate that uses it, because
//! a change here compiles every crate above again. What an operator may change is a setting (`[limits]`).

/// Entries of `server.cors_origins`.
pub const CORS_ORIGINS: usize = 64;
/// Networks in `server.trusted_proxies`.
pub const TRUSTED_PROXIES: usize = 256;
/// Entries of `server.page_hosts`.
pub const PAGE_HOSTS: usize = 1_000;

/// Entries of `[secrets] allow`.
pub const SECRET_GRANTS: usize = 10_000;

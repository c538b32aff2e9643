//! Notification delivery to third-party receivers: aiosmtpd, Alertmanager and the Standard Webhooks library.
//!
//! Run them with `make test-system`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod alertmanager;
mod email;
mod smtp_connections;
#[path = "../support/mod.rs"]
mod support;
mod webhook_signatures;

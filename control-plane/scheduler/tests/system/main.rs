//! Scheduler tests that need an SMTP server.
//!
//! Run them with `make test-system`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod report_mails;

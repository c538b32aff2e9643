//! API tests that need an SMTP server or Python libraries.
//!
//! Run them with `make test-system`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod people;
mod status_pages;
mod subscriber_queues;
mod subscribers;
#[path = "../support/mod.rs"]
mod support;

//! Scheduler tests that need an SMTP server.
//!
//! Run them with `make test-system`.

mod report_mails;

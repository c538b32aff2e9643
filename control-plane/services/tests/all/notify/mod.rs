//! Delivery against real receivers: an HTTP server that misbehaves as told, a
//! real SMTP server (aiosmtpd) and the published Standard Webhooks verifier.
//!
//! `HYPERVERGE_TEST_PYTHON` names a Python that has both; `make test` sets it.
//! To add a story: a test in the module of its channel, or in `dispatch.rs`
//! when it is about every channel.

mod alertmanager;
mod dispatch;
mod email;
mod many;
mod providers;
mod receipts;
mod slack_webhook;
mod stage;
mod ways_out;
mod webhook;

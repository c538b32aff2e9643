//! Tests notification delivery to local HTTP receivers. Email and signature verification are tested
//! in `tests/system/`.

mod dispatch;
mod egress;
mod providers;
mod receipts;
mod slack_webhook;
mod stress;
mod webhook;
